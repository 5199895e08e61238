//! Distribution of the outputs of the node.

use crate::{
    Auditor, CacheRequests, Checks, Clients, Deliveries, DiskJobs, HostCounters, Lifecycle, Links,
    Notices, Settings, StoreInboxes, Timers, ViewStore, WorkQueue,
    backup::Backups,
    session::{ClientsTask, Ready, Slots},
    timers::Timer,
    wiring::{Components, Shared},
    work::{ForwardedRequest, Task},
};
use base::Now;
use edge::HostReply;
use node::{DiskJob, Output, ViewUpdate};
use std::sync::Arc;

/// Passes each output to the component that carries it out. It runs under the node's lock, so it
/// steps no session.
pub(super) struct OutputRouter {
    backups: Backups,

    slots: Arc<Slots>,
    clients: Arc<Clients>,
    links: Arc<Links>,
    disk: Arc<DiskJobs>,
    work: Arc<WorkQueue>,
    checks: Arc<Checks>,
    deliveries: Arc<Deliveries>,
    stores: Arc<StoreInboxes>,
    cache_requests: Arc<CacheRequests>,
    auditor: Arc<Auditor>,
    lifecycle: Arc<Lifecycle>,
    views: Arc<ViewStore>,
    timers: Arc<Timers>,
    notices: Arc<Notices>,
    counters: Arc<HostCounters>,
}

impl OutputRouter {
    pub(super) fn new(settings: &Settings, shared: &Shared, components: &Components) -> Self {
        Self {
            backups: Backups::new(settings, shared, &components.disk),
            slots: Arc::clone(&components.slots),
            clients: Arc::clone(&components.clients),
            links: Arc::clone(&components.links),
            disk: Arc::clone(&components.disk),
            work: Arc::clone(&components.work),
            checks: Arc::clone(&components.checks),
            deliveries: Arc::clone(&components.deliveries),
            stores: Arc::clone(&components.stores),
            cache_requests: Arc::clone(&components.cache_requests),
            auditor: Arc::clone(&components.auditor),
            lifecycle: Arc::clone(&shared.lifecycle),
            views: Arc::clone(&shared.views),
            timers: Arc::clone(&shared.timers),
            notices: Arc::clone(&shared.notices),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Adds the sessions that receive something to `ready`.
    pub(super) fn route(&self, now: Now, output: Output, ready: &mut Ready) {
        match output {
            Output::Publish(update) => self.publish(now, update, ready),
            Output::Reply { to, id, reply } => {
                if let Some(limit) = reply.limit() {
                    self.counters.reject(limit);
                }
                self.slots.reply(to, id, reply, ready);
            }
            Output::Notify { to, notification } => self.slots.notify(to, notification, ready),
            Output::Disk(job) => self.start_disk_job(now, job, ready),
            Output::Notice(what) => self.notices.push(what),
            Output::Audited(record) => self.auditor.queue_line(record),
            Output::Check(check) => self.checks.push(check),
            Output::Deliver(delivery) => self.deliveries.push(delivery),
            Output::Order(store, order) => self.stores.put_order(store, order),
            Output::Published { except, publications } => {
                self.stores.pass_published(except, &publications)
            }
            Output::Links(addresses) => self.links.set_wanted(now, addresses),
            Output::QueryClients { from, id, query } => {
                self.clients.queue(ClientsTask::Query { from, id, query });
            }
            Output::Forwarded { from, id, request } => {
                let request = ForwardedRequest { query: (from, id), request, received: now };
                self.work.push_for_node(Task::NodeRead(request));
            }
            Output::Compute(computation) => self.work.push_for_node(Task::Compute(computation)),
            Output::Left => self.lifecycle.finish_leaving(),
            Output::Peer { to, message } => self.links.send(now, to, message),
            Output::ReportHealth(report) => self.links.report_health(now, &report),
            Output::SendSnapshot { to, through, message } => {
                self.links.send_snapshot(to, through, message);
            }
            Output::NeedSecrets | Output::Encode(_) | Output::Halt(_) => {
                unreachable!("`drive` handles it")
            }
        }
    }

    /// Queues a disk job of the node. Jobs that open a snapshot or a backup are replaced by jobs of
    /// the host, because the host limits and tracks these transfers.
    fn start_disk_job(&self, now: Now, job: DiskJob, ready: &mut Ready) {
        match job {
            DiskJob::OpenSnapshot { to } => self.links.open_snapshot(to),
            DiskJob::OpenBackup { to, id, clock } => {
                if let Err(refusal) = self.backups.open(now, (to, id), clock) {
                    self.slots.reply(to, id, HostReply::BackupBegun(Err(refusal)).into(), ready);
                }
            }
            DiskJob::Persist { .. }
            | DiskJob::Tables { .. }
            | DiskJob::Checkpoint
            | DiskJob::Load { .. }
            | DiskJob::Restore { .. }
            | DiskJob::Identity(_)
            | DiskJob::WarmStart(_) => self.disk.push(job.into()),
        }
    }

    /// Updates a view, and notifies the sessions and tasks that wait for its changes.
    fn publish(&self, now: Now, update: ViewUpdate, ready: &mut Ready) {
        let of_access = matches!(update, ViewUpdate::Access(_));
        let of_health = matches!(update, ViewUpdate::Health(_));
        let of_cluster =
            if let ViewUpdate::Cluster(view) = &update { Some(view.clone()) } else { None };
        let turned = matches!(&update, ViewUpdate::ReadStatus(new)
            if new.ready != self.views.read_status().ready
                || new.loaded != self.views.read_status().loaded
                || new.caught_up != self.views.read_status().caught_up);
        let (mut cache_moved, mut renamed) = (false, false);
        if let Some(view) = &of_cluster {
            let before = self.views.cluster();
            if let Some(before) = &before {
                self.notices.push_member_changes(before, view, self.views.read_status().caught_up);
            }
            cache_moved = before.is_none_or(|before| before.cache != view.cache);
            renamed = self.views.names() != view.names;
        }
        let moves_clients = matches!(&update, ViewUpdate::Health(health) if health.sheds_load() || health.is_in_minority);
        self.views.update(now, update);
        if moves_clients {
            self.timers.set(Timer::Shedding, Some(now.instant));
        }
        if of_access {
            self.slots.notify_access_watchers(ready);
        }
        let has_finding = of_cluster.as_ref().is_some_and(|view| view.finding.is_some());
        if turned || renamed || of_health || has_finding {
            self.lifecycle.signal.raise();
        }
        if cache_moved {
            self.cache_requests.moved.raise();
        }
        if let Some(view) = of_cluster {
            self.links.cluster_changed(&view);
        }
    }
}
