//! POST /v1/configs: changes several configs atomically. Omitted details, such as type and
//! description, stay unchanged.

use super::{put, validation::Validation};
use crate::{
    names,
    op::config_resource,
    operation::{HttpRequest, Plan},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::PlannedChange;
use config::{ConfigKey, DetailsPatch, OwnKeysPatch, Patch};
use edge::{Object, Right};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (changes, resources) = parse_changes(request)?;
    if let [only] = &changes[..] {
        request.if_match(Object::Config(only.key.clone()))?;
    }
    let validation = Validation::parse(&mut request.params)?;
    let note = request.params.note();
    let right = Right::ToAll(Action::Write, resources);
    Ok(Plan::new(right, move |cx| {
        put::publish(cx, changes.iter().map(ParsedChange::patch).collect(), validation, note)
    }))
}

/// Returns the changes in the body, and the resource of each change.
pub(crate) fn parse_changes(
    request: &HttpRequest,
) -> Result<(Vec<ParsedChange>, Vec<Resource>), Problem> {
    let planned: Vec<PlannedChange> = request.json()?;
    let changes: Vec<ParsedChange> =
        planned.into_iter().map(parse_change).collect::<Result<_, Problem>>()?;
    let resources = changes.iter().map(|change| config_resource(&change.key)).collect();
    Ok((changes, resources))
}

fn parse_change(planned: PlannedChange) -> Result<ParsedChange, Problem> {
    let PlannedChange { namespace, group, data_id, content, remove, cas_md5, .. } = &planned;
    let or =
        |value: &Option<Arc<str>>, default: &str| value.as_deref().unwrap_or(default).to_owned();
    let key = ConfigKey {
        namespace: names::namespace(&or(namespace, access::PUBLIC_NAMESPACE))?,
        group: names::group(&or(group, names::DEFAULT_GROUP))?,
        data_id: names::data_id(data_id)?,
    };
    if content.is_some() == *remove {
        return Err(Problem::invalid(
            format!("the change of {key} is incomplete"),
            "each change needs either `content` or `remove: true`",
            "correct it and send all of them again",
        ));
    }
    if planned.cas_own_keys.is_some() && (*remove || planned.own_keys.is_none()) {
        return Err(Problem::invalid(
            format!("the change of {key} is incomplete"),
            "`cas_own_keys` needs `content` and `own_keys`",
            "correct it and send all of them again",
        ));
    }
    let (cas_md5, content) = (cas_md5.as_deref().map(str::to_ascii_lowercase), content.clone());
    let update = DetailsPatch {
        content_type: planned.content_type,
        app_name: planned.app,
        description: planned.description,
        tags: planned.tags,
        encrypted_data_key: planned.encrypted_data_key,
        own_keys: planned.own_keys.map(|keys| OwnKeysPatch::new(keys, planned.cas_own_keys)),
        ..DetailsPatch::default()
    };
    put::check_type(&update)?;
    Ok(ParsedChange { key, content, cas_md5: cas_md5.map(Arc::from), update })
}

/// Validated change.
#[derive(Debug)]
pub(crate) struct ParsedChange {
    pub(crate) key: ConfigKey,
    /// New content. `None` removes the config.
    pub(crate) content: Option<Arc<str>>,
    cas_md5: Option<Arc<str>>,
    pub(crate) update: DetailsPatch,
}

impl ParsedChange {
    pub(crate) fn patch(&self) -> Patch {
        let Self { key, content, cas_md5, update } = self;
        let to = content.clone().map(|content| (content.into(), update.clone()));
        Patch { key: key.clone(), cas_md5: cas_md5.clone(), to }
    }
}

pub(crate) fn keys_of(changes: &[ParsedChange]) -> Vec<ConfigKey> {
    changes.iter().map(|change| change.key.clone()).collect()
}
