//! Builds the static binary.

use super::{Release, run_command};
use crate::command::cargo_in;
use std::{path::PathBuf, process::Command};

/// Paths of the built programs.
pub(super) struct Binaries {
    /// The program of the release.
    pub(super) trine: PathBuf,
    /// The same program, built for this machine. It is run to generate man pages and completion
    /// scripts.
    pub(super) native: PathBuf,
}

pub(super) fn build(release: &Release) -> Result<Binaries, String> {
    let native = release.target.join("release/trine");
    if release.architecture.is_native() {
        build_static(release, &[])?;
        return Ok(Binaries { trine: native.clone(), native });
    }
    run_command(&mut cargo(release))?;
    let target = format!("{}-unknown-linux-gnu", release.architecture.name());
    build_static(release, &["--target", &target])?;
    let trine = release.target.join(target).join("release/trine");
    Ok(Binaries { trine, native })
}

/// Links glibc statically, so that the binary also runs on distributions with an older glibc than
/// this machine's.
fn build_static(release: &Release, options: &[&str]) -> Result<(), String> {
    let compiler = release.architecture.compiler();
    let name_service = release.target.join("name_service.o");
    let source = release.root.join("xtask/src/dist/name_service.c");
    run_command(Command::new(&compiler).args(["-c", "-O2", "-o"]).arg(&name_service).arg(source))?;
    // The flags after `--` apply only to the final binary, so its dependencies are built as for
    // `cargo build --release`.
    let mut linked = cargo(release);
    linked.args(options).args(["--", "-C", "target-feature=+crt-static"]);
    linked.args(["-C", &format!("linker={compiler}"), "-C"]);
    run_command(linked.arg(format!("link-arg={}", name_service.display())))
}

fn cargo(release: &Release) -> Command {
    let mut cargo = cargo_in(&release.root);
    cargo.args(["rustc", "--release", "--locked", "--package", "trine", "--bin", "trine"]);
    cargo
}
