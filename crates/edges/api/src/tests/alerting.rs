//! Compares the alerting of all kinds of warnings with the alert rules and the manual.

use api_types::{AlertTrigger, Severity, WarningKind};
use std::{
    fmt::Write,
    fs,
    path::{Path, PathBuf},
};

const TABLE_START: &str = "| Kind |";

fn repository_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)
}

fn read(path: &str) -> String {
    fs::read_to_string(repository_path(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The page that a link in `docs` leads to, or only the section if the link has an anchor.
fn read_runbook(link: &str) -> String {
    let Some((page, anchor)) = link.split_once('#') else {
        return read(&format!("docs/{link}"));
    };
    let text = read(&format!("docs/{page}"));
    let heading = format!("{}\n", anchor.replace('-', " "));
    let section = text
        .split("\n## ")
        .find(|section| section.to_lowercase().replace('\'', "").starts_with(&heading));
    section.unwrap_or_else(|| panic!("{page} has no section {anchor}")).to_owned()
}

/// All known kinds, each with its description.
fn kinds() -> Vec<(WarningKind, String)> {
    let schema = schemars::schema_for!(WarningKind).to_value();
    let variants = schema["anyOf"].as_array().expect("a list of variants");
    let parse = |variant: &serde_json::Value| {
        let kind = serde_json::from_value(variant.get("const")?.clone()).expect("a kind");
        Some((kind, variant["description"].as_str().expect("a description").to_owned()))
    };
    variants.iter().filter_map(parse).collect()
}

#[test]
fn every_fault_has_a_rule_and_a_runbook_that_names_it() {
    let rules = read("deploy/prometheus/alerts.yaml");
    for (kind, _) in kinds() {
        let alerting = kind.alerting();
        let runbook = read_runbook(alerting.runbook);
        let rule = match alerting.trigger {
            AlertTrigger::Gauge(delay, _) => format!("delay=\"{}\"", delay.label()),
            AlertTrigger::Rule(name) => format!("alert: {name}\n"),
            AlertTrigger::Never => {
                assert_eq!(alerting.severity, Severity::Info, "{kind} raises no alert");
                continue;
            }
            AlertTrigger::Unscraped => continue,
        };
        assert_ne!(alerting.severity, Severity::Info, "{kind} is only advice");
        assert!(rules.contains(&rule), "{kind}: no rule has {rule}");
        assert!(runbook.contains(&format!("`{kind}`")), "{} lacks {kind}", alerting.runbook);
    }
}

#[test]
fn manual_lists_all_warnings() {
    const PAGE: &str = "docs/reference/metrics.md";
    let old = read(PAGE);
    let (introduction, _) = old.split_once(TABLE_START).expect("a table ends the page");
    let mut page = format!("{introduction}{TABLE_START} Meaning | Severity | Alert |\n");
    page.push_str("|---|---|---|---|\n");
    for (kind, meaning) in kinds() {
        let alerting = kind.alerting();
        let alert = match alerting.trigger {
            AlertTrigger::Gauge(delay, _) => format!("after {}", delay.label()),
            AlertTrigger::Rule(name) => format!("`{name}`"),
            AlertTrigger::Never => "none".to_owned(),
            AlertTrigger::Unscraped => "not in the metric".to_owned(),
        };
        let (runbook, severity) = (alerting.runbook, alerting.severity.label());
        writeln!(page, "| [`{kind}`](../{runbook}) | {meaning} | {severity} | {alert} |")
            .expect("a String");
    }
    testkit::golden(&repository_path(PAGE), &page);
}
