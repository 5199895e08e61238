//! Copies the history of each config that this cluster does not have yet.
//!
//! The history is copied before the config itself. If the source fails in between, the config is
//! still missing here, so the next run copies its history too.

use super::{
    copy::{Refused, Uncopied, refusal},
    report::Progress,
    source::{ReadSource, source_failure},
};
use crate::{
    client::{Call, Client},
    problem::Failure,
};
use api_types::{PastChange, PastOperation, WriteResult, rfc3339};
use config::{Operation, PastVersion};
use http::Method;
use migrate::{Difference, Gap, Item, State, in_parallel};
use std::sync::Arc;

/// Number of configs whose past versions are held in memory together.
const CONFIGS_AT_ONCE: usize = 100;
/// Maximum size of the contents in one request. A single larger version is sent alone.
const REQUEST_BYTES_MAX: usize = 1 << 20;

/// Copies the past versions of each planned config that does not exist in this cluster. Returns the
/// versions that this cluster refused, and the histories that the source did not provide.
pub(super) async fn copy(
    client: &Arc<Client>,
    source: &ReadSource,
    planned: &[Difference],
    progress: &mut Progress,
) -> Result<Uncopied, Failure> {
    let missing = planned.iter().filter(|difference| difference.state == State::Missing);
    let keys: Vec<_> = missing
        .filter_map(|difference| match &difference.item {
            Item::Config(key) => Some(key),
            _ => None,
        })
        .collect();
    let (inventory, mut uncopied, mut done) = (&source.inventory, Uncopied::default(), 0);
    for keys in keys.chunks(CONFIGS_AT_ONCE) {
        let read = keys.iter().map(|key| ((*key).clone(), inventory.configs[*key].clone()));
        let histories = match &source.server {
            None => keys.iter().filter_map(|key| inventory.history.get(*key).cloned()).collect(),
            Some(server) => {
                let read = in_parallel(
                    read,
                    |(key, config)| {
                        let server = Arc::clone(server);
                        async move { server.history(&key, &config).await }
                    },
                    |_| {},
                );
                let read = read.await.map_err(source_failure)?.into_iter();
                read.filter_map(|found| found.map_err(|gap| uncopied.gaps.push(gap)).ok()).collect()
            }
        };
        uncopied.refused.extend(record(client, histories).await?);
        done += keys.len();
        progress.show("copy", "the history of configs", done, planned.len());
    }
    if done > 0 && done == uncopied.gaps.len() && uncopied.gaps.iter().all(|gap| gap.is_normal) {
        // No config has a history, so the source offers none. One gap stands for all configs.
        let data = "the history of configs".to_owned();
        uncopied.gaps = vec![Gap { data, ..uncopied.gaps.swap_remove(0) }];
        return Ok(uncopied);
    }
    // The source does offer histories, so each missing history is unexpected and fails the
    // migration.
    uncopied.gaps.iter_mut().for_each(|gap| gap.is_normal = false);
    Ok(uncopied)
}

/// Writes the histories to this cluster in rounds: first the oldest version of every config, then
/// the second oldest, and so on. So a request contains at most one version of each config.
async fn record(
    client: &Arc<Client>,
    histories: Vec<Vec<PastVersion>>,
) -> Result<Vec<Refused>, Failure> {
    let mut refused = Vec::new();
    let rounds = histories.iter().map(Vec::len).max().unwrap_or(0);
    for round in 0..rounds {
        let (mut batches, mut bytes) = (vec![Vec::new()], 0);
        for version in histories.iter().filter_map(|versions| versions.get(round)) {
            bytes += version.content.len();
            if bytes > REQUEST_BYTES_MAX {
                batches.push(Vec::new());
                bytes = version.content.len();
            }
            batches.last_mut().expect("never empty").push(change(version));
        }
        for batch in batches.into_iter().filter(|batch| !batch.is_empty()) {
            let call = Call::new(Method::POST, &["v1", "config-history"]).json(&batch);
            let written = client.call::<WriteResult>(call).await.map(|_| ());
            let name = format!("{} past versions, of {} and others", batch.len(), batch[0].data_id);
            refused.extend(refusal(name, written)?);
        }
    }
    Ok(refused)
}

fn change(version: &PastVersion) -> PastChange {
    let PastVersion { key, operation, content, details, author, at_ms } = version;
    PastChange {
        namespace: Some(Arc::clone(&key.namespace)),
        group: Some(Arc::clone(&key.group)),
        data_id: Arc::clone(&key.data_id),
        operation: match operation {
            Operation::Insert => PastOperation::Insert,
            Operation::Update | Operation::PublishRollout => PastOperation::Update,
            Operation::Delete => PastOperation::Delete,
        },
        content: Arc::clone(content.text()),
        encrypted_data_key: Arc::clone(&details.encrypted_data_key),
        content_type: Some(Arc::clone(&details.content_type)),
        modified_at: rfc3339(*at_ms),
        modified_by: Arc::clone(&author.user),
        address: Arc::clone(&author.address),
    }
}
