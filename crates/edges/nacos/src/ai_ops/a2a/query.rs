//! Reads one version of an agent's card, with the addresses of its endpoints: gRPC
//! `QueryAgentCardRequest`. SDKs subscribe by repeating this request.

use super::{
    agent::{Agent, Index},
    card::{Card, SERVICE},
    endpoint::interface,
};
use crate::{
    ai_ops::store,
    naming_ops::fields::resource,
    operation::{Context, Next, Operation, respond},
    wire::{error::ApiError, request_json::RequestJson},
};
use access::Action;
use md5::{Digest, Md5};
use naming::{ClusterNames, ServiceKey};
use serde::Deserialize;
use serde_json::{Value, json};

/// Maximum total size of the interfaces of a version. A response lists them twice, and must fit
/// into the 10 MiB that SDKs accept. It leaves out further ones, because a caller needs only one.
const INTERFACES_BYTES_MAX: usize = 4 << 20;

#[derive(Debug)]
struct QueryCard {
    agent: Agent,
    /// `None` means the latest version.
    version: Option<String>,
    /// Overrides the type of the card. Any text is accepted, because version 3.2.0 of the Python
    /// SDK sends the version here.
    registration_type: Option<String>,
}

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Body {
        namespace_id: Option<String>,
        agent_name: Option<String>,
        version: Option<String>,
        registration_type: Option<String>,
    }
    let body: Body = json.read()?;
    let query = QueryCard {
        agent: Agent::new(body.namespace_id.as_deref(), body.agent_name)?,
        version: body.version.filter(|it| !it.is_empty() && it != store::LATEST),
        registration_type: body.registration_type.filter(|it| !it.is_empty()),
    };
    let guard = store::guard(Action::Read, &query.agent.index_key());
    Ok(Operation::new(guard, move |context| query.run(context)))
}

impl QueryCard {
    fn run(&self, context: &Context<'_>) -> Next {
        let agent = &self.agent;
        let entry = store::find(context, &agent.index_key())?;
        let index: Index = store::parse(&*entry.ok_or_else(|| agent.not_found("card"))?)?;
        let version = self.version.as_deref().or(index.latest());
        let version = version.ok_or_else(|| agent.not_found("latest version"))?;
        let missing = || agent.not_found(&format!("version `{version}`"));
        if !index.lists(version) {
            return Err(missing());
        }
        let entry = store::read(context, &agent.card_key(version))?.ok_or_else(missing)?;
        let mut card = agent.card(&entry, version)?;
        // The Java SDK takes a card without this field for the latest.
        card.set("latestVersion", index.latest() == Some(version));
        let kind = self.registration_type.as_deref().unwrap_or(card.text("registrationType"));
        if kind.eq_ignore_ascii_case(SERVICE) {
            let interfaces = interfaces(context, &agent.service(version), &card)?;
            if let Some(main) = main_interface(context, &interfaces, &card) {
                card.set_interfaces(&interfaces, main);
            }
        }
        respond(context.transport.ok(json!({"agentCardDetailInfo": card})))
    }
}

/// Returns the interfaces of the endpoints that take traffic, in the same order on every node.
fn interfaces(
    context: &Context<'_>,
    service: &ServiceKey,
    card: &Card,
) -> Result<Vec<Value>, ApiError> {
    context.authorize(Action::Read, &resource(service))?;
    if context.views.withholds_list(service, &ClusterNames::default()) {
        return Err(ApiError::awaiting_providers());
    }
    let view = context.views.service(service);
    let instances = view.iter().flat_map(|view| view.instances.iter());
    let mut interfaces = Vec::new();
    let mut bytes = 0;
    for found in instances.filter(|it| it.takes_traffic()).filter_map(|it| interface(it, card)) {
        bytes += store::to_text(&found).len();
        if bytes > INTERFACES_BYTES_MAX {
            break;
        }
        interfaces.push(found);
    }
    Ok(interfaces)
}

/// Picks an interface, with the card's preferred transport if possible. Rendezvous hashing spreads
/// callers over the endpoints, and changes a caller's pick only when endpoints come or go.
fn main_interface<'a>(context: &Context<'_>, all: &'a [Value], card: &Card) -> Option<&'a Value> {
    let preferred = card.text("preferredTransport");
    all.iter().max_by_key(|it| {
        let transport = it["transport"].as_str().unwrap_or_default();
        let score = Md5::digest(format!("{} {}", context.facts.connection, it["url"]));
        (transport.eq_ignore_ascii_case(preferred), u128::from_be_bytes(score.into()))
    })
}
