//! The directory that `trine init` writes.

use super::{NOT_WRITTEN, conflict, plan::Plan};
use crate::problem::{Exit, Failure};
use files::NewFile;
use rustls::pki_types::PrivateKeyDer;
use std::{
    collections::BTreeMap,
    io::{self, Write},
    path::{Path, PathBuf},
};

pub(super) const PLAN: &str = "cluster.json";
pub(super) const SECRET: &str = "cluster-secret";
pub(super) const PASSWORD: &str = "admin-password";
pub(super) const CA_CERTIFICATE: &str = "ca.crt";
pub(super) const CA_KEY: &str = "ca.key";
pub(super) const SETTINGS: &str = "trine.toml";
pub(super) const CERTIFICATE: &str = "tls.crt";
pub(super) const KEY: &str = "tls.key";
const RENEWAL: &str = "renewal-";

/// Whether the subdirectory of a node cannot have this name.
pub(super) fn is_reserved(name: &str) -> bool {
    [PLAN, SECRET, PASSWORD, CA_CERTIFICATE, CA_KEY].contains(&name) || name.starts_with(RENEWAL)
}

/// A directory, and the files to create in it. All paths are relative to `root`.
pub(super) struct Directory {
    root: PathBuf,
    new_files: BTreeMap<PathBuf, Vec<u8>>,
}

impl Directory {
    pub(super) fn new(root: PathBuf) -> Self {
        Self { root, new_files: BTreeMap::new() }
    }

    /// The path for a message.
    pub(super) fn show(&self, path: impl AsRef<Path>) -> String {
        self.root.join(path).display().to_string()
    }

    pub(super) fn read(&self, file: &str) -> Result<String, Failure> {
        files::read_to_string(&self.root.join(file)).map_err(|error| self.unusable(file, &error))
    }

    /// Keeps a byte order mark, because it is a part of the secret on the running nodes.
    pub(super) fn read_cluster_secret(&self) -> Result<Vec<u8>, Failure> {
        files::read(&self.root.join(SECRET)).map_err(|error| self.unusable(SECRET, &error))
    }

    pub(super) fn read_private_key(&self, file: &str) -> Result<PrivateKeyDer<'static>, Failure> {
        tls::read_private_key(&self.root.join(file)).map_err(|error| unusable(error.to_string()))
    }

    pub(super) fn read_plan(&self) -> Result<Plan, Failure> {
        serde_json::from_str(&self.read(PLAN)?).map_err(|error| self.unusable(PLAN, &error))
    }

    pub(super) fn unusable(&self, file: &str, why: &dyn std::fmt::Display) -> Failure {
        unusable(format!("{}: {why}", self.show(file)))
    }

    /// An unused subdirectory for renewed certificates.
    pub(super) fn next_renewal(&self) -> PathBuf {
        let mut names = (1..u64::MAX).map(|number| PathBuf::from(format!("{RENEWAL}{number}")));
        names.find(|name| !self.has(name)).expect("a directory has fewer entries")
    }

    fn has(&self, path: &Path) -> bool {
        self.root.join(path).symlink_metadata().is_ok()
    }

    pub(super) fn require_absent(&self, path: impl AsRef<Path>) -> Result<(), Failure> {
        if self.has(path.as_ref()) {
            let next =
                "choose another --dir for a new cluster; --add and --renew extend an existing one";
            return Err(conflict(format!("{} exists", self.show(path)), next));
        }
        Ok(())
    }

    /// Adds a file for `write`.
    pub(super) fn add(&mut self, path: impl Into<PathBuf>, content: impl AsRef<[u8]>) {
        self.new_files.insert(path.into(), content.as_ref().to_owned());
    }

    /// Creates the added files, and then records the plan. Returns the paths of all these files.
    pub(super) fn write(self, plan: &Plan) -> Result<Vec<String>, Failure> {
        // An existing subdirectory is a conflict too: it could be a link, or belong to another
        // user.
        for entry in self.new_files.keys().filter_map(|path| path.iter().next()) {
            self.require_absent(entry)?;
        }
        let mut written = Vec::new();
        for (path, content) in &self.new_files {
            self.create(path, content).map_err(|error| self.incomplete(path, &error))?;
            written.push(self.show(path));
        }
        self.record(plan).map_err(|error| self.incomplete(Path::new(PLAN), &error))?;
        written.push(self.show(PLAN));
        Ok(written)
    }

    fn create(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        let is_public = path == Path::new(CA_CERTIFICATE);
        let mut options =
            if is_public { files::public_options() } else { files::private_options() };
        let path = self.root.join(path);
        let parent = path.parent().expect("the path ends in a file name");
        files::create_private_directory(parent)?;
        let mut file = options.write(true).create_new(true).open(&path)?;
        file.write_all(content)?;
        file.sync_all()?;
        files::sync_directory(parent)
    }

    fn record(&self, plan: &Plan) -> io::Result<()> {
        let mut file = NewFile::create(&self.root.join(PLAN))?;
        writeln!(file, "{}", serde_json::to_string_pretty(plan)?)?;
        file.publish()
    }

    fn incomplete(&self, path: &Path, error: &io::Error) -> Failure {
        let next = "check permissions and free space, remove the files of this run, and repeat it";
        Failure::new(Exit::Failed, "file", "not all files were written", error.to_string(), next)
            .at(self.show(path))
    }
}

fn unusable(why: String) -> Failure {
    let next = "set --dir to the directory that `trine init` wrote for this cluster";
    Failure::usage(NOT_WRITTEN, why, next)
}
