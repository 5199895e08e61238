//! `trine config rollback`: publishes an earlier content again, as a new revision.

use super::{
    config::{ConfigArgs, read_revision},
    config_options::PublishOptions,
    review::ReviewOptions,
};
use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
};
use api_types::{ConfigChange, ConfigHistory, ConfigSummary, PlannedChange, WriteResult};
use http::Method;
use serde_json::json;

const NOT_PUBLISHED: &str = "nothing was published";
const SEE_HISTORY: &str = "run `trine config history DATA_ID` to list its revisions";

pub(super) async fn run(
    client: &Client,
    config: &ConfigArgs,
    to: Option<u64>,
    options: &PublishOptions,
    review: &ReviewOptions,
) -> Result<(), Failure> {
    let current: Option<ConfigSummary> = client.find(fresh_read(config, &[])).await?;
    if to.is_none()
        && let Some(current) = &current
    {
        require_no_newer_gray(client, config, current).await?;
    }
    let revision = match to {
        Some(revision) => revision,
        None => previous_revision(client, config, current.as_ref()).await?,
    };
    let earlier = read_revision(client, fresh_read(config, &["history"]), revision).await?;
    if let Some(gray) = &earlier.gray {
        let why = format!(
            "revision {revision} belongs to the gray version {gray}, which only some clients received"
        );
        return Err(Failure::usage(NOT_PUBLISHED, why, SEE_HISTORY));
    }
    if is_current(&earlier, current.as_ref()) {
        let text = format!("the config already has the content of revision {revision}");
        output::result(&json!({ "changed": false, "restored": revision }), &text);
        return Ok(());
    }
    // Without its marks, a restored config would get the values of the next promotion's source.
    let own_keys = Some(earlier.own_keys).filter(|keys| current.is_none() && !keys.is_empty());
    let change = PlannedChange {
        namespace: Some(config.scope.namespace.namespace.as_str().into()),
        group: Some(config.scope.group.as_str().into()),
        data_id: config.name.as_str().into(),
        content: earlier.content,
        remove: false,
        content_type: config::type_by_ending(&config.name)
            .filter(|_| current.is_none())
            .map(Into::into),
        // A publish since the first read must not be undone unseen.
        cas_md5: Some(current.map(|current| current.md5).unwrap_or_default()),
        description: None,
        tags: None,
        app: None,
        own_keys,
        cas_own_keys: None,
        encrypted_data_key: Some(earlier.encrypted_data_key),
    };
    let call = options.add_to(Call::new(Method::POST, &["v1", "configs"])).json(&[change]);
    let Some(written) = review.send::<WriteResult>(client, call).await? else { return Ok(()) };
    let result =
        json!({ "changed": written.changed, "revision": written.revision, "restored": revision });
    output::result(&result, &format!("published the content of revision {revision} again"));
    Ok(())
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
async fn previous_revision(
    client: &Client,
    config: &ConfigArgs,
    current: Option<&ConfigSummary>,
) -> Result<u64, Failure> {
    let mut before = current.map(|current| current.revision);
    loop {
        let call = fresh_read(config, &["history"]).with("before", before);
        let page: ConfigHistory = client.call(call).await?;
        let mut formal = page.changes.iter().filter(|change| change.gray.is_none());
        if let Some(change) = formal.find(|change| !is_current(change, current)) {
            return Ok(change.revision);
        }
        if page.before.is_none() {
            let why = format!("the history of {} has no earlier content", config.name);
            return Err(Failure::new(Exit::NotFound, "not-found", NOT_PUBLISHED, why, SEE_HISTORY));
        }
        before = page.before;
    }
}
