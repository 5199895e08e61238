//! POST /v1/services/{name}/instances/{ip:port}/drain: takes an instance out of traffic, and
//! reports each subscriber that has received a list without it.
//!
//! The operation disables the instance, and then polls all nodes until every subscriber has
//! confirmed the new list or the timeout has passed. The instance stays disabled, whatever the
//! result.
//!
//! DELETE on the same path ends a drain, even if the instance is gone.

use super::get::InstanceKey;
use crate::{
    all_nodes, auth,
    drain::Progress,
    op::{service_right, services::subscribers::subscribers_uri},
    operation::{Context, HttpRequest, Next, Plan, Step, stream, written},
    problem::Problem,
    stream::{ServerEvent, Watch},
    task::{Await, RunningTask, Task},
};
use access::{Action, Principal};
use api_types::{Drain, DrainEvent, Settling, Subscribers, rfc3339};
use base::{Duration, Instant, NodeId, Now};
use bytes::BytesMut;
use edge::{
    QuotaOwner, Views,
    ask::{self, Ask},
};
use naming::{Edit, FieldEdit};
use std::sync::Arc;

/// Default for the time to wait for confirmations.
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(60);
/// Maximum for `settle_ms` and `timeout_ms`.
const TIME_MAX: Duration = Duration::from_secs(3_600);
/// Delay between the first and the second request to all nodes. Subscribers usually confirm within
/// a few milliseconds. Each further delay is twice as long.
const FIRST_DELAY: Duration = Duration::from_millis(50);
const DELAY_MAX: Duration = Duration::from_secs(1);

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    let Drain { settle_ms, timeout_ms, last, keep } =
        if request.body.is_empty() { Drain::default() } else { request.json()? };
    let settle = duration("settle_ms", settle_ms, Duration::ZERO)?;
    let timeout = duration("timeout_ms", timeout_ms, TIMEOUT_DEFAULT)?;
    let uri = subscribers_uri(request, &instance);
    let right = service_right(Action::Write, &instance.service);
    let drain = DrainInstance { instance, uri, settle, timeout, last, keep };
    Ok(Plan::new(right, |cx| drain.run(cx)))
}

/// Removes the operator's choice whether the instance is enabled.
pub(crate) fn parse_end(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let instance = InstanceKey::parse(request)?;
    Ok(Plan::new(service_right(Action::Write, &instance.service), move |_| {
        let edit =
            Edit::Fields { enabled: FieldEdit::Clear, weight: FieldEdit::Keep, metadata: None };
        Step::ask(instance.edit(edit), |_, edited| written(!edited.is_empty()))
    }))
}

fn duration(name: &str, ms: Option<u64>, default: Duration) -> Result<Duration, Problem> {
    let duration = ms.map_or(default, Duration::from_millis);
    if duration <= TIME_MAX {
        return Ok(duration);
    }
    Err(Problem::invalid(
        "nothing was changed",
        format!("`{name}` is more than {} s", TIME_MAX.as_secs()),
        "use a shorter time",
    ))
}

#[derive(Debug)]
struct DrainInstance {
    instance: InstanceKey,
    uri: Arc<str>,
    settle: Duration,
    timeout: Duration,
    /// Whether the last instance that takes traffic may be drained.
    last: bool,
    /// Whether the drain outlives the instance.
    keep: bool,
}

