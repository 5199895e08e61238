//! Reads the history of a config.

use super::{
    Error, Source,
    encryption::check_stored,
    gap_or_error,
    json::{HistoryJson, PastTime},
};
use crate::{
    Config, Gap,
    history::{HistoryRow, operation, past_versions},
};
use config::{Author, ConfigKey, PastVersion};
use std::sync::Arc;

impl Source {
    /// Reads the past versions of a config, oldest first. Returns a gap if the server does not have
    /// them.
    ///
    /// # Errors
    /// Fails if the server cannot be reached, or its answer cannot be parsed.
    pub async fn history(
        &self,
        key: &ConfigKey,
        config: &Config,
    ) -> Result<Result<Vec<PastVersion>, Gap>, Error> {
        let id = [
            ("dataId", &*key.data_id),
            (self.api.group, &*key.group),
            (self.api.namespace, self.config_namespace(&key.namespace)),
        ];
        let listed = match self.pages::<HistoryJson>(&self.api.history, &id, |_, _| {}).await {
            Ok(listed) => listed,
            Err(error) => {
                return gap_or_error(format!("the history of config {key}"), error).map(Err);
            }
        };
        let mut rows = Vec::new();
        let formal = listed.into_iter().filter(|row| row.kind.as_deref() != Some("gray"));
        for HistoryJson { id: number, operation: text, time, old_time, user, ip, .. } in formal {
            let query = [id[0], id[1], id[2], ("nid", &*number)];
            let response = self.response(&self.api.past_version, &query).await?;
            // Skips a version that no longer exists, because the server can delete old versions at
            // any time.
            if response.status == 404 || response.body.is_empty() {
                continue;
            }
            response.require_success()?;
            let Some(version) = response.data::<Option<HistoryJson>>()? else { continue };
            let content = version
                .content
                .ok_or_else(|| response.unexpected("a past version has no content"))?;
            let Some((operation, at_ms)) =
                operation(&text).zip(time.or(old_time).as_ref().and_then(PastTime::unix_ms))
            else {
                return Err(
                    response.unexpected("the time or the operation of a version is unknown")
                );
            };
            let author = Author { user: user.unwrap_or_default(), address: ip.unwrap_or_default() };
            let stored = (version.md5.as_deref(), version.encrypted_data_key.as_deref());
            let data = || format!("the history of config {key}");
            if let Err(gap) = check_stored(data, &key.data_id, &content, stored) {
                return Ok(Err(gap));
            }
            let encrypted_data_key = version.encrypted_data_key.unwrap_or_default();
            rows.push(HistoryRow { operation, content, encrypted_data_key, author, at_ms });
        }
        // The list begins with the newest version.
        rows.reverse();
        Ok(Ok(past_versions(key, &config.details, &rows, &Arc::clone(&config.content))))
    }
}
