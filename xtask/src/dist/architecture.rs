//! Processors that a release can be for.

use std::env;

/// Processor of the machines that run the release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Architecture {
    X86_64,
    Aarch64,
}

impl Architecture {
    const ALL: [Self; 2] = [Self::X86_64, Self::Aarch64];

    /// Takes `--arch NAME` from the front of the arguments. The default is the processor of this
    /// machine.
    pub(super) fn parse<'a>(arguments: &'a [&'a str]) -> Result<(Self, &'a [&'a str]), String> {
        let (name, rest) = match arguments {
            ["--arch", name, rest @ ..] => (*name, rest),
            _ => (env::consts::ARCH, arguments),
        };
        let found = Self::ALL.into_iter().find(|architecture| architecture.name() == name);
        let unknown = || format!("unknown architecture `{name}`: choose x86_64 or aarch64");
        found.map(|architecture| (architecture, rest)).ok_or_else(unknown)
    }

    /// Name of the architecture, as `uname -m` prints it.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::X86_64 => "x86_64",
            Self::Aarch64 => "aarch64",
        }
    }

    /// Name of the architecture in packages and container images.
    pub(super) fn package_name(self) -> &'static str {
        match self {
            Self::X86_64 => "amd64",
            Self::Aarch64 => "arm64",
        }
    }

    /// Whether this machine can run the release.
    pub(super) fn is_native(self) -> bool {
        self.name() == env::consts::ARCH
    }

    /// Command of the C compiler, which also links. Cross compilers are named as in Debian.
    pub(super) fn compiler(self) -> String {
        if self.is_native() { "cc".into() } else { format!("{}-linux-gnu-gcc", self.name()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn architecture_precedes_the_formats() {
        let parsed = Architecture::parse(&["--arch", "aarch64", "deb"]);
        assert_eq!(parsed, Ok((Architecture::Aarch64, &["deb"][..])));
        let (native, formats) = Architecture::parse(&["deb"]).expect("this machine is supported");
        assert!(native.is_native());
        assert_eq!(formats, ["deb"]);
        let error = Architecture::parse(&["--arch", "arm"]).expect_err("unknown");
        assert_eq!(error, "unknown architecture `arm`: choose x86_64 or aarch64");
    }
}
