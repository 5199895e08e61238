//! `trine server --check`: validates the settings without starting a node.

use super::{INVALID_SETTINGS, IS_JSON, fail, with_advice};
use server::Settings;
use std::{io::Write, process::ExitCode, sync::atomic::Ordering};

/// `unused` names the given Nacos settings that have no effect. `misspelled` has the warnings about variables.
pub(super) async fn run(
    settings: &Settings,
    unused: &[String],
    misspelled: Vec<String>,
) -> ExitCode {
    let mut warnings = match server::check(settings).await {
        Ok(warnings) => warnings,
        Err(error) => {
            return fail(INVALID_SETTINGS, "the settings are invalid", &with_advice(&error));
        }
    };
    warnings.extend(misspelled);
    if !unused.is_empty() {
        warnings.push(format!("these Nacos settings have no effect: {}", unused.join(", ")));
    }
    let result = if IS_JSON.load(Ordering::Relaxed) {
        serde_json::json!({ "valid": true, "warnings": warnings }).to_string()
    } else {
        for warning in &warnings {
            eprintln!("warning: {warning}");
        }
        "the settings are valid".to_owned()
    };
    // The exit code carries the result, even if the reader has closed the pipe.
    let _ = writeln!(std::io::stdout(), "{result}");
    ExitCode::SUCCESS
}
