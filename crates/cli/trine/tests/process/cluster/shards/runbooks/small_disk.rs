//! A real file system that a test can fill.

use crate::harness::Process;
use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// A tmpfs in a mount namespace of its own, so it needs no root, and disappears with the test.
pub struct SmallDisk {
    pub path: PathBuf,
    _namespace: Process,
}

impl SmallDisk {
    pub fn mount(at: &Path) -> Self {
        fs::create_dir(at).expect("a new directory");
        let script =
            r#"mount -t tmpfs -o size=256m,mode=700 tmpfs "$0" && echo mounted && exec cat"#;
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", script]).arg(at);
        let mut namespace = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()));
        assert_eq!(namespace.output_line().trim(), "mounted");
        let path = format!("/proc/{}/root{}", namespace.0.id(), at.display()).into();
        Self { path, _namespace: namespace }
    }

    /// Takes all space that is free now.
    pub fn fill(&self) {
        let file = File::options().create(true).append(true).open(self.path.join("ballast"));
        let error = io::copy(&mut io::repeat(1), &mut file.expect("a file")).expect_err("no end");
        assert_eq!(error.kind(), ErrorKind::StorageFull);
    }

    pub fn free(&self) {
        fs::remove_file(self.path.join("ballast")).expect("it was filled");
    }
}
