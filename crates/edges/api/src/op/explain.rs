//! GET …/explain of a config or a lock: returns its journal events, and an explanation of its state. With `at=`,
//! explains the state at this time.

use super::{
    config_right,
    configs::at::{PastConfig, PastConfigStep},
    history::EVENTS_MAX,
    lock_right,
};
use crate::{
    event_data,
    explanation::{
        Arguments, Explanation, Timeline, explain_config, explain_lock, explain_past_lock,
    },
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    past::{past_time, started_after},
    problem::Problem,
};
use access::Action;
use base::{Consistency, NodeId};
use config::{ConfigKey, Entry};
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
    let past = at_ms.map(|at_ms| PastConfig::new(key.clone(), at_ms));
    let explain = ExplainConfig { key, subject, at_ms, past, events: None };
    Ok(Plan::new(right, explain).with_consistency(consistency))
}

pub(crate) fn of_lock(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key: Arc<str> = request.segment(0).into();
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let at_ms = request.params.time("at")?;
    let right = lock_right(Action::Read, &key);
    let explain = ExplainLock { subject: Subject::Lock(Arc::clone(&key)), key, at_ms };
    Ok(Plan::new(right, explain).with_consistency(consistency))
}

/// Events from the journals of all nodes.
#[derive(Debug)]
pub(crate) struct Events {
    pub(crate) events: Vec<Event>,
    pub(crate) dropped: u64,
    /// Nodes whose events may be missing: they did not answer, or have restarted and lost them.
    pub(crate) silent: Vec<NodeId>,
    names: membership::Names,
}

impl Events {
    pub(crate) fn new(
        cx: &Context<'_>,
        at_ms: Option<u64>,
        (events, dropped, silent): (Vec<Event>, u64, Vec<NodeId>),
    ) -> Self {
        let mut found = Self { events, dropped, silent, names: cx.names() };
        if let Some(at_ms) = at_ms {
            found.add_silent(started_after(cx.views, at_ms));
        }
        found
    }

    pub(crate) fn add_silent(&mut self, nodes: impl IntoIterator<Item = NodeId>) {
        self.silent.extend(nodes);
        self.silent.sort_unstable();
        self.silent.dedup();
    }

    /// Requests the events of a subject up to `at_ms`, or up to now if `at_ms` is `None`.
    pub(crate) fn request(
        cx: &Context<'_>,
        subject: &Subject,
        at_ms: Option<u64>,
    ) -> Result<Next, Problem> {
        let until_ms = at_ms.map(|at_ms| past_time(cx.now.unix_ms, "at", at_ms)).transpose()?;
        let (subject, limit) = (subject.clone(), EVENTS_MAX);
        let by = cx.quota_owner();
        Ok(Next::Request(edge::Request::Explain { by, subject, limit, until_ms }))
    }

    pub(crate) fn timeline<'a>(
        &'a self,
        cx: &Context<'_>,
        subject: &'a Subject,
        at_ms: Option<u64>,
    ) -> Timeline<'a> {
        Timeline {
            node: cx.facts.connection.node,
            now_ms: at_ms.unwrap_or(cx.now.unix_ms),
            subject,
            events: &self.events,
            dropped: self.dropped,
            silent: &self.silent,
            names: &self.names,
        }
    }
}

#[derive(Debug)]
struct ExplainConfig {
    key: ConfigKey,
    subject: Subject,
    at_ms: Option<u64>,
    /// Search for the content at `at_ms`.
    past: Option<PastConfig>,
    events: Option<Events>,
}

impl Operation for ExplainConfig {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let reply = match reply {
            None => return Events::request(cx, &self.subject, self.at_ms),
            Some(edge::Reply::Events { events, dropped, silent }) => {
                self.events = Some(Events::new(cx, self.at_ms, (events, dropped, silent)));
                None
            }
            reply => reply,
        };
        let Some(past) = &mut self.past else {
            return Ok(self.explain(cx, cx.views.config(&self.key).as_deref()));
        };
        match past.resume(cx, reply)? {
            PastConfigStep::Read(request) => Ok(Next::Request(*request)),
            PastConfigStep::Found(entry) => Ok(self.explain(cx, entry.as_deref())),
        }
    }
}

impl ExplainConfig {
    fn explain(&self, cx: &Context<'_>, entry: Option<&Entry>) -> Next {
        let events = self.events.as_ref().expect("the journals are read first");
        let timeline = events.timeline(cx, &self.subject, self.at_ms);
        let explanation = explain_config(&timeline, &self.key, entry);
        respond(cx, &timeline, &explanation, &Arguments::of_config(&self.key), Vec::new())
    }
}

#[derive(Debug)]
struct ExplainLock {
    key: Arc<str>,
    subject: Subject,
    at_ms: Option<u64>,
}

impl Operation for ExplainLock {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let events = match reply {
            None => return Events::request(cx, &self.subject, self.at_ms),
            Some(edge::Reply::Events { events, dropped, silent }) => {
                Events::new(cx, self.at_ms, (events, dropped, silent))
            }
            other => unexpected_reply(&other),
        };
        let timeline = events.timeline(cx, &self.subject, self.at_ms);
        let view = cx.views.lock(&self.key);
        let explain = if self.at_ms.is_some() { explain_past_lock } else { explain_lock };
        let explanation = explain(&timeline, &self.key, view.as_deref());
        Ok(respond(cx, &timeline, &explanation, &Arguments::default(), Vec::new()))
    }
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
    HttpResponse::json(&api_types::Explanation {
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
