//! `trine config rollback`: publishes an earlier version again, as a new revision.

use super::{ConfigArgs, options::PublishOptions, read_revision};
use crate::{
    client::{Call, Client},
    command::{review::ReviewOptions, shared::condition},
    output,
    problem::{Exit, Failure},
};
use api_types::{
    ChangeSetDetails, Config, ConfigChange, ConfigHistory, ConfigSummary, PlannedChange,
    WriteResult,
};
use http::Method;
use serde_json::json;
use std::{collections::BTreeSet, sync::Arc};

const NOT_PUBLISHED: &str = "nothing was published";
const SEE_HISTORY: &str = "run `trine config history DATA_ID` to list its revisions";

pub(super) async fn run(
    client: &Client,
    config: &ConfigArgs,
    to: Option<u64>,
    options: &PublishOptions,
    review: &ReviewOptions,
) -> Result<(), Failure> {
    let current: Option<Config> = client.find(fresh_read(config, &[])).await?;
    let summary = current.as_ref().map(|current| &current.summary);
    if to.is_none()
        && let Some(current) = summary
    {
        require_no_newer_gray(client, config, current).await?;
    }
    let revision = match to {
        Some(revision) => revision,
        None => previous_change(client, config, summary).await?.revision,
    };
    let mut earlier = read_revision(client, fresh_read(config, &["history"]), revision).await?;
    if let Some(gray) = &earlier.gray {
        let why = format!(
            "revision {revision} belongs to the gray version {gray}, which only some clients received"
        );
        return Err(Failure::usage(NOT_PUBLISHED, why, SEE_HISTORY));
    }
    if current.is_none() {
        // The keys that were marked at the deletion stay marked, as in a config that still exists.
        earlier.own_keys.extend(previous_change(client, config, None).await?.own_keys);
    }
    let change = restoration(config, &earlier, current.as_ref());
    let details = changed_details(&change);
    if is_current(&earlier, summary) && details.is_empty() {
        let text = format!("the config already has the content of revision {revision}");
        output::result(&json!({ "changed": false, "restored": revision }), &text);
        return Ok(());
    }
    let reverts = current.is_none() && is_revertible_deletion(client, &earlier).await?;
    let call = if reverts {
        let path = ["v1", "config-changes", &revision.to_string(), "revert"];
        options.note.add_to(Call::new(Method::POST, &path))
    } else {
        let publish = options.add_to(Call::new(Method::POST, &["v1", "configs"])).json(&[change]);
        match summary {
            Some(current) => condition::if_match(publish, current.revision),
            None => publish,
        }
    };
    let Some(written) = review.send::<WriteResult>(client, call).await? else { return Ok(()) };
    let result =
        json!({ "changed": written.changed, "revision": written.revision, "restored": revision });
    let mut text = format!("published the content of revision {revision} again");
    if !details.is_empty() {
        text += &format!(", with its {}", details.join(", "));
    }
    output::result(&result, &text);
    if earlier.description.is_none() && !reverts {
        output::message(
            "note: description, tags and application were not restored, because the node runs 0.4.0",
        );
    }
    Ok(())
}

/// The change from `current` to `earlier`. It names only the details that differ.
fn restoration(
    config: &ConfigArgs,
    earlier: &ConfigChange,
    current: Option<&Config>,
) -> PlannedChange {
    let detail = |earlier: Option<&Arc<str>>, of: fn(&ConfigSummary) -> &str| {
        let present = current.map_or("", |current| of(&current.summary));
        earlier.filter(|earlier| ***earlier != *present).cloned()
    };
    // Newer marks stay: without its mark, a key gets the value of the next promotion's source.
    let marked = current.map_or(&[][..], |current| &current.own_keys);
    let own_keys: BTreeSet<_> = marked.iter().chain(&earlier.own_keys).cloned().collect();
    let adds_marks = own_keys.len() > marked.len();
    PlannedChange {
        namespace: Some(config.scope.namespace.namespace.as_str().into()),
        group: Some(config.scope.group.as_str().into()),
        data_id: config.name.as_str().into(),
        content: earlier.content.clone(),
        remove: false,
        content_type: detail(Some(&earlier.content_type), |it| &it.content_type),
        cas_md5: Some(current.map(|current| current.summary.md5.clone()).unwrap_or_default()),
        description: detail(earlier.description.as_ref(), |it| &it.description),
        tags: detail(earlier.tags.as_ref(), |it| &it.tags),
        app: detail(earlier.app.as_ref(), |it| &it.app),
        own_keys: adds_marks.then(|| own_keys.into_iter().collect()),
        cas_own_keys: (adds_marks && current.is_some()).then(|| marked.to_vec()),
        encrypted_data_key: Some(earlier.encrypted_data_key.clone()),
    }
}

