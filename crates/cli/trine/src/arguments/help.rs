//! Groups the commands of the help, adds examples, and hides options that would distract.

use clap::{Arg, Command};

/// Groups of a comment and command lines. A group belongs to the top-level command that it runs.
const EXAMPLES: &str = include_str!("examples.txt");

/// The start of each help template.
const HEAD: &str = "{about}\n\n{usage-heading} {usage}\n\n";

/// The top-level commands, under their headings.
const SECTIONS: [(&str, &[&str]); 8] = [
    ("Try it", &["dev", "lab"]),
    ("Service registry", &["service", "instance", "drain", "connection"]),
    ("Configs, locks and cache", &["config", "review", "ns", "lock", "cache"]),
    ("Investigate", &["status", "health", "explain", "events", "audit"]),
    ("Run a cluster", &["init", "server", "cluster", "reload", "backup", "data", "migrate"]),
    ("Log in", &["login", "logout", "whoami"]),
    ("Access control", &["user", "role", "permission", "token"]),
    ("Tools", &["openapi", "completion"]),
];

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
    with_sections(program).mut_subcommands(|command| {
        let command = with_examples(command);
        match command.get_name() {
            "dev" => without_connection_options(command, &global).mut_args(shorten_for_dev),
            "init" => without_connection_options(command, &global),
            _ => command,
        }
    })
}

/// clap has only one heading for all commands, so each section is rendered as a help of its own.
fn with_sections(program: Command) -> Command {
    let style = *program.get_styles().get_header();
    let mut template = HEAD.to_owned();
    for (heading, names) in SECTIONS {
        let mut section = Command::new(heading).disable_help_subcommand(true);
        for name in names {
            let about = program.find_subcommand(name).and_then(Command::get_about);
            section =
                section.subcommand(Command::new(name).about(about.expect("a command").clone()));
        }
        let layout = format!("{style}{heading}:{style:#}\n{{subcommands}}");
        template += &format!("{}\n", section.help_template(layout).render_help().ansi());
    }
    program.help_template(format!("{template}{style}Options:{style:#}\n{{options}}{{after-help}}"))
}

/// The manual pages show `after_help`. The help has the examples in its template instead, which
/// clap does not wrap, so that they can be copied.
fn with_examples(command: Command) -> Command {
    let examples = examples(command.get_name());
    let text = format!("Examples:\n  {}", examples.trim_end().replace('\n', "\n  "));
    command.help_template(format!("{HEAD}{{all-args}}\n\n{text}")).after_help(text)
}

/// Examples of a top-level command, as a shell script.
fn examples(command: &str) -> String {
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
    fn every_top_level_command_is_in_one_section() {
        for command in program().get_subcommands().filter(|command| !command.is_hide_set()) {
            let sections = SECTIONS.iter().filter(|(_, names)| names.contains(&command.get_name()));
            assert_eq!(sections.count(), 1, "add {command} to SECTIONS");
        }
    }

    #[test]
    fn dev_help_is_short_but_all_settings_are_accepted() {
        let unwrapped = program().term_width(0);
        let help = unwrapped.try_get_matches_from(["trine", "dev", "--help"]).expect_err("help");
        assert!(help.to_string().lines().count() < 80, "{help}");
        let line = ["trine", "dev", "--cache-max-memory", "1GiB", "-o", "json"];
        program().try_get_matches_from(line).expect("hidden options");
    }
}
