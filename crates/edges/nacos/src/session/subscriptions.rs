//! Pushes of service lists. Each subscription keeps the newest unsent view and has at most one push
//! in flight.
//!
//! If a push is not confirmed within `ACK_TIMEOUT`, the newest view is sent after a further
//! `RESEND_DELAY`. This covers both a lost push and a lost confirmation. For a slow subscriber, the
//! session keeps at most two views per subscription, however often the service changes.

use crate::{
    Output, Payload,
    wire::{
        response,
        service_info::{self, Selection},
    },
};
use base::{Duration, Instant, Now};
use edge::{Format, Views};
use naming::{ClusterNames, ServiceKey, ServiceView};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Time after which an unconfirmed push counts as lost.
pub(crate) const ACK_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay between a lost push and the next attempt.
pub(crate) const RESEND_DELAY: Duration = Duration::from_secs(1);

/// All subscriptions of a connection. With three indexes, a step visits only the subscriptions that
/// need work. In the definitions of the indexes, `s` is a subscription:
///
/// * `ready` = { s | s has an unsent view ∧ nothing in flight ∧ no delay }
/// * `in_flight` = { request → s | s.sent has this request id }
/// * `timers` = { (t, s) | s.sent is due at t, or s.not_before = t }
#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    all: BTreeMap<ServiceKey, Subscription>,
    ready: BTreeSet<ServiceKey>,
    in_flight: BTreeMap<u64, ServiceKey>,
    timers: BTreeSet<(Instant, ServiceKey)>,
    /// Number of pushes that were not confirmed in time. The session resets the count when it reads
    /// it.
    pub(crate) lost_count: u32,
}

#[derive(Debug, Default)]
struct Subscription {
    /// Newest view that has not been sent yet, with the cluster names to select from it.
    unsent: Option<(ClusterNames, Arc<ServiceView>)>,
    sent: Option<InFlightPush>,
    /// Earliest time for the next push.
    not_before: Option<Instant>,
}

#[derive(Debug)]
struct InFlightPush {
    request: u64,
    clusters: ClusterNames,
    view: Arc<ServiceView>,
    due: Instant,
}

impl Subscription {
    fn is_ready(&self) -> bool {
        self.unsent.is_some() && self.sent.is_none() && self.not_before.is_none()
    }
}

impl Subscriptions {
    /// Removes the selected subscriptions, and returns their services.
    pub(crate) fn take_services(
        &mut self,
        is_selected: impl Fn(&ServiceKey) -> bool,
    ) -> Vec<ServiceKey> {
        let services: Vec<ServiceKey> =
            self.all.keys().filter(|key| is_selected(key)).cloned().collect();
        for service in &services {
            self.remove(service);
        }
        services
    }

    /// Adds a subscription. Returns whether it is new.
    pub(crate) fn add(&mut self, service: ServiceKey) -> bool {
        let is_new = !self.all.contains_key(&service);
        self.all.entry(service).or_default();
        is_new
    }

    pub(crate) fn remove(&mut self, service: &ServiceKey) {
        let Some(mut subscription) = self.all.remove(service) else { return };
        self.ready.remove(service);
        self.take_in_flight(service, &mut subscription);
        if let Some(time) = subscription.not_before {
            self.timers.remove(&(time, service.clone()));
        }
    }

    /// Stores the newest view of a service until it is sent. Ignores services without a
    /// subscription.
    pub(crate) fn set_unsent(&mut self, clusters: ClusterNames, view: Arc<ServiceView>) {
        if let Some(subscription) = self.all.get_mut(&view.key) {
            let service = view.key.clone();
            subscription.unsent = Some((clusters, view));
            if subscription.is_ready() {
                self.ready.insert(service);
            }
        }
    }

    pub(crate) fn in_flight_len(&self) -> usize {
        self.in_flight.len()
    }

