//! GET …/history of a service, an instance or a namespace: returns its journal events.

use super::{explain::Events, instances::get::InstanceKey, service_right};
use crate::{
    event_data, names,
    operation::{Context, HttpRequest, Next, Plan, json},
    problem::Problem,
};
use access::{Action, Resource};
use edge::Right;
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
    Ok(Plan::new(right, move |cx| {
        Events::read(cx, subject, at_ms, move |cx, events| list(cx, events, limit))
    }))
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

fn list(
    cx: &Context<'_>,
    Events { subject, events, dropped, silent, .. }: Events,
    limit: usize,
) -> Next {
    // Other related events are only for `explain`.
    let is_own = |event: &&Event| {
        event.subject == subject || event_data::is_instance_of(&event.subject, &subject)
    };
    let own: Vec<_> = events.iter().filter(is_own).collect();
    let events = event_data::events(&own[own.len().saturating_sub(limit)..], &cx.names());
    let (subject, silent) = (subject.to_string(), cx.names().of_all(&silent));
    json(&api_types::History { subject, events, dropped, silent })
}
