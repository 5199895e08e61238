//! Builds the files of a release in `target/dist`:
//! `cargo xtask dist [--pgo] [--arch ARCH] [FORMAT…]`.
//!
//! The task always builds a `tar.gz` archive with the static binary. The optional formats (see
//! `Format`) each need an external tool. `SHA256SUMS` covers all built files.

mod architecture;
mod binary;
mod formats;
mod profile;
mod tree;

use crate::command::{output, run_command, target_directory};
use architecture::Architecture;
use formats::Format;
use std::{
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const CHECKSUMS: &str = "SHA256SUMS";

/// Paths and names of one release.
struct Release {
    /// Root of the repository.
    root: PathBuf,
    /// Directory for build output, `target` by default.
    target: PathBuf,
    /// Directory for the files of the release.
    dist: PathBuf,
    architecture: Architecture,
    /// Name of the archive without its extension, and of the folder in it.
    name: String,
    /// Modification time for all files, in Unix seconds. It defaults to the commit time, so that
    /// the same commit gives the same archive.
    epoch: String,
}

/// Builds a release.
///
/// # Errors
/// If the architecture or a format is unknown, a tool is missing or fails, or the training of
/// `--pgo` fails.
pub fn run(root: &Path, arguments: &[&str]) -> Result<(), String> {
    let (pgo, arguments): (Vec<&str>, Vec<&str>) = arguments.iter().partition(|it| **it == "--pgo");
    let (architecture, formats) = Architecture::parse(&arguments)?;
    let formats = Format::parse_all(formats)?;
    let release = Release::new(root, architecture)?;
    let binaries = if pgo.is_empty() {
        binary::build(&release)?
    } else {
        binary::build_with_profile(&release)?
    };
    tree::write(&release, &binaries)?;
    release.archive()?;
    for format in formats {
        format.build(&release)?;
    }
    release.write_checksums()
}

impl Release {
    fn new(root: &Path, architecture: Architecture) -> Result<Self, String> {
        let target = target_directory(root);
        let dist = target.join("dist");
        // Start with an empty directory, so that files of an earlier build do not end up in the
        // checksums.
        if dist.exists() {
            fs::remove_dir_all(&dist).map_err(|error| format!("{}: {error}", dist.display()))?;
        }
        fs::create_dir_all(&dist).map_err(|error| format!("{}: {error}", dist.display()))?;
        let epoch = match env::var_os("SOURCE_DATE_EPOCH") {
            Some(epoch) => epoch.to_string_lossy().into_owned(),
            None => {
                output(Command::new("git").args(["log", "-1", "--format=%ct"]).current_dir(root))?
            }
        };
        let name = format!("trine-{}-{}-linux", env!("CARGO_PKG_VERSION"), architecture.name());
        let epoch = epoch.trim().to_owned();
        Ok(Self { root: root.to_owned(), target, dist, architecture, name, epoch })
    }

    /// Folder with the content of the archive.
    fn tree(&self) -> PathBuf {
        self.dist.join(&self.name)
    }

    /// Path of the release file with this extension: `<dist>/<name>.<extension>`.
    fn file(&self, extension: &str) -> PathBuf {
        self.dist.join(format!("{}.{extension}", self.name))
    }

    fn archive(&self) -> Result<(), String> {
        let time = format!("--date=@{}", self.epoch);
        let mut touch = Command::new("find");
        run_command(touch.arg(self.tree()).args(["-exec", "touch", &time, "{}", "+"]))?;
        pack(&self.dist, &self.name, &self.file("tar.gz"))
    }

    fn write_checksums(&self) -> Result<(), String> {
        let failed = |error| format!("{}: {error}", self.dist.display());
        let entries = fs::read_dir(&self.dist).map_err(failed)?.flatten();
        let files = entries.filter(|entry| entry.path().is_file());
        let mut names: Vec<OsString> = files.map(|entry| entry.file_name()).collect();
        names.sort();
        let sums = output(Command::new("sha256sum").args(&names).current_dir(&self.dist))?;
        fs::write(self.dist.join(CHECKSUMS), &sums).map_err(failed)?;
        print!("{}:\n{sums}", self.dist.display());
        Ok(())
    }
}

/// Writes a folder of `parent` to a compressed archive.
fn pack(parent: &Path, folder: &str, archive: &Path) -> Result<(), String> {
    let mut tar = Command::new("tar");
    tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf"]);
    run_command(tar.arg(archive).arg(folder).current_dir(parent))
}
