//! The sections `[webhooks.NAME]` of the settings file.

pub mod body;
mod signature;

use self::{body::Template, signature::SigningKey};
use crate::SettingsError;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
};
use url::Url;
use webhook::{EVENT_TYPES, Filter, WEBHOOKS_MAX};

const NAME_BYTES_MAX: usize = 64;
/// Maximum size of all patterns of a webhook. Every node matches them with each change.
const PATTERNS_BYTES_MAX: usize = 1024;

/// An unchecked section.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WebhookSection {
    url: Option<String>,
    url_file: Option<PathBuf>,
    secret_file: PathBuf,
    ca: Option<PathBuf>,
    events: Option<Vec<String>>,
    namespaces: Option<Vec<String>>,
    template: Option<String>,
}

/// Checked settings of a webhook.
#[derive(Clone, PartialEq, Eq)]
pub struct WebhookSettings {
    /// Name of its section in the file.
    pub name: Arc<str>,
    /// Chat tools put a credential into it, so it is never shown.
    pub url: Url,
    /// Signs each request.
    pub key: SigningKey,
    /// PEM file with the authority of the receiver.
    pub authority: Option<PathBuf>,
    /// Events that the receiver wants.
    pub filter: Filter,
    /// `None` for the standard body.
    pub template: Option<Template>,
}

impl fmt::Debug for WebhookSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WebhookSettings").field("name", &self.name).finish_non_exhaustive()
    }
}

pub(super) fn resolve(
    sections: &BTreeMap<String, WebhookSection>,
) -> Result<Vec<WebhookSettings>, SettingsError> {
    let invalid = |name: &str, problem| SettingsError::Webhook { name: name.to_owned(), problem };
    if let Some(name) = sections.keys().nth(WEBHOOKS_MAX) {
        return Err(invalid(
            name,
            format!("there are more than {WEBHOOKS_MAX} webhooks: remove some"),
        ));
    }
    sections.iter().map(|(name, it)| it.check(name).map_err(|why| invalid(name, why))).collect()
}

impl WebhookSection {
    fn check(&self, name: &str) -> Result<WebhookSettings, String> {
        let is_plain = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(format!("name it with 1 to {NAME_BYTES_MAX} letters, digits, `-` and `_`"));
        }
        Ok(WebhookSettings {
            name: name.into(),
            url: self.url()?,
            key: read(&self.secret_file)?.parse().map_err(|why| format!("secret_file: {why}"))?,
            authority: self.ca.clone(),
            filter: self.filter()?,
            template: self
                .template
                .as_deref()
                .map(str::parse)
                .transpose()
                .map_err(|why| format!("template: {why}"))?,
        })
    }

    fn url(&self) -> Result<Url, String> {
        let text = match (&self.url, &self.url_file) {
            (Some(text), None) => text.clone(),
            (None, Some(path)) => read(path)?,
            _ => return Err("set either `url` or `url_file`".to_owned()),
        };
        let url = Url::parse(&text).ok().filter(|url| ["https", "http"].contains(&url.scheme()));
        let url = url.ok_or("the URL must begin with https://HOST or http://HOST")?;
        if url.authority().contains('@') {
            return Err(
                "remove the user from the URL, and let the receiver check the signature".into()
            );
        }
        if self.ca.is_some() && url.scheme() != "https" {
            return Err("`ca` needs TLS: use an https URL".to_owned());
        }
        Ok(url)
    }

    fn filter(&self) -> Result<Filter, String> {
        let events = patterns("events", self.events.as_deref())?;
        let namespaces = patterns("namespaces", self.namespaces.as_deref())?;
        if events.iter().chain(&namespaces).map(String::len).sum::<usize>() > PATTERNS_BYTES_MAX {
            return Err(format!(
                "the patterns exceed {PATTERNS_BYTES_MAX} bytes: combine them with `*`"
            ));
        }
        let is_known =
            |pattern: &str| EVENT_TYPES.iter().any(|it| base::matches_pattern(pattern, it));
        if let Some(unknown) = events.iter().find(|pattern| !is_known(pattern)) {
            return Err(format!("events: `{unknown}` matches none of {}", EVENT_TYPES.join(", ")));
        }
        Ok(Filter { events, namespaces })
    }
}

fn patterns(key: &str, given: Option<&[String]>) -> Result<Vec<String>, String> {
    if given.is_some_and(|list| list.is_empty() || list.iter().any(String::is_empty)) {
        return Err(format!("{key}: an empty value selects nothing; omit the key to select all"));
    }
    Ok(given.unwrap_or_default().to_vec())
}

fn read(path: &Path) -> Result<String, String> {
    let text =
        files::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(text.trim().to_owned())
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::{Flags, Settings};
    use std::fs;

    /// Resolves a valid webhook with a further line.
    pub(crate) fn chat(line: &str) -> Result<Vec<WebhookSettings>, SettingsError> {
        let directory = tempfile::tempdir().expect("a directory");
        let [file, secret] = ["trine.toml", "secret"].map(|name| directory.path().join(name));
        fs::write(&secret, format!("whsec_{}\n", "A".repeat(32))).expect("written");
        let text = format!(
            "[webhooks.chat]\nurl = 'http://chat/T0KEN'\nsecret_file = '{}'\n{line}",
            secret.display()
        );
        fs::write(&file, text).expect("written");
        Settings::resolve(Flags::default(), Some(&file)).map(|settings| settings.webhooks)
    }

    #[test]
    fn invalid_webhook_is_explained_without_its_url() {
        assert!(!format!("{:?}", chat("events = ['config.*']").expect("valid")).contains("T0KEN"));
        for (line, expected) in [
            ("event = []", "unknown field `event`"),
            ("events = ['config.published']", "matches none of"),
            ("namespaces = []", "selects nothing"),
            ("url_file = 'f'", "either"),
            ("ca = 'f'", "needs TLS"),
            (r#"template = '"{{content}}"'"#, "`{{content}}` is unknown"),
            (r#"template = '{"a": {{actor}}}'"#, "inside a JSON string"),
            (r#"template = '"\{{actor}}"'"#, "inside a JSON string"),
            (r#"template = '"{{actor"'"#, "lacks its `}}`"),
        ] {
            let error = chat(line).expect_err(line).to_string();
            assert!(error.contains(expected) && !error.contains("T0KEN"), "{error}");
        }
    }
}
