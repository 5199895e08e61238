//! Finds environment variables that look like settings, but have no effect.
//!
//! Not every unknown `TRINE_` variable is a mistake: the client commands have their own, and
//! Kubernetes adds several for each service whose name begins with `trine`.

use crate::{Flags, row::SECTIONS};
use clap::Args;

const PREFIX: &str = "TRINE_";
/// A name may differ from that of a setting in one of this many letters.
const LETTERS_PER_TYPO: usize = 5;
/// Variables of the client commands that resemble settings.
const OF_CLIENTS: [&str; 3] = ["TOKEN_FILE", "NAMESPACE", "CLIENT_KEY"];

/// Returns a warning for each of these variables that resembles a setting without being one.
pub fn misspelled_variables<'a>(names: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let command = Flags::augment_args(clap::Command::new("server"));
    let known: Vec<&str> = command
        .get_arguments()
        .filter_map(|flag| flag.get_env()?.to_str()?.strip_prefix(PREFIX))
        .collect();
    let warn = |variable: &String| {
        let name = variable
            .strip_prefix(PREFIX)
            .filter(|name| !known.contains(name) && !OF_CLIENTS.contains(name))?;
        Some(format!("the variable {variable} has no effect: {}", advice(name, &known)?))
    };
    names.into_iter().filter_map(warn).collect()
}

fn advice(name: &str, known: &[&str]) -> Option<String> {
    if name == "CACHE_CONFIG" {
        return Some("set `config` in the section [cache] of the settings file".to_owned());
    }
    let similar = known.iter().map(|known| (distance(name, known), known)).min();
    match similar.filter(|(distance, _)| *distance <= name.len() / LETTERS_PER_TYPO) {
        _ if is_service_link(name) => None,
        Some((_, known)) => Some(format!("did you mean {PREFIX}{known}?")),
        None => {
            without_section(name).map(|_| "`trine server --help` lists the settings".to_owned())
        }
    }
}

/// Number of typos. Leaving out the section, or the `_FILE` of a secret, counts as none.
fn distance(name: &str, known: &str) -> usize {
    let spellings = [Some(known), without_section(known), known.strip_suffix("_FILE")];
    let name = name.to_uppercase();
    spellings
        .into_iter()
        .flatten()
        .map(|known| strsim::damerau_levenshtein(&name, known))
        .min()
        .expect("there is one spelling")
}

fn without_section(name: &str) -> Option<&str> {
    let (section, key) = name.split_once('_')?;
    SECTIONS.iter().any(|known| known.eq_ignore_ascii_case(section)).then_some(key)
}

/// Whether Kubernetes may have set it, as in `TRINE_CACHE_SERVICE_HOST` or
/// `TRINE_CACHE_PORT_6379_TCP`.
fn is_service_link(name: &str) -> bool {
    let rest = without_section(name).unwrap_or(name);
    rest == "PORT"
        || ["PORT_", "SERVICE_HOST", "SERVICE_PORT"].iter().any(|start| rest.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::{super::table::ROWS, *};

    #[test]
    fn every_scalar_setting_has_a_flag_and_a_variable() {
        let command = Flags::augment_args(clap::Command::new("server"));
        let has_both = |name: &str| {
            command.get_arguments().any(|flag| {
                flag.get_id() == name && flag.get_long().is_some() && flag.get_env().is_some()
            })
        };
        let only_in_file: Vec<&str> =
            ROWS.iter().map(|row| row.name).filter(|name| !has_both(name)).collect();
        assert_eq!(
            only_in_file,
            ["cache_config"],
            "docs/reference/settings.md lists the exceptions"
        );
    }

    #[test]
    fn only_variables_that_resemble_settings_are_reported() {
        let warnings = |name: &str| misspelled_variables([&format!("TRINE_{name}")]);
        for (name, advice) in [
            ("CACHE_MAXMEMORY", "TRINE_CACHE_MAX_MEMORY?"),
            ("REPLACE_AFTER", "TRINE_CACHE_REPLACE_AFTER?"),
            ("ADMIN_PASSWORD", "TRINE_ADMIN_PASSWORD_FILE?"),
            ("LIMITS_CALL", "TRINE_LIMITS_CALLS?"),
            ("CACHE_CONFIG", "settings file"),
            ("CACHE_APPENDFSYNC", "lists the settings"),
        ] {
            assert!(warnings(name).concat().ends_with(advice), "{name}: {:?}", warnings(name));
        }
        let others = "CACHE_REPLACE_AFTER FILE SERVER USER PASSWORD TOKEN_FILE CA_FILE CLIENT_KEY CLIENT_CERT NODE PORT CACHE_PORT_6379_TCP SERVICE_HOST";
        for name in others.split(' ') {
            assert_eq!(warnings(name), [""; 0]);
        }
    }
}
