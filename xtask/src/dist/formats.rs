//! Builds the optional formats of a release: SBOM, packages, container image and chart.

use super::{Release, pack, run_command};
use std::{fs, process::Command};

/// Optional format of a release. Each one needs an external tool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    /// List of all crates in the binary, as CycloneDX.
    Sbom,
    /// Package for Debian and Ubuntu.
    Deb,
    /// Package for Red Hat, Fedora and SUSE.
    Rpm,
    /// Container image for `docker load` and `podman load`.
    Image,
    /// Package of the Helm chart. It is the same for all architectures.
    Chart,
}

impl Format {
    const ALL: [(&str, Self); 5] = [
        ("sbom", Self::Sbom),
        ("deb", Self::Deb),
        ("rpm", Self::Rpm),
        ("image", Self::Image),
        ("chart", Self::Chart),
    ];

    /// Parses names of formats; `all` stands for all of them.
    pub(super) fn parse_all(names: &[&str]) -> Result<Vec<Self>, String> {
        if names == ["all"] {
            return Ok(Self::ALL.map(|(_, format)| format).to_vec());
        }
        let find = |name: &&str| Self::ALL.iter().find(|(known, _)| known == name);
        let parse = |name| {
            let known = find(name).map(|(_, format)| *format);
            known.ok_or_else(|| {
                format!(
                    "unknown format `{name}`: choose all, or some of sbom, deb, rpm, image, chart"
                )
            })
        };
        names.iter().map(parse).collect()
    }

    pub(super) fn build(self, release: &Release) -> Result<(), String> {
        let built = match self {
            Self::Sbom => sbom(release),
            Self::Deb => package(release, "deb"),
            Self::Rpm => package(release, "rpm"),
            Self::Image => image(release),
            Self::Chart => chart(release),
        };
        built.map_err(|problem| format!("{problem}\n  {self:?} needs {}", self.tool()))
    }

    fn tool(self) -> &'static str {
        match self {
            Self::Sbom => "`cargo install --locked cargo-cyclonedx`",
            Self::Deb | Self::Rpm => "`go install github.com/goreleaser/nfpm/v2/cmd/nfpm@latest`",
            Self::Image => "buildah, for example from Debian",
            Self::Chart => "GNU tar",
        }
    }
}

fn sbom(release: &Release) -> Result<(), String> {
    // Runs on a copy of the sources, because `cargo-cyclonedx` writes into the folder of every
    // crate.
    let copy = release.target.join("sbom");
    let _ = fs::remove_dir_all(&copy);
    let prefix = format!("--prefix={}/", copy.display());
    run_command(
        Command::new("git").args(["checkout-index", "--all", &prefix]).current_dir(&release.root),
    )?;
    let mut cyclonedx = Command::new("cargo-cyclonedx");
    cyclonedx.args(["cyclonedx", "--quiet", "--format", "json", "--spec-version", "1.5"]);
    cyclonedx.args(["--override-filename", "sbom"]);
    cyclonedx.env("SOURCE_DATE_EPOCH", &release.epoch).current_dir(&copy);
    run_command(&mut cyclonedx)?;
    let path = copy.join("crates/cli/trine/sbom.json");
    let failed = |error| format!("{}: {error}", path.display());
    let text = fs::read_to_string(&path).map_err(failed)?;
    let text = text.replace(&copy.display().to_string(), "");
    fs::write(release.file("cdx.json"), text).map_err(failed)
}

fn package(release: &Release, packager: &str) -> Result<(), String> {
    let mut nfpm = Command::new("nfpm");
    nfpm.args([
        "package",
        "--config",
        "deploy/package/nfpm.yaml",
        "--packager",
        packager,
        "--target",
    ]);
    nfpm.arg(&release.dist).current_dir(&release.root);
    nfpm.env("VERSION", env!("CARGO_PKG_VERSION")).env("TREE", release.tree());
    nfpm.env("ARCH", release.architecture.package_name());
    run_command(nfpm.env("SOURCE_DATE_EPOCH", &release.epoch))
}

fn image(release: &Release) -> Result<(), String> {
    // buildah gets a temporary storage directory, which is removed afterwards.
    let storage = release.target.join("buildah");
    let buildah = |arguments: &[&str]| {
        let mut buildah = Command::new("buildah");
        buildah.args(["--storage-driver", "vfs", "--root"]).arg(storage.join("root"));
        buildah.arg("--runroot").arg(storage.join("run")).args(arguments);
        run_command(buildah.current_dir(release.tree()))
    };
    let name = format!("trine:{}", env!("CARGO_PKG_VERSION"));
    // Uses Docker's image format, because the OCI format has no health check.
    let build = ["build", "--quiet", "--isolation", "chroot", "--format", "docker"];
    let platform = ["--arch", release.architecture.package_name()];
    let content = ["--timestamp", &release.epoch, "--tag", &name, "."];
    buildah(&[&build[..], &platform, &content].concat())?;
    let archive = format!("docker-archive:{}:{name}", release.file("image.tar").display());
    buildah(&["push", "--quiet", &name, &archive])?;
    fs::remove_dir_all(&storage).map_err(|error| format!("{}: {error}", storage.display()))
}

/// A chart package is an archive of the chart's folder. Unlike `helm package`, `tar` makes it
/// reproducible.
fn chart(release: &Release) -> Result<(), String> {
    let package = release.dist.join(format!("trine-{}.tgz", env!("CARGO_PKG_VERSION")));
    pack(&release.tree().join("deploy/helm"), "trine", &package)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_has_the_version_of_the_program() {
        let chart = include_str!("../../../deploy/helm/trine/Chart.yaml");
        for key in ["version", "appVersion"] {
            let expected = format!("{key}: {}", env!("CARGO_PKG_VERSION"));
            assert!(chart.lines().any(|line| line == expected), "Chart.yaml needs `{expected}`");
        }
    }

    #[test]
    fn unknown_format_is_refused() {
        assert_eq!(Format::parse_all(&["all"]).map(|formats| formats.len()), Ok(5));
        assert_eq!(Format::parse_all(&["rpm", "deb"]), Ok(vec![Format::Rpm, Format::Deb]));
        assert_eq!(Format::parse_all(&[]), Ok(vec![]));
        let error = Format::parse_all(&["deb", "exe"]).expect_err("unknown");
        assert!(error.starts_with("unknown format `exe`: choose all"), "{error}");
    }
}
