//! Builds the static binary.

use super::{Release, profile, run_command};
use crate::command::cargo_in;
use std::{env, path::PathBuf, process::Command};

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
        build_static(release, cargo(release))?;
        return Ok(Binaries { trine: native.clone(), native });
    }
    run_command(&mut cargo(release))?;
    Ok(Binaries { trine: build_for_target(release, &[])?, native })
}

pub(super) fn build_with_profile(release: &Release) -> Result<Binaries, String> {
    let trine = build_for_target(release, &profile::record(release)?)?;
    Ok(Binaries { native: trine.clone(), trine })
}

/// Compiles all crates of the binary with these flags, and returns its path. With `--target`, they
/// do not apply to build scripts, and `target/release/trine` stays as it is.
pub(super) fn build_for_target(release: &Release, flags: &[String]) -> Result<PathBuf, String> {
    let target = format!("{}-unknown-linux-gnu", release.architecture.name());
    let mut cargo = cargo(release);
    cargo.args(["--target", &target]);
    if !flags.is_empty() {
        // Unlike `RUSTFLAGS`, this variable allows spaces in a path.
        let own = env::var_os("RUSTFLAGS").unwrap_or_default();
        let own = own.to_string_lossy();
        let all = own.split_whitespace().chain(flags.iter().map(String::as_str));
        cargo.env("CARGO_ENCODED_RUSTFLAGS", all.collect::<Vec<_>>().join("\x1f"));
    }
    build_static(release, cargo)?;
    Ok(release.target.join(target).join("release/trine"))
}

/// Links glibc statically, so that the binary also runs on distributions with an older glibc than
/// this machine's.
fn build_static(release: &Release, mut cargo: Command) -> Result<(), String> {
    let compiler = release.architecture.compiler();
    let name_service = release.target.join("name_service.o");
    let source = release.root.join("xtask/src/dist/name_service.c");
    run_command(Command::new(&compiler).args(["-c", "-O2", "-o"]).arg(&name_service).arg(source))?;
    // The flags after `--` apply only to the final binary, so its dependencies are built as for
    // `cargo build --release`.
    cargo.args(["--", "-C", "target-feature=+crt-static"]);
    cargo.args(["-C", &format!("linker={compiler}"), "-C"]);
    run_command(cargo.arg(format!("link-arg={}", name_service.display())))
}

fn cargo(release: &Release) -> Command {
    let mut cargo = cargo_in(&release.root);
    cargo.args(["rustc", "--release", "--locked", "--package", "trine", "--bin", "trine"]);
    cargo
}
