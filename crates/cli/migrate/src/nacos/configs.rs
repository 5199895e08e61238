//! Reads configs with their details and gray versions.

use super::{
    Error, Progress, Source,
    encryption::check_stored,
    json::{BetaJson, ConfigJson, GrayRuleJson},
};
use crate::{Config, Gap, GrayVersion, in_parallel};
use access::PUBLIC_NAMESPACE;
use config::{ConfigKey, Details, GrayName, GrayRule, md5_hex};
use std::{collections::BTreeMap, sync::Arc};

impl Source {
    /// Reads the configs of all namespaces. Adds a gap for each config that is listed, but cannot
    /// be copied.
    pub(super) async fn configs(
        self: &Arc<Self>,
        created: &[Arc<str>],
        gaps: &mut Vec<Gap>,
        progress: Progress<'_>,
    ) -> Result<BTreeMap<ConfigKey, Config>, Error> {
        let listed = self.all_configs(created, gaps, &mut *progress).await?;
        let total = listed.len();
        let read = |(namespace, listed): (Arc<str>, ConfigJson)| {
            let source = Arc::clone(self);
            async move {
                let key = key(&namespace, &listed);
                source.config(&key, listed).await.map(|config| (key, config))
            }
        };
        let read = in_parallel(listed, read, |done| progress("configs", done, total)).await?;
        let mut configs = BTreeMap::new();
        for (key, config) in read {
            match config {
                Ok(config) => drop(configs.insert(key, config)),
                Err(gap) => gaps.push(gap),
            }
        }
        Ok(configs)
    }

    /// Lists the configs of these namespaces, without their details.
    pub(super) async fn listed_configs(
        &self,
        namespaces: &[Arc<str>],
        progress: Progress<'_>,
    ) -> Result<Vec<(Arc<str>, ConfigJson)>, Error> {
        let mut listed = Vec::new();
        for namespace in namespaces {
            let query = [(self.api.namespace, self.config_namespace(namespace))];
            let progress = |done, total| progress("list of configs", done, total);
            let found = self.pages::<ConfigJson>(&self.api.configs, &query, progress).await?;
            listed.extend(found.into_iter().map(|config| (Arc::clone(namespace), config)));
        }
        Ok(listed)
    }

    /// Id of a namespace in config calls.
    pub(super) fn config_namespace<'a>(&self, namespace: &'a str) -> &'a str {
        if namespace == PUBLIC_NAMESPACE { self.api.public } else { namespace }
    }

    /// Reads a config that was listed. Returns a gap if the server does not have it any more, or
    /// has decrypted it.
    pub(super) async fn config(
        &self,
        key: &ConfigKey,
        listed: ConfigJson,
    ) -> Result<Result<Config, Gap>, Error> {
        let query = [
            ("dataId", &*key.data_id),
            (self.api.group, &*key.group),
            (self.api.namespace, self.config_namespace(&key.namespace)),
        ];
        let response = self.response(&self.api.config, &query).await?;
        // Some Nacos-compatible servers answer with the plain content instead of JSON. For them,
        // the entry in the config list already has all the details that they store.
        let is_bare =
            listed.content.as_ref().is_some_and(|content| content.as_bytes() == response.body);
        if response.status == 404 || (response.body.is_empty() && !is_bare) {
            return Ok(Err(Gap::of_removed(format!("config {key}"))));
        }
        response.require_success()?;
        let full = match response.data::<ConfigJson>() {
            Ok(full) if (&full.data_id, &full.group) == (&key.data_id, &key.group) => full,
            _ if is_bare => listed,
            Ok(_) => return Err(response.unexpected("the answer is another config")),
            Err(error) => return Err(error),
        };
        let content =
            full.content.clone().ok_or_else(|| response.unexpected("it has no content"))?;
        let stored = (full.md5.as_deref(), full.encrypted_data_key.as_deref());
        let checked = check_stored(|| format!("config {key}"), &key.data_id, &content, stored);
        let beta = match checked.and(self.beta(key, &query, &content).await?) {
            Ok(beta) => beta,
            Err(gap) => return Ok(Err(gap)),
        };
        let grays = beta.into_iter().map(|gray| (GrayName::Beta, gray)).collect();
        let (md5, details) = (md5_hex(&content).into(), details(&key.data_id, &full));
        Ok(Ok(Config { content, md5, details, grays }))
    }

    /// Reads the beta version of a config, if there is one. `formal` is the content of the formal
    /// version.
    async fn beta(
        &self,
        key: &ConfigKey,
        query: &[(&str, &str)],
        formal: &str,
    ) -> Result<Result<Option<GrayVersion>, Gap>, Error> {
        let response = self.response(&self.api.beta, query).await?;
        // Servers without gray versions answer 404, or with the formal version.
        if response.status == 404 || response.body == formal.as_bytes() {
            return Ok(Ok(None));
        }
        response.require_success()?;
        let Some(answer) = response.data::<Option<BetaJson>>()? else { return Ok(Ok(None)) };
        let rule = match (answer.beta_ips, answer.gray_rule) {
            (Some(ips), _) => Some(GrayRule::Beta(ips.into())),
            (None, Some(rule)) => gray_rule("beta", &rule),
            (None, None) => return Ok(Ok(None)),
        };
        match rule.zip(answer.content) {
            Some((rule, content)) => {
                let stored = (answer.md5.as_deref(), answer.encrypted_data_key.as_deref());
                let data = || format!("config {key} with its beta version");
                let checked = check_stored(data, &key.data_id, &content, stored);
                let encrypted_data_key = answer.encrypted_data_key.unwrap_or_default();
                Ok(checked.map(|()| Some(GrayVersion { rule, content, encrypted_data_key })))
            }
            None => Err(response.unexpected("a gray version has no known rule, or no content")),
        }
    }
}

pub(super) fn key(namespace: &Arc<str>, listed: &ConfigJson) -> ConfigKey {
    let ConfigJson { group, data_id, .. } = listed.clone();
    ConfigKey { namespace: Arc::clone(namespace), group, data_id }
}

/// Converts the content type of a Nacos config to Trine's. If Nacos has no type, the file extension
/// of the data id decides.
pub(crate) fn content_type(data_id: &str, given: Option<&str>) -> &'static str {
    match given {
        Some(given) => config::type_by_spelling(given),
        None => config::type_by_ending(data_id),
    }
    .unwrap_or("text")
}

/// Parses the rule of a gray version from the version's name and the rule's JSON. `None` unless it
/// is a beta or tag rule.
pub(crate) fn gray_rule(name: &str, rule: &str) -> Option<GrayRule> {
    let GrayRuleJson { expr } = serde_json::from_str(rule).ok()?;
    match name.strip_prefix("tag_") {
        Some(_) => Some(GrayRule::Tag(expr)),
        None => (name == "beta").then(|| GrayRule::Beta(expr.into())),
    }
}

fn details(data_id: &str, answer: &ConfigJson) -> Details {
    let text = |value: &Option<Arc<str>>| value.clone().unwrap_or_default();
    Details {
        content_type: content_type(data_id, answer.content_type.as_deref()).into(),
        encrypted_data_key: text(&answer.encrypted_data_key),
        app_name: text(&answer.app_name),
        description: text(&answer.desc),
        tags: text(&answer.config_tags),
        usage: text(&answer.usage),
        effect: text(&answer.effect),
        schema: text(&answer.schema),
        ..Details::default()
    }
}