fn changed_details(change: &PlannedChange) -> Vec<&'static str> {
    let details = [
        ("type", change.content_type.is_some()),
        ("description", change.description.is_some()),
        ("tags", change.tags.is_some()),
        ("application", change.app.is_some()),
        ("own keys", change.own_keys.is_some()),
    ];
    details.into_iter().filter_map(|(name, is_changed)| is_changed.then_some(name)).collect()
}

/// Whether a change has deleted this config alone, and the server can revert that. A revert also
/// restores the attributes that only Nacos's API has, such as `schema`.
async fn is_revertible_deletion(client: &Client, change: &ConfigChange) -> Result<bool, Failure> {
    if change.operation != "delete" {
        return Ok(false);
    }
    let call = Call::get(&["v1", "config-changes", &change.revision.to_string()]);
    let changes: Option<ChangeSetDetails> = client.find(call).await?;
    Ok(changes.is_some_and(|it| it.revert_refusal.is_none() && it.summary.configs.len() == 1))
}

fn fresh_read(config: &ConfigArgs, subpath: &[&str]) -> Call {
    config.call(Method::GET, subpath).with("consistency", Some("linearizable"))
}

fn is_current(change: &ConfigChange, current: Option<&ConfigSummary>) -> bool {
    current.is_some_and(|current| {
        current.md5 == change.md5 && current.encrypted_data_key == change.encrypted_data_key
    })
}

/// After a gray version or a rollout, the operator probably means to undo that. A rollback would
/// instead take the last good content away from all clients.
async fn require_no_newer_gray(
    client: &Client,
    config: &ConfigArgs,
    current: &ConfigSummary,
) -> Result<(), Failure> {
    let page: ConfigHistory = client.call(fresh_read(config, &["history"])).await?;
    let mut newer = page.changes.iter().filter(|change| change.revision > current.revision);
    let Some(gray) = newer.find_map(|change| change.gray.as_ref()) else { return Ok(()) };
    let why = format!("the gray version {gray} changed after the last publish to all clients");
    let next = "withdraw it with `trine config rollout stop` or `trine config gray delete`; \
                to give all clients an older content, name its revision with --to";
    Err(Failure::new(Exit::Conflict, "conflict", NOT_PUBLISHED, why, next))
}

/// Finds the newest revision with another content that all clients received. A deletion records the
/// deleted content.
async fn previous_change(
    client: &Client,
    config: &ConfigArgs,
    current: Option<&ConfigSummary>,
) -> Result<ConfigChange, Failure> {
    let mut before = current.map(|current| current.revision);
    loop {
        let call = fresh_read(config, &["history"]).with("before", before);
        let page: ConfigHistory = client.call(call).await?;
        let mut formal = page.changes.into_iter().filter(|change| change.gray.is_none());
        if let Some(change) = formal.find(|change| !is_current(change, current)) {
            return Ok(change);
        }
        if page.before.is_none() {
            let why = format!("the history of {} has no earlier content", config.name);
            return Err(Failure::new(Exit::NotFound, "not-found", NOT_PUBLISHED, why, SEE_HISTORY));
        }
        before = page.before;
    }
}