    /// Processes a confirmation. Returns the `Output::Acknowledged` for the node, and the time
    /// since the push was sent. Returns `None` if `request` is not in flight.
    pub(crate) fn acknowledge(&mut self, now: Instant, request: u64) -> Option<(Output, Duration)> {
        let service = self.in_flight.get(&request)?.clone();
        let mut subscription =
            self.all.remove(&service).expect("only subscribed services are in flight");
        let sent = self.take_in_flight(&service, &mut subscription)?;
        if subscription.is_ready() {
            self.ready.insert(service.clone());
        }
        self.all.insert(service.clone(), subscription);
        let waited = ACK_TIMEOUT.saturating_sub(sent.due.since(now));
        Some((Output::Acknowledged { service, version: sent.view.version }, waited))
    }

    /// Prepares for a new gRPC stream. Pushes that were in flight on the old stream will be sent
    /// again.
    pub(crate) fn restart(&mut self) {
        self.in_flight.clear();
        self.timers.clear();
        for (service, subscription) in &mut self.all {
            if let Some(sent) = subscription.sent.take() {
                subscription.unsent.get_or_insert((sent.clusters, sent.view));
            }
            subscription.not_before = None;
            if subscription.is_ready() {
                self.ready.insert(service.clone());
            }
        }
    }

    /// Returns the pushes to send now. A push waits if its list is withheld, or does not fit into
    /// the output budget.
    pub(crate) fn send(
        &mut self,
        now: Now,
        views: &dyn Views,
        mut next_request: impl FnMut() -> u64,
    ) -> Vec<Payload> {
        self.expire(now.instant);
        let mut payloads = Vec::new();
        for service in std::mem::take(&mut self.ready) {
            let subscription =
                self.all.get_mut(&service).expect("only subscribed services are ready");
            let (clusters, view) =
                subscription.unsent.take().expect("a ready subscription has an unsent view");
            let view = service_info::newest(views, view);
            let info =
                service_info::encode_cached(views, &view, Format::Grpc, &Selection::of(&clusters));
            let is_withheld = views.withholds_list(&service, &clusters);
            let Some(_room) = views.output().reserve(info.len()).filter(|_| !is_withheld) else {
                let retry_at = now.instant.after(RESEND_DELAY);
                (subscription.unsent, subscription.not_before) =
                    (Some((clusters, view)), Some(retry_at));
                self.timers.insert((retry_at, service));
                continue;
            };
            let (request, due) = (next_request(), now.instant.after(ACK_TIMEOUT));
            payloads.push(notification(&info, request).map_body(|body| views.output().count(body)));
            subscription.sent = Some(InFlightPush { request, clusters, view, due });
            self.in_flight.insert(request, service.clone());
            self.timers.insert((due, service));
        }
        payloads
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.timers.first().map(|(time, _)| *time)
    }

    /// Handles expired timers: schedules lost pushes for another attempt, and ends delays.
    fn expire(&mut self, now: Instant) {
        while let Some((time, service)) =
            self.timers.first().filter(|(time, _)| *time <= now).cloned()
        {
            self.timers.remove(&(time, service.clone()));
            let mut subscription =
                self.all.remove(&service).expect("only subscribed services have timers");
            if let Some(sent) = self.take_in_flight(&service, &mut subscription) {
                self.lost_count += 1;
                subscription.unsent.get_or_insert((sent.clusters, sent.view));
                let retry_at = now.after(RESEND_DELAY);
                subscription.not_before = Some(retry_at);
                self.timers.insert((retry_at, service.clone()));
            } else {
                subscription.not_before = None;
                if subscription.is_ready() {
                    self.ready.insert(service.clone());
                }
            }
            self.all.insert(service, subscription);
        }
    }

    fn take_in_flight(
        &mut self,
        service: &ServiceKey,
        subscription: &mut Subscription,
    ) -> Option<InFlightPush> {
        let sent = subscription.sent.take()?;
        self.in_flight.remove(&sent.request);
        self.timers.remove(&(sent.due, service.clone()));
        Some(sent)
    }
}

fn notification(info: &[u8], request: u64) -> Payload {
    let head = format!("{{\"headers\":{{}},\"requestId\":\"{request}\",\"serviceInfo\":");
    response::payload(
        "NotifySubscriberRequest",
        response::splice(&head, info, ",\"module\":\"naming\"}"),
    )
}
