//! Adds examples to the help, and hides options that would distract.

use clap::{Arg, Command};

/// Groups of a comment and command lines. A group belongs to the top-level command that it runs.
const EXAMPLES: &str = include_str!("examples.txt");

/// Options in the help of `trine dev`. It accepts all settings of `trine server`.
const DEV_OPTIONS: [&str; 11] = [
    "nodes",
    "demo",
    "import",
    "data",
    "listen_api",
    "listen_peer",
    "listen_redis",
    "cache_cluster",
    "consensus",
    "auth",
    "log_level",
];

pub(super) fn complete(program: Command) -> Command {
    let global: Vec<Arg> = program.get_arguments().cloned().collect();
    program.mut_subcommands(|command| {
        let examples = examples(command.get_name());
        let lines: Vec<_> = examples.lines().collect();
        let command = command.after_help(format!("Examples:\n  {}", lines.join("\n  ")));
        match command.get_name() {
            "dev" => without_connection_options(command, &global).mut_args(shorten_for_dev),
            "init" => without_connection_options(command, &global),
            _ => command,
        }
    })
}

/// Examples of a top-level command, as a shell script.
pub(super) fn examples(command: &str) -> String {
    let runs_command = |group: &&str| {
        group.lines().nth(1).and_then(|line| line.split(' ').nth(1)) == Some(command)
    };
    EXAMPLES.split('#').filter(runs_command).flat_map(|group| ["#", group]).collect()
}

/// Hides the global options from a command that calls no server. clap prefers the command's own
/// copy of such an option.
fn without_connection_options(mut command: Command, global: &[Arg]) -> Command {
    for option in global {
        if command.get_arguments().all(|own| own.get_id() != option.get_id()) {
            command = command.arg(option.clone().hide(true));
        }
    }
    command
}

fn shorten_for_dev(option: Arg) -> Arg {
    if DEV_OPTIONS.contains(&option.get_id().as_str()) {
        option.hide_env(true)
    } else {
        option.hide(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arguments::program;

    #[test]
    fn every_top_level_command_has_examples_that_parse() {
        for command in program().get_subcommands().filter(|command| !command.is_hide_set()) {
            assert_ne!(examples(command.get_name()), "", "add {command} to examples.txt");
        }
        for line in EXAMPLES.lines().filter(|line| !line.starts_with('#')) {
            let words = line.split(' ').take_while(|word| *word != ">");
            let parsed = program().try_get_matches_from(words.map(|word| word.trim_matches('\'')));
            parsed.unwrap_or_else(|error| panic!("{line}: {error}"));
        }
    }

    #[test]
    fn dev_help_is_short_but_all_settings_are_accepted() {
        let help = program().try_get_matches_from(["trine", "dev", "--help"]).expect_err("help");
        assert!(help.to_string().lines().count() < 80, "{help}");
        let line = ["trine", "dev", "--cache-max-memory", "1GiB", "-o", "json"];
        program().try_get_matches_from(line).expect("hidden options");
    }
}
