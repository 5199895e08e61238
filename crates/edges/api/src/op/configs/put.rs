//! PUT /v1/configs/{data_id}: publishes the body as content. Omitted details, such as type and
//! description, stay unchanged.

use super::validation::{Draft, Validation};
use crate::{
    op::{config_right, no_config, quota_exceeded},
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::WriteResult;
use config::{CONTENT_TYPES, ConfigKey, Conflict, DetailsPatch, Patch, RolloutRefusal};
use edge::{
    Object,
    ask::config::{NotPublished, PatchMany, Published, WithNote},
};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let mut text = |name| request.params.take(name).map(Arc::from);
    let (content_type, app_name): (Option<Arc<str>>, _) = (text("type"), text("app"));
    let (description, tags) = (text("description"), text("tags"));
    let encrypted_data_key = text("encrypted_data_key");
    let details = DetailsPatch {
        content_type,
        app_name,
        description,
        tags,
        encrypted_data_key,
        ..DetailsPatch::default()
    };
    check_type(&details)?;
    request.if_none_match(Object::Config(key.clone()))?;
    let cas_md5 = request.if_match_or_md5(Object::Config(key.clone()))?;
    let content = std::str::from_utf8(&request.body).map_err(|error| {
        Problem::invalid(
            "nothing was published",
            format!("the content is not UTF-8: {error}"),
            "convert it, or encode it as text, for example in base64",
        )
    })?;
    let right = config_right(Action::Write, &key);
    let to = Some((Arc::<str>::from(content).into(), details));
    let validation = Validation::parse(&mut request.params)?;
    let note = request.params.note();
    Ok(Plan::new(right, move |cx| publish(cx, vec![Patch { key, cas_md5, to }], validation, note)))
}

/// Rejects unknown content types, because they are probably misspelt.
pub(crate) fn check_type(details: &DetailsPatch) -> Result<(), Problem> {
    match details.content_type.as_deref().filter(|name| !CONTENT_TYPES.contains(name)) {
        None => Ok(()),
        Some(wrong) => Err(Problem::invalid(
            format!("parameter `type` is `{wrong}`"),
            format!("it must be one of {}", CONTENT_TYPES.join(", ")),
            "correct it or leave it out",
        )),
    }
}

pub(crate) fn publish(
    cx: &Context<'_>,
    patches: Vec<Patch>,
    validation: Validation,
    note: Option<Arc<str>>,
) -> Next {
    let keys: Vec<ConfigKey> = patches.iter().map(|patch| patch.key.clone()).collect();
    validation.require(cx, Draft::of_patches(cx.views, &patches), |cx| {
        let write = PatchMany { patches, author: cx.author() };
        Step::ask(WithNote { write, note }, move |_, published| respond(&keys, published))
    })
}

/// Response to a publish of these configs.
pub(crate) fn respond(keys: &[ConfigKey], published: Published) -> Next {
    let revision = published.map_err(|reason| refusal(keys, reason))?.map(|revision| revision.0);
    json(&WriteResult { revision, changed: revision.is_some() })
}

/// Problem for a publish of these configs that was refused for this reason.
pub(crate) fn refusal(keys: &[ConfigKey], reason: NotPublished) -> Problem {
    match reason {
        NotPublished::Conflicts(conflicts) => {
            let reason =
                |conflict: &Conflict| Some(conflict_reason(keys.get(conflict.at)?, conflict));
            cas_conflict(conflicts.iter().filter_map(reason).collect::<Vec<_>>().join("; "))
        }
        NotPublished::KeyMissing(key) => Problem::invalid(
            "nothing was published",
            format!("{key} is encrypted, and the new content has no key"),
            "send its key as `encrypted_data_key` (--encrypted-data-key), or an empty key for a content in plain text",
        ),
        NotPublished::QuotaExceeded { bytes_max } => quota_exceeded(bytes_max),
        NotPublished::TooManyVersions { limit } => Problem::limit(
            "nothing was published",
            format!("the config has {limit} gray versions already"),
            "remove one of them",
        ),
        NotPublished::Missing | NotPublished::RolloutRefused(RolloutRefusal::NoConfig) => {
            no_config(&keys[0])
        }
        NotPublished::RolloutRefused(RolloutRefusal::AlreadyRuns) => Problem::conflict(
            "nothing was published",
            format!("a rollout of {} is running", keys[0]),
            "wait for its end, or roll it back with `trine config rollout stop`",
        ),
        NotPublished::RolloutRefused(RolloutRefusal::TooMany { limit }) => Problem::limit(
            "nothing was published",
            format!("{limit} rollouts are running already"),
            "wait until one of them has ended",
        ),
    }
}

/// Problem of a publish whose required md5 did not match.
pub(crate) fn cas_conflict(why: String) -> Problem {
    Problem::new(
        412,
        "cas-conflict",
        "nothing was published",
        why,
        "read the config again, and publish with its new md5",
    )
}

fn conflict_reason(key: &ConfigKey, conflict: &Conflict) -> String {
    match &*conflict.current_md5 {
        "" => format!("{key} does not exist"),
        md5 => format!("{key} has changed: its md5 is {md5}"),
    }
}
