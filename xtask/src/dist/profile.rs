//! Profile-guided optimization: records which code of the binary runs most.
//!
//! Source: the chapter "Profile-guided Optimization" of the rustc book.

use super::{Release, binary};
use crate::command::{cargo_in, output, run_command};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const INSTALL: &str = "run `rustup component add llvm-tools`, or put conda-forge's `llvm-tools` \
                       of that version on the PATH";
/// A server that only starts and stops runs about 4 500 functions, and the training about 13 000.
const TRAINED_FUNCTIONS_MIN: u64 = 8_000;

/// Builds the binary with instrumentation, trains it, and returns the flags that make the compiler
/// use the profile.
pub(super) fn record(release: &Release) -> Result<Vec<String>, String> {
    if !release.architecture.is_native() {
        let name = release.architecture.name();
        return Err(format!(
            "`--pgo` must run the binary to train it, and this machine is not {name}: build on \
             such a machine, or without `--pgo`"
        ));
    }
    let profdata = find_profdata(&release.root)?;
    let folder = release.target.join("pgo");
    let (raw, merged) = (folder.join("raw"), folder.join("trine.profdata"));
    let failed = |error| format!("{}: {error}", raw.display());
    if raw.exists() {
        fs::remove_dir_all(&raw).map_err(failed)?;
    }
    fs::create_dir_all(&raw).map_err(failed)?;

    let instrumented = binary::build_for_target(release, &["-Cprofile-generate".to_owned()])?;
    train(release, &instrumented, &raw).map_err(|why| format!("the training has failed: {why}"))?;
    merge(&profdata, &raw, &merged)?;
    Ok(vec![
        format!("-Cprofile-use={}", merged.display()),
        // Another application has other hot code than the training. LLVM would optimize all but the
        // hottest code for size, and not inline what ran rarely. Both make some loops much slower.
        "-Cllvm-args=-pgso=false".to_owned(),
        "-Cllvm-args=-profile-summary-cold-count=0".to_owned(),
    ])
}

fn train(release: &Release, server: &Path, raw: &Path) -> Result<(), String> {
    // With both packages, the libraries get the same features as in a plain release, and are
    // compiled only once for both.
    let packages = ["--package", "trine", "--package", "bench", "--bin", "bench"];
    run_command(cargo_in(&release.root).args(["build", "--release", "--locked"]).args(packages))?;
    let mut bench = Command::new(release.target.join("release/bench"));
    bench.current_dir(&release.root);
    bench.args(["--train", "--seconds", "1", "--bin"]).arg(server);
    // With `%m`, all processes add their counts to one file.
    run_command(bench.env("LLVM_PROFILE_FILE", raw.join("%m.profraw")))
}

fn merge(profdata: &Path, raw: &Path, merged: &Path) -> Result<(), String> {
    // `--sparse` leaves out the functions that never ran. They are then compiled as without a
    // profile, and not as cold code.
    run_command(Command::new(profdata).args(["merge", "--sparse", "-o"]).arg(merged).arg(raw))
        .map_err(|why| format!("the training has left no profile in {}: {why}", raw.display()))?;
    check_summary(&output(Command::new(profdata).arg("show").arg(merged))?)
}

fn check_summary(summary: &str) -> Result<(), String> {
    let functions = number_after(summary, "Total functions:").unwrap_or(0);
    if functions < TRAINED_FUNCTIONS_MIN {
        return Err(format!(
            "the profile covers only {functions} functions, not {TRAINED_FUNCTIONS_MIN} or more: \
             a server writes it only when it stops in order"
        ));
    }
    Ok(())
}

/// Finds an `llvm-profdata` of rustc's major version of LLVM, with which the format changes.
fn find_profdata(root: &Path) -> Result<PathBuf, String> {
    let rustc = |argument| output(Command::new("rustc").arg(argument).current_dir(root));
    let wanted = number_after(&rustc("-vV")?, "LLVM version:");
    let wanted = wanted.ok_or("`rustc -vV` names no version of LLVM")?;
    let of_rustup = Path::new(rustc("--print=target-libdir")?.trim()).join("../bin/llvm-profdata");
    let candidates = [of_rustup, format!("llvm-profdata-{wanted}").into(), "llvm-profdata".into()];
    let fits = |program: &PathBuf| {
        let Ok(version) = Command::new(program).arg("--version").output() else { return false };
        number_after(&String::from_utf8_lossy(&version.stdout), "LLVM version") == Some(wanted)
    };
    let missing = || format!("`--pgo` needs `llvm-profdata` of LLVM {wanted}, as rustc: {INSTALL}");
    candidates.into_iter().find(fits).ok_or_else(missing)
}

fn number_after(text: &str, label: &str) -> Option<u64> {
    let (_, rest) = text.split_once(label)?;
    rest.trim_start().split(|it: char| !it.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_major_version_counts() {
        let version = "LLVM (http://llvm.org/):\n  LLVM version 22.1.2-rust-1.95.0-stable\n";
        assert_eq!(number_after(version, "LLVM version"), Some(22));
    }

    #[test]
    fn nearly_empty_profile_is_refused() {
        assert_eq!(check_summary("Total functions: 20000\nMaximum function count: 9\n"), Ok(()));
        for summary in ["Total functions: 0\n", "Total functions: 3000\n", ""] {
            assert!(check_summary(summary).is_err(), "{summary}");
        }
    }
}