impl DrainInstance {
    fn run(self, cx: &Context<'_>) -> Next {
        // Listing the subscribers later requires the right to read the service. It is checked now,
        // so that a drain without it fails before the instance is disabled.
        let read = service_right(Action::Read, &self.instance.service);
        auth::authorize(cx.views, cx.principal, &read)?;
        self.check(cx.views)?;
        let edit = if self.keep {
            Edit::DisableUntilEnabled
        } else {
            Edit::Patch { enabled: Some(false), weight: None, metadata: None }
        };
        Step::ask(self.instance.edit(edit), move |cx, _| {
            stream(Watch::Task(RunningTask::new(DrainTask {
                node: cx.facts.connection.node,
                uri: self.uri,
                principal: cx.principal.clone(),
                quota_owner: cx.quota_owner(),
                settle: self.settle,
                deadline: cx.now.instant.after(self.timeout),
                settled_at: None,
                delay: FIRST_DELAY,
                progress: Progress::new(!self.settle.is_zero()),
            })))
        })
    }
    /// # Errors
    /// If the instance does not exist, or if it is the last one that takes traffic and `last` is
    /// not set.
    fn check(&self, views: &dyn Views) -> Result<(), Problem> {
        let not_found = || self.instance.not_found();
        let view = views.service(&self.instance.service).ok_or_else(not_found)?;
        let instance = self.instance.find_in(&view).ok_or_else(not_found)?;
        let mut others = view
            .instances
            .iter()
            .filter(|other| !Arc::ptr_eq(other, instance) && !view.instances.is_fallback(other));
        if self.last || !instance.takes_traffic() || others.any(|other| other.takes_traffic()) {
            return Ok(());
        }
        Err(Problem::conflict(
            format!(
                "nothing was changed: no other instance of {} takes traffic",
                self.instance.service
            ),
            "clients with a Nacos SDK ignore an empty list, so they would continue to call this instance",
            "start another instance first; `trine drain --last`, or `\"last\": true`, drains it anyway",
        ))
    }
}

/// Waits for the confirmations of all subscribers.
#[derive(Debug)]
struct DrainTask {
    node: NodeId,
    uri: Arc<str>,
    principal: Principal,
    quota_owner: QuotaOwner,
    settle: Duration,
    /// Latest time for the confirmations.
    deadline: Instant,
    /// Time at which the callers' cached lists have expired. It is set once all subscribers have
    /// confirmed.
    settled_at: Option<Instant>,
    /// Delay before the next request to all nodes.
    delay: Duration,
    progress: Progress,
}

impl Task for DrainTask {
    fn resume(
        &mut self,
        now: Now,
        views: &dyn Views,
        reply: Option<edge::Reply>,
        events: &mut BytesMut,
    ) -> Await {
        let Some(reply) = reply else {
            let (by, uri) = (self.quota_owner.clone(), Arc::clone(&self.uri));
            return Await::reply(all_nodes::request(&self.principal, by, uri));
        };
        let responses = ask::Read::answer(reply).ok();
        let newest =
            responses.and_then(|all| all_nodes::merge::<Subscribers>(views, self.node, all).ok());
        let mut send = |event: DrainEvent| {
            events.extend_from_slice(&ServerEvent::new(event.name(), &event).encode())
        };
        match newest {
            Some(newest) => {
                let changed = self.progress.update(newest).into_iter();
                changed.map(DrainEvent::Subscriber).for_each(&mut send);
            }
            None => self.progress.update_failed(crate::names::of_nodes(views).of(self.node)),
        }
        let result = self.progress.result();
        if std::mem::take(&mut self.progress.is_listed_again) {
            // The instance was enabled again, and callers may have cached a list with it. So the
            // wait for their caches starts over.
            self.deadline = self.end(false);
            self.settled_at = None;
        }
        if result.drained && self.settled_at.is_none() {
            self.settled_at = Some(now.instant.after(self.settle));
            if !self.settle.is_zero() {
                let until = rfc3339(now.after(self.settle).unix_ms);
                send(DrainEvent::Settling(Settling { until }));
            }
        }
        if self.end(result.drained) <= now.instant {
            send(DrainEvent::Done(result));
            return Await::Nothing;
        }
        let next = now.instant.after(self.delay);
        self.delay = (self.delay * 2).min(DELAY_MAX);
        Await::Time(next.min(self.end(result.drained)))
    }
}

impl DrainTask {
    /// Time at which the drain ends if nothing changes.
    fn end(&self, is_drained: bool) -> Instant {
        match self.settled_at {
            Some(settled_at) if is_drained => settled_at,
            // The instance was drained, but no longer counts as such, for example because a new
            // subscriber has connected. That subscriber gets until the deadline to confirm.
            Some(settled_at) => settled_at.max(self.deadline),
            None => self.deadline,
        }
    }
}
