//! GET …/explain of a hash slot or a key: which store owns it, since when and why, and why writes
//! are refused.
//!
//! Each store explains the slot as it sees it. The response is the explanation whose owner has the
//! highest epoch, because that owner also wins on the cluster bus. For equal epochs, the owner's
//! own explanation is preferred, because the owner knows more than the other stores.

use super::{
    StoreReplies,
    stores::{SLOTS, add_host},
};
use crate::{
    event_data,
    explanation::{Arguments, explain_shard, explain_slot},
    op::explain::Events,
    operation::{Context, HttpRequest, Next, Plan, json, relay},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Cause, Explanation, History, NoFailover, SlotCause, text_bytes};
use edge::{KeyOrSlot, Right, SlotState, ask};
use journal::Subject;

/// Explains the slot of a key. Requires no permission for the key, because the explanation contains
/// only facts about the slot.
pub(crate) fn of_key(request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(plan(request, KeyOrSlot::Key(text_bytes(request.segment(0)).into())))
}

pub(crate) fn of_slot(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let text = request.segment(0);
    let slot = text.parse().ok().filter(|slot| *slot < SLOTS).ok_or_else(|| {
        let why = format!("slots have numbers from 0 to {}", SLOTS - 1);
        Problem::invalid(format!("`{text}` is not a hash slot"), why, "correct the number")
    })?;
    Ok(plan(request, KeyOrSlot::Slot(slot)))
}

fn plan(request: &HttpRequest, subject: KeyOrSlot) -> Plan {
    let right = Right::To(Action::Read, Resource::Server);
    let ask = ask::cache::Explain { subject: subject.clone() };
    let of_node = move |cx: &Context<'_>, stores: StoreReplies<Box<SlotState>>| {
        let parts = stores.replies.into_iter().map(|(store, mut state)| {
            if let Some(owner) = &mut state.owner {
                add_host(cx, owner);
            }
            explain(cx, &subject, &store, &state)
        });
        json(&choose(parts.collect(), stores.silent))
    };
    super::read(
        request,
        right,
        |_| Ok(ask),
        of_node,
        |cx, responses| {
            responses
                .parts()
                .map_or_else(relay, |(parts, silent)| add_events(cx, choose(parts, silent)))
        },
    )
}

/// Responds with the journal events of the slot's shard, if it has one.
fn add_events(cx: &Context<'_>, mut explanation: Explanation) -> Next {
    let shard = causes(&explanation).find_map(|cause| match cause {
        Cause::Slot(SlotCause::SlotOwned { shard, .. }) => *shard,
        _ => None,
    });
    let Some(shard) = shard else { return json(&explanation) };
    Events::read(cx, Subject::Shard(shard), None, move |cx, Events { events, dropped, .. }| {
        let own: Vec<_> = events.iter().filter(|it| it.subject == Subject::Shard(shard)).collect();
        explanation.history.events = event_data::events(&own, &cx.names());
        explanation.history.dropped = dropped;
        json(&explanation)
    })
}

fn explain(cx: &Context<'_>, subject: &KeyOrSlot, store: &str, state: &SlotState) -> Explanation {
    let view = cx.views.shards();
    let explanation = match view.nodes.get(&cx.facts.connection.node) {
        Some(node) => {
            explain_shard(subject, (store, state), (&view, &node.stores.cache), &cx.names())
        }
        None => explain_slot(subject, store, state),
    };
    let (cause, also) = explanation.findings(&Arguments::default());
    let subject = format!("slot {}", state.slot);
    Explanation {
        history: History { subject, events: Vec::new(), dropped: 0, silent: Vec::new() },
        node: cx.node_name(),
        exists: explanation.exists,
        cause,
        also,
        nodes: Vec::new(),
        sentence: explanation.sentence(cx.now.unix_ms, cx.now.unix_ms),
    }
}

fn choose(mut parts: Vec<Explanation>, mut silent: Vec<String>) -> Explanation {
    silent.extend(parts.iter_mut().flat_map(|part| std::mem::take(&mut part.history.silent)));
    let mut best = parts
        .into_iter()
        .max_by_key(|part| (authority(part), failover_insight(part)))
        .expect("a store has answered");
    best.history.silent = silent;
    best
}

/// Rank of an explanation: the log entry or else the epoch of the slot's owner, and whether the
/// explanation comes from the owner itself. `None` if the slot has no owner.
fn authority(explanation: &Explanation) -> Option<(Option<u64>, bool)> {
    causes(explanation).find_map(|cause| match cause {
        Cause::Slot(SlotCause::SlotOwned { epoch, entry, seen_by, .. }) => {
            Some((entry.or(*epoch), seen_by.is_none()))
        }
        _ => None,
    })
}

/// Ranks explanations of equal `authority` by the reason they give for a missing failover. "No
/// majority" ranks lowest, because the reporting store may itself be cut off. "Replica outdated"
/// ranks highest, because only that replica can know it. In the mode `auto`, only the nodes of a
/// shard know which stores it waits for.
fn failover_insight(explanation: &Explanation) -> u8 {
    if causes(explanation).any(|cause| {
        matches!(cause, Cause::Slot(SlotCause::PrimaryReported { waits_for, .. }) if !waits_for.is_empty())
    }) {
        return 2;
    }
    let reason = causes(explanation).find_map(|cause| match cause {
        Cause::Slot(SlotCause::OwnerSilent { no_failover, .. }) => *no_failover,
        _ => None,
    });
    match reason {
        Some(NoFailover::MajorityMissing) => 0,
        Some(NoFailover::ReplicaMissing | NoFailover::ReplicasUnable) | None => 1,
        Some(NoFailover::ReplicaOutdated) => 2,
    }
}

fn causes(explanation: &Explanation) -> impl Iterator<Item = &Cause> {
    std::iter::once(&explanation.cause).chain(&explanation.also).map(|finding| &finding.cause)
}
