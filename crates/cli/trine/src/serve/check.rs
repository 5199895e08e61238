//! `trine server --check`: validates the settings without starting a node.

use super::{INVALID_SETTINGS, IS_JSON, fail, import, logs, with_advice};
use server::Settings;
use std::{
    io::{ErrorKind, Write},
    path::Path,
    process::ExitCode,
    sync::atomic::Ordering,
};
use tracing::Level;

/// `unused` names the given Nacos settings that have no effect. `further` has the warnings that the
/// caller has found.
pub(super) async fn run(
    settings: &Settings,
    unused: &[String],
    further: impl Iterator<Item = String>,
) -> ExitCode {
    let mut warnings = match server::check(settings).await {
        Ok(warnings) => warnings,
        Err(error) => {
            return fail(INVALID_SETTINGS, "the settings are invalid", &with_advice(&error));
        }
    };
    if let Some(Err(why)) = settings.data.as_deref().map(check_data_directory) {
        return fail(INVALID_SETTINGS, "the data directory cannot be used", &why);
    }
    match import::check(settings) {
        Ok(warning) => warnings.extend(warning.map(str::to_owned)),
        Err(code) => return code,
    }
    warnings.extend(further);
    if !unused.is_empty() {
        warnings.push(format!("these Nacos settings have no effect: {}", unused.join(", ")));
    }
    let result = if IS_JSON.load(Ordering::Relaxed) {
        serde_json::json!({ "valid": true, "warnings": warnings }).to_string()
    } else {
        for warning in &warnings {
            logs::print(Level::WARN, &format!("warning: {warning}"));
        }
        "the settings are valid".to_owned()
    };
    // The exit code carries the result, even if the reader has closed the pipe.
    let _ = writeln!(std::io::stdout(), "{result}");
    ExitCode::SUCCESS
}

/// Checks that this user can write to the data directory, or can create it.
fn check_data_directory(data: &Path) -> Result<(), String> {
    let existing = data.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    let access = if existing.is_dir() {
        files::check_writable(existing)
    } else {
        Err(ErrorKind::NotADirectory.into())
    };
    access.map_err(|error| {
        format!(
            "cannot write to {}: {error}\n  next      create it on a writable volume, for the user that runs the node: \
             `sudo install -d -m 700 -o trine -g trine {}`",
            existing.display(),
            cli::shell_word(&data.to_string_lossy())
        )
    })
}
