//! Reads `application.properties`.

use super::invalid_file;
use crate::SettingsError;
use std::{collections::BTreeMap, path::Path};

/// Reads a file and resolves placeholders such as `${NACOS_APPLICATION_PORT:8848}`. The file in the
/// Nacos container image uses such placeholders.
pub(super) fn read(
    path: &Path,
    variables: &BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>, SettingsError> {
    let failed = |problem| invalid_file(path, problem);
    let text = files::read_to_string(path).map_err(|error| failed(error.to_string()))?;
    let mut properties =
        api::read_properties(&text).ok_or_else(|| failed("the file is too large".to_owned()))?;
    for value in properties.values_mut() {
        *value = resolve(value, variables);
    }
    Ok(properties)
}

/// Replaces each `${NAME}` by the variable, and `${NAME:DEFAULT}` by the default if there is no
/// such variable.
fn resolve(value: &str, variables: &BTreeMap<String, String>) -> String {
    let mut resolved = String::new();
    let mut rest = value;
    while let Some((before, (placeholder, after))) =
        rest.split_once("${").and_then(|(before, after)| Some((before, after.split_once('}')?)))
    {
        let (name, default) = placeholder.split_once(':').unwrap_or((placeholder, ""));
        resolved += before;
        resolved += variables.get(name).map_or(default, String::as_str);
        rest = after;
    }
    resolved + rest
}
