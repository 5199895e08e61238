//! Stores one version of an agent's card: gRPC `ReleaseAgentCardRequest`.
//!
//! Every replica releases its card at every start, often with its own address in it. So a release
//! of an existing version succeeds and changes nothing, whatever its content.

use super::{
    agent::{Agent, Index},
    card::{Card, SERVICE, URL},
};
use crate::{
    ai_ops::{
        commit::{Plan, commit},
        store,
    },
    config_ops::fields::resource,
    operation::{Context, Guard, Operation},
    wire::{error::ApiError, request_json::RequestJson, response::Empty},
};
use access::Action;
use base::Consistency;
use config::{Change, ConfigKey, Entry};
use serde::Deserialize;
use serde_json::Value;

/// Maximum size of a card. Each subscriber has it parsed and sent every ten seconds.
const CARD_BYTES_MAX: usize = 256 << 10;
const TAG: &str = "nacos.internal.config=agent";

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Body {
    namespace_id: Option<String>,
    agent_name: Option<String>,
    agent_card: Value,
    registration_type: Option<String>,
    set_as_latest: Option<bool>,
}

#[derive(Debug)]
struct ReleaseCard {
    agent: Agent,
    version: String,
    /// The card as it is stored.
    content: String,
    as_latest: bool,
}

fn invalid(problem: impl std::fmt::Display) -> ApiError {
    ApiError::plain(format!("the agent card is invalid: {problem}"))
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    let body: Body = json.read()?;
    let agent = Agent::new(body.namespace_id.as_deref(), body.agent_name)?;
    let mut card = Card::new(body.agent_card).map_err(invalid)?;
    card.check_required().map_err(invalid)?;
    if card.text("name") != agent.name() {
        return Err(invalid("its `name` must equal `agentName`"));
    }
    let version = card.text("version").to_owned();
    store::check_version(&version)?;
    card.set("registrationType", registration_type(body.registration_type.as_deref())?);
    let content = store::to_text(&card);
    if content.len() > CARD_BYTES_MAX {
        return Err(invalid(format!("it has more than {CARD_BYTES_MAX} bytes: shorten it")));
    }
    // The added fields could take the card over a limit of the parser, so that nobody can read it.
    edge::check_json(content.as_bytes()).map_err(invalid)?;
    let as_latest = body.set_as_latest.unwrap_or(false);
    Ok(ReleaseCard { agent, version, content, as_latest }.into_operation())
}

fn registration_type(requested: Option<&str>) -> Result<&'static str, ApiError> {
    let requested = requested.filter(|it| !it.is_empty()).unwrap_or(SERVICE);
    [SERVICE, URL].into_iter().find(|it| it.eq_ignore_ascii_case(requested)).ok_or_else(|| {
        ApiError::plain(format!("the registration type is unknown: use {SERVICE} or {URL}"))
    })
}

/// Returns a change that conflicts unless the config is still as it was `read`.
fn replace(key: ConfigKey, read: Option<&Entry>, content: String) -> Change {
    let md5 = read.map_or("".into(), |entry| entry.md5.clone());
    Change { cas_md5: Some(md5), ..store::put(key, content, "json", TAG) }
}

impl ReleaseCard {
    fn into_operation(self) -> Operation {
        let keys = [self.agent.index_key(), self.agent.card_key(&self.version)];
        let resources = keys.iter().map(resource).collect();
        let guard = Guard::all(Action::Write, resources, Consistency::Linearizable);
        Operation::new(guard, move |context| {
            commit(context, move |context| {
                Ok(Plan::new(self.changes(context)?, context.transport.ok(Empty {})))
            })
        })
    }

    fn changes(&self, context: &Context<'_>) -> Result<Vec<Change>, ApiError> {
        let Self { agent, version, .. } = self;
        let stored_index = store::find(context, &agent.index_key())?;
        let mut index: Index =
            stored_index.as_deref().map(store::parse).transpose()?.unwrap_or_default();
        let stored_card = store::find(context, &agent.card_key(version))?;
        if let Some(entry) = &stored_card {
            agent.card(entry, version)?;
            if index.lists(version) {
                return Ok(Vec::new());
            }
        }
        // Forgets the versions whose cards were deleted.
        let is_stored = |version: &str| context.views.config(&agent.card_key(version)).is_some();
        if index.retain(|other| other != version && is_stored(other)) >= store::VERSIONS_MAX {
            return Err(ApiError::plain(format!(
                "the agent already has {} versions: delete the config of an old one, like {}",
                store::VERSIONS_MAX,
                agent.card_key("VERSION")
            )));
        }
        index.add(agent, version, self.as_latest);
        Ok(vec![
            replace(agent.card_key(version), stored_card.as_deref(), self.content.clone()),
            replace(agent.index_key(), stored_index.as_deref(), store::to_text(&index)),
        ])
    }
}
