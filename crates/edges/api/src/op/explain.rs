//! GET …/explain of a config or a lock: returns its journal events, and an explanation of its
//! state. With `at=`, explains the state at this time.

use super::{config_right, configs::at::PastConfig, history::EVENTS_MAX, lock_right};
use crate::{
    event_data,
    explanation::{
        Arguments, Explanation, Timeline, explain_config, explain_lock, explain_past_lock,
    },
    operation::{Api, Context, HttpRequest, Next, Plan, Step, json},
    past::{past_time, started_after},
    problem::Problem,
};
use access::Action;
use base::{Consistency, NodeId};
use config::{ConfigKey, Entry};
use edge::{
    Then,
    ask::{self, Gathered},
};
use journal::{Event, Subject};
use std::sync::Arc;

pub(crate) fn of_config(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let at_ms = request.params.time("at")?;
    let subject = Subject::Config {
        namespace: Arc::clone(&key.namespace),
        group: Arc::clone(&key.group),
        data_id: Arc::clone(&key.data_id),
    };
    let right = config_right(Action::Read, &key);
    Ok(Plan::new(right, move |cx| {
        Events::read(cx, subject, at_ms, move |cx, events| match at_ms {
            None => config(cx, &events, &key, cx.views.config(&key).as_deref()),
            Some(at_ms) => PastConfig::search(cx, key.clone(), at_ms, move |cx, _, entry| {
                config(cx, &events, &key, entry)
            }),
        })
    })
    .with_consistency(consistency))
}

pub(crate) fn of_lock(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let at_ms = request.params.time("at")?;
    let right = lock_right(Action::Read, &key);
    Ok(Plan::new(right, move |cx| {
        Events::read(cx, Subject::Lock(Arc::clone(&key)), at_ms, move |cx, events| {
            let explain = if at_ms.is_some() { explain_past_lock } else { explain_lock };
            let timeline = events.timeline(cx);
            let explanation = explain(&timeline, &key, cx.views.lock(&key).as_deref());
            respond(cx, &timeline, &explanation, &Arguments::default(), Vec::new())
        })
    })
    .with_consistency(consistency))
}

/// Events from the journals of all nodes.
#[derive(Debug)]
pub(crate) struct Events {
    pub(crate) subject: Subject,
    /// Time of the newest event; `None` for now.
    at_ms: Option<u64>,
    pub(crate) events: Vec<Event>,
    pub(crate) dropped: u64,
    /// Nodes whose events may be missing: they did not answer, or have restarted and lost them.
    pub(crate) silent: Vec<NodeId>,
    names: membership::Names,
}

impl Events {
    pub(crate) fn add_silent(&mut self, nodes: impl IntoIterator<Item = NodeId>) {
        self.silent.extend(nodes);
        self.silent.sort_unstable();
        self.silent.dedup();
    }

    /// Reads the events of a subject up to `at_ms`, or up to now if `at_ms` is `None`.
    pub(crate) fn read(
        cx: &Context<'_>,
        subject: Subject,
        at_ms: Option<u64>,
        then: impl Then<Api, Self>,
    ) -> Next {
        let until_ms = at_ms.map(|at_ms| past_time(cx.now.unix_ms, "at", at_ms)).transpose()?;
        let request = ask::Explain {
            by: cx.quota_owner(),
            subject: subject.clone(),
            limit: EVENTS_MAX,
            until_ms,
        };
        Step::ask(request, move |cx, Gathered { found: (events, dropped), silent }| {
            let mut found = Self { subject, at_ms, events, dropped, silent, names: cx.names() };
            if let Some(at_ms) = at_ms {
                found.add_silent(started_after(cx.views, at_ms));
            }
            then(cx, found)
        })
    }

    pub(crate) fn timeline(&self, cx: &Context<'_>) -> Timeline<'_> {
        Timeline {
            node: cx.facts.connection.node,
            now_ms: self.at_ms.unwrap_or(cx.now.unix_ms),
            subject: &self.subject,
            events: &self.events,
            dropped: self.dropped,
            silent: &self.silent,
            names: &self.names,
        }
    }
}

fn config(cx: &Context<'_>, events: &Events, key: &ConfigKey, entry: Option<&Entry>) -> Next {
    let timeline = events.timeline(cx);
    let explanation = explain_config(&timeline, key, entry);
    respond(cx, &timeline, &explanation, &Arguments::of_config(key), Vec::new())
}

/// Response with an explanation. `nodes` is the state of an instance on each node.
pub(crate) fn respond(
    cx: &Context<'_>,
    timeline: &Timeline<'_>,
    explanation: &Explanation,
    arguments: &Arguments,
    nodes: Vec<api_types::NodeState>,
) -> Next {
    let (cause, also) = explanation.findings(arguments);
    json(&api_types::Explanation {
        history: api_types::History {
            subject: timeline.subject.to_string(),
            events: event_data::events(&timeline.events.iter().collect::<Vec<_>>(), timeline.names),
            dropped: timeline.dropped,
            silent: timeline.names.of_all(timeline.silent),
        },
        node: timeline.node_name(),
        exists: explanation.exists,
        cause,
        also,
        nodes,
        sentence: explanation.sentence(timeline.now_ms, cx.now.unix_ms),
    })
}
