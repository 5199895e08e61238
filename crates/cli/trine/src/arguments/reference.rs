//! Generates the manual's CLI reference from the definition of the command line.

use super::{help::examples, program};
use clap::{Arg, Command};
use std::path::Path;

const INTRODUCTION: &str = "\
# CLI reference

<!-- Generated from the help texts by `cargo xtask codegen rust`. -->

`trine` is both the server and its command line client. `trine COMMAND --help` shows the same information as this page.
";

#[test]
fn cli_reference_is_current() {
    let mut program = program().disable_help_subcommand(true);
    program.build();
    let mut page = format!("{INTRODUCTION}\n| command | purpose |\n|---|---|\n");
    for command in visible(&program) {
        page += &format!("| [`{command}`](#trine-{command}) | {} |\n", about(command));
    }
    page += "\n## Global options\n";
    page += &table(program.get_arguments());
    let exit_codes = program.get_after_help().expect("the exit codes");
    page += &format!("\n## Exit codes\n\n```text\n{exit_codes}\n```\n");
    for command in visible(&program) {
        page += &section(command, "trine");
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/cli.md");
    testkit::golden(&path, &page);
}

fn visible(parent: &Command) -> impl Iterator<Item = &Command> {
    parent.get_subcommands().filter(|command| !command.is_hide_set())
}

fn about(command: &Command) -> String {
    escape(&command.get_about().expect("every command has a description").to_string())
}

fn section(command: &Command, parent: &str) -> String {
    let is_top_level = parent == "trine";
    let name = format!("{parent} {command}");
    let heading = if is_top_level { "##" } else { "###" };
    let usage = command.clone().render_usage().to_string();
    let usage = usage.trim_start_matches("Usage: ").replace("\n       ", "\n");
    let mut text = format!("\n{heading} {name}\n\n{}.\n\n```text\n{usage}\n```\n", about(command));
    let own = command.get_arguments().filter(|option| !option.is_global_set());
    if name == "trine server" {
        text += &table(own.filter(|option| ["file", "check"].contains(&option.get_id().as_str())));
        text += "\nAll other options are [settings](settings.md) and [limits](limits.md).\n";
    } else {
        text += &table(own);
    }
    if is_top_level {
        text += &format!("\nExamples:\n\n```text\n{}```\n", examples(command.get_name()));
    }
    text.extend(visible(command).map(|verb| section(verb, &name)));
    text
}

fn table<'a>(options: impl Iterator<Item = &'a Arg>) -> String {
    let is_listed = |option: &&Arg| {
        !option.is_hide_set() && !["help", "version"].contains(&option.get_id().as_str())
    };
    let rows: String = options.filter(is_listed).map(row).collect();
    if rows.is_empty() { rows } else { format!("\n| argument | meaning |\n|---|---|\n{rows}") }
}

fn row(option: &Arg) -> String {
    let short = option.get_short().map(|letter| format!("-{letter}, ")).unwrap_or_default();
    let mut parts = Vec::from_iter(option.get_help().map(|help| escape(&help.to_string())));
    if option.get_action().takes_values() {
        let values = option.get_possible_values();
        let values: Vec<_> = values.iter().map(|value| value.get_name()).collect();
        if !values.is_empty() {
            parts.push(format!("Values: `{}`", values.join("`, `")));
        }
        let defaults: Vec<_> =
            option.get_default_values().iter().map(|it| it.to_string_lossy()).collect();
        if defaults.iter().any(|default| !default.is_empty()) {
            parts.push(format!("Default: `{}`", defaults.join(",")));
        }
    }
    parts.extend(option.get_env().map(|name| format!("Variable: `{}`", name.display())));
    format!("| `{short}{option}` | {} |\n", parts.join(". ").replace('|', "\\|"))
}

/// Escapes the characters that Markdown would interpret outside of code spans.
fn escape(text: &str) -> String {
    let mut parts: Vec<_> = text.split('`').map(str::to_owned).collect();
    for plain in parts.iter_mut().step_by(2) {
        *plain = plain.replace('<', "&lt;").replace('*', "\\*");
    }
    parts.join("`")
}
