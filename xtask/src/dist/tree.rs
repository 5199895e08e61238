//! Collects the content of the archive in a folder.

use super::{Release, binary::Binaries, output, run_command};
use std::{fs, path::Path, process::Command};

/// Repository files that are copied to the top level of the archive, without their directories.
const FILES: &[&str] = &[
    "LICENSE",
    "deploy/README.md",
    "deploy/Dockerfile",
    "deploy/compose.yaml",
    "deploy/haproxy.cfg",
    "deploy/trine.service",
    "deploy/trine@.service",
    "deploy/trine-backup.service",
    "deploy/trine-backup.timer",
    "deploy/trine-backup-follow.service",
    "deploy/trine.toml",
];

/// Git path patterns of the files that keep their paths in the archive, because the manual refers
/// to these paths.
const TREES: &[&str] = &[
    "CHANGELOG.md",
    "SECURITY.md",
    "tests/attacks.md",
    "tests/faults.md",
    "tests/proofs.md",
    "tests/applications/README.md",
    "tests/conformance/README.md",
    "tests/conformance/cache/redis-units.txt",
    "tests/platforms/README.md",
    "crates/edges/nacos/apis.txt",
    "crates/lab/lab/comparison.json",
    "crates/lab/lab/stories",
    "deploy/grafana",
    "deploy/helm",
    "deploy/prometheus",
    "docs",
    ":(exclude)docs/site",
    "examples",
];

/// Completion scripts, with the names that the shells expect.
const COMPLETIONS: &[(&str, &str)] =
    &[("bash", "trine.bash"), ("fish", "trine.fish"), ("zsh", "_trine")];

pub(super) fn write(release: &Release, binaries: &Binaries) -> Result<(), String> {
    let tree = release.tree();
    let (man, completions) = (tree.join("man/man1"), tree.join("completions"));
    // `data` stays empty. The Dockerfile copies it to create the data directory of the image.
    for directory in [&man, &completions, &tree.join("data")] {
        fs::create_dir_all(directory)
            .map_err(|error| format!("{}: {error}", directory.display()))?;
    }
    copy(&binaries.trine, &tree)?;
    let mut build_age = Command::new(release.root.join("deploy/age/build"));
    run_command(build_age.arg(release.architecture.package_name()).arg(tree.join("age")))
        .map_err(|problem| format!("{problem}\n  building `age` needs Go"))?;
    run_command(Command::new(release.root.join("deploy/roots/build")).arg(tree.join("roots")))?;
    for file in FILES {
        copy(&release.root.join(file), &tree)?;
    }
    copy_trees(release, &tree)?;
    run_command(Command::new(&binaries.native).arg("man").arg(&man))?;
    for (shell, name) in COMPLETIONS {
        let script = output(Command::new(&binaries.native).args(["completion", shell]))?;
        let path = completions.join(name);
        fs::write(&path, script).map_err(|error| format!("{}: {error}", path.display()))?;
    }
    Ok(())
}

fn copy_trees(release: &Release, tree: &Path) -> Result<(), String> {
    let list = listed(&release.root)?;
    for file in list.lines() {
        let directory = tree.join(file).parent().expect("below the tree").to_owned();
        fs::create_dir_all(&directory)
            .map_err(|error| format!("{}: {error}", directory.display()))?;
        copy(&release.root.join(file), &directory)?;
    }
    Ok(())
}

/// Files in [`TREES`].
fn listed(root: &Path) -> Result<String, String> {
    output(Command::new("git").args(["ls-files", "--"]).args(TREES).current_dir(root))
}

fn copy(file: &Path, directory: &Path) -> Result<(), String> {
    let name = file.file_name().expect("a file has a name");
    fs::copy(file, directory.join(name)).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::PathBuf;

    #[test]
    fn links_of_the_manual_lead_to_files_in_the_archive() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let root = root.canonicalize().expect("the repository");
        let list = listed(&root).expect("a checkout of git");
        let files: Vec<PathBuf> = list.lines().map(|file| root.join(file)).collect();
        let mut broken = Vec::new();
        for page in files.iter().filter(|file| file.extension().is_some_and(|end| end == "md")) {
            let text = fs::read_to_string(page).expect("readable");
            let targets = text.split("](").skip(1).filter_map(|link| link.split([')', '#']).next());
            for target in targets.filter(|target| !target.is_empty() && !target.contains("://")) {
                let path = page.parent().expect("a folder").join(target).canonicalize();
                if !path.is_ok_and(|path| files.iter().any(|file| file.starts_with(&path))) {
                    broken.push(format!("{}: {target}", page.display()));
                }
            }
        }
        assert_eq!(broken, Vec::<String>::new());
    }
}
