//! `trine completion bash|zsh|fish`.

use crate::{output, problem::Failure};
use clap::ValueEnum;
use clap_complete::aot;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Shell that will load the script
    #[arg(value_enum)]
    shell: Shell,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Shell {
    Bash,
    Zsh,
    Fish,
}

pub(crate) fn run(program: clap::Command, args: &Args) -> Result<(), Failure> {
    output::text(&script(program, args.shell));
    Ok(())
}

fn script(mut program: clap::Command, shell: Shell) -> String {
    let shell = match shell {
        Shell::Bash => aot::Shell::Bash,
        Shell::Zsh => aot::Shell::Zsh,
        Shell::Fish => aot::Shell::Fish,
    };
    let mut script = Vec::new();
    aot::generate(shell, &mut program, "trine", &mut script);
    String::from_utf8(script).expect("command names are plain text")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Subcommand;

    #[test]
    fn completion_script_lists_commands() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let program = crate::Command::augment_subcommands(clap::Command::new("trine"));
            assert!(script(program, shell).contains("explain"), "{shell:?}");
        }
    }
}
