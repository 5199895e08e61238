//! GET …/history of a service, an instance or a namespace: returns its journal events.

use super::{explain::Events, instances::get::InstanceKey, service_right};
use crate::{
    event_data, names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use journal::{Event, Subject};
use std::sync::Arc;

const EVENTS_DEFAULT: usize = 100;
pub(crate) const EVENTS_MAX: usize = 1_000;

pub(crate) fn of_service(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let key = request.params.service(&name)?;
    let subject = Subject::Service {
        namespace: Arc::clone(&key.namespace),
        service: key.grouped_name().into(),
    };
    plan(request, service_right(Action::Read, &key), subject)
}

pub(crate) fn of_instance(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    let right = service_right(Action::Read, &instance.service);
    plan(request, right, instance.subject())
}

pub(crate) fn of_namespace(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    // Requires the right to read accounts, because the result can include account events: a user or
    // role with the same name as the namespace has the same journal subject.
    plan(request, Right::To(Action::Read, Resource::Accounts), Subject::Access(id))
}

fn plan(request: &mut HttpRequest, right: Right, subject: Subject) -> Result<Plan, Problem> {
    let limit = request.params.limit(EVENTS_DEFAULT, EVENTS_MAX)?;
    let at_ms = request.params.time("at")?;
    Ok(Plan::new(right, History { subject, limit, at_ms }))
}

impl InstanceKey {
    /// Journal subject of the instance.
    pub(crate) fn subject(&self) -> Subject {
        Subject::Instance {
            namespace: Arc::clone(&self.service.namespace),
            service: self.service.grouped_name().into(),
            address: self.address().into(),
        }
    }

    /// Address as `ip:port`.
    pub(crate) fn address(&self) -> String {
        format!("{}:{}", self.ip, self.port)
    }
}

#[derive(Debug)]
struct History {
    subject: Subject,
    limit: usize,
    /// Time up to which events are returned.
    at_ms: Option<u64>,
}

impl History {
    /// Whether the event is about the subject itself, or about an instance of the service. Other related events are
    /// only for `explain`.
    fn is_own(&self, event: &Event) -> bool {
        event.subject == self.subject || event_data::is_instance_of(&event.subject, &self.subject)
    }
}

impl Operation for History {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Events::request(cx, &self.subject, self.at_ms),
            Some(edge::Reply::Events { events, dropped, silent }) => {
                let Events { events, dropped, silent, .. } =
                    Events::new(cx, self.at_ms, (events, dropped, silent));
                let own: Vec<_> = events.iter().filter(|event| self.is_own(event)).collect();
                let newest = own.len().saturating_sub(self.limit);
                let events = event_data::events(&own[newest..], &cx.names());
                let subject = self.subject.to_string();
                let silent = cx.names().of_all(&silent);
                Ok(HttpResponse::json(&api_types::History { subject, events, dropped, silent }))
            }
            other => unexpected_reply(&other),
        }
    }
}
