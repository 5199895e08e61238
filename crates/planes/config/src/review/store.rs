//! Holds the change requests within their limits. These are no settings, because all nodes must
//! keep the same requests.

use super::{ChangeRequest, RequestState, ReviewRefusal, Versions};
use crate::{
    CHANGES_DETAILS_BYTES_MAX, CONTENT_BYTES_MAX, ConfigKey,
    config::weight,
    format::request_rows::{self as rows, RequestRow, Side},
};
use base::{Deferred, LimitUsage, Row};
use std::{cmp::max_by_key, collections::BTreeMap, sync::Arc};

/// Maximum number of all requests. The oldest closed ones make room for new ones.
pub const CHANGE_REQUESTS_MAX: usize = 1000;
/// Maximum number of pending requests in one namespace.
pub const PENDING_REQUESTS_MAX: usize = 100;

const OF_CLUSTER: Capacity =
    Capacity { scope: "cluster", count_max: CHANGE_REQUESTS_MAX, bytes_max: 128 << 20 };
const OF_NAMESPACE: Capacity =
    Capacity { scope: "namespace", count_max: PENDING_REQUESTS_MAX, bytes_max: 32 << 20 };
/// The share of one person, with all their API tokens. The largest possible request fits into it.
const OF_AUTHOR_IN_NAMESPACE: Capacity =
    Capacity { scope: "same author in one namespace", count_max: 25, bytes_max: 24 << 20 };
const OF_AUTHOR: Capacity = Capacity { scope: "same author", count_max: 250, bytes_max: 64 << 20 };
/// Maximum size of the old versions of a request, and of its new ones. Each set is one row.
const VERSIONS_BYTES_MAX: u64 = (CONTENT_BYTES_MAX + CHANGES_DETAILS_BYTES_MAX) as u64;
/// Size that each change counts besides its versions. It limits the changes of all requests, for
/// which a list checks permissions, to 32 768.
const CHANGE_BYTES: u64 = 4096;

struct Capacity {
    scope: &'static str,
    count_max: usize,
    bytes_max: u64,
}

impl Capacity {
    fn usage(&self, requests: &[&Arc<ChangeRequest>]) -> LimitUsage {
        let usage = |used, max| LimitUsage::new("change_requests", used, max, "trine review list");
        let by_count = usage(requests.len() as u64, self.count_max as u64);
        let by_size = usage(requests.iter().map(|it| bytes_of(it)).sum(), self.bytes_max);
        max_by_key(by_count, by_size, |it| it.percent)
    }

    fn check<'a>(
        &self,
        requests: impl Iterator<Item = &'a Arc<ChangeRequest>> + Clone,
    ) -> Result<(), ReviewRefusal> {
        let Self { scope, count_max, bytes_max } = *self;
        let bytes: u64 = requests.clone().map(|it| bytes_of(it)).sum();
        if requests.count() > count_max || bytes > bytes_max {
            return Err(ReviewRefusal::Full { scope, count_max, bytes_max });
        }
        Ok(())
    }
}

/// All change requests. Each method that changes them returns or adds the changed rows.
#[derive(Debug, Default)]
pub(crate) struct RequestStore {
    by_id: BTreeMap<u64, Arc<ChangeRequest>>,
}

impl RequestStore {
    /// Oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<ChangeRequest>> + Clone {
        self.by_id.values()
    }

    /// No id is used twice, because only a newer request evicts another one.
    pub(super) fn next_id(&self) -> u64 {
        self.by_id.last_key_value().map_or(1, |(id, _)| id + 1)
    }

    pub(super) fn pending(&self, id: u64) -> Result<&Arc<ChangeRequest>, ReviewRefusal> {
        let request = self.by_id.get(&id).ok_or(ReviewRefusal::Unknown(id))?;
        if request.is_pending() { Ok(request) } else { Err(ReviewRefusal::Closed(id)) }
    }

    /// Size of a pending request, or 0 if there is none with this id.
    pub(crate) fn pending_bytes(&self, id: u64) -> u64 {
        self.pending(id).map_or(0, |request| bytes_of(request))
    }

    pub(super) fn add(
        &mut self,
        request: &Arc<ChangeRequest>,
    ) -> Result<Vec<Deferred<Row>>, ReviewRefusal> {
        self.check_room(request)?;
        let mut rows = vec![self.update(request)];
        rows.extend(rows::both_versions(request));
        self.evict(&mut rows);
        Ok(rows)
    }

    pub(super) fn update(&mut self, request: &Arc<ChangeRequest>) -> Deferred<Row> {
        self.by_id.insert(request.id, Arc::clone(request));
        rows::request(request)
    }

    /// Drops all contents of the requests that contain a config, and closes the pending ones.
    /// Returns their number.
    pub(crate) fn purge(&mut self, key: &ConfigKey, rows: &mut Vec<Deferred<Row>>) -> usize {
        let mut count = 0;
        for stored in self.by_id.values_mut() {
            if stored.after.is_empty() || !stored.keys().any(|it| it == key) {
                continue;
            }
            count += 1;
            let request = Arc::make_mut(stored);
            request.before = Versions::default();
            request.after = Versions::default();
            rows.extend(rows::no_versions(request.id));
            if request.is_pending() {
                request.state = RequestState::Purged;
                rows.push(rows::request(stored));
            }
        }
        count
    }

    /// A request must arrive before its versions, as it does in the order of the tables.
    pub(crate) fn restore(&mut self, row: RequestRow) -> Result<(), String> {
        match row {
            RequestRow::Request(request) => {
                self.by_id.insert(request.id, request);
            }
            RequestRow::Versions { id, side, versions } => {
                let request =
                    Arc::make_mut(self.by_id.get_mut(&id).ok_or_else(|| rows::incomplete(id))?);
                match side {
                    Side::Before => request.before = versions,
                    Side::After => request.after = versions,
                }
            }
        }
        Ok(())
    }

    /// Checks that each pending request has all its versions.
    pub(crate) fn check_restored(&self) -> Result<(), String> {
        for request in self.iter().filter(|it| it.is_pending()) {
            if [&request.before, &request.after].iter().any(|it| it.len() != request.changes.len())
            {
                return Err(rows::incomplete(request.id));
            }
        }
        Ok(())
    }

    /// The usage of the cluster or of a namespace, whichever is fuller.
    pub(crate) fn limit_usage(&self) -> LimitUsage {
        let mut pending: Vec<_> = self.iter().filter(|it| it.is_pending()).collect();
        pending.sort_by_key(|it| it.namespace());
        let mut fullest = OF_CLUSTER.usage(&pending);
        for requests in pending.chunk_by(|a, b| a.namespace() == b.namespace()) {
            let namespace = Some(Arc::clone(requests[0].namespace()));
            let usage = LimitUsage { namespace, ..OF_NAMESPACE.usage(requests) };
            fullest = max_by_key(fullest, usage, |it| it.percent);
        }
        fullest
    }

    fn check_room(&self, request: &Arc<ChangeRequest>) -> Result<(), ReviewRefusal> {
        if versions_bytes(&request.before).max(versions_bytes(&request.after)) > VERSIONS_BYTES_MAX
        {
            return Err(ReviewRefusal::TooLarge { bytes_max: VERSIONS_BYTES_MAX });
        }
        let pending = self.iter().filter(|it| it.is_pending()).chain([request]);
        OF_NAMESPACE.check(pending.clone().filter(|it| it.namespace() == request.namespace()))?;
        OF_CLUSTER.check(pending.clone())?;
        let own = pending.filter(|it| it.person.id == request.person.id);
        OF_AUTHOR_IN_NAMESPACE
            .check(own.clone().filter(|it| it.namespace() == request.namespace()))?;
        OF_AUTHOR.check(own)
    }

    fn evict(&mut self, rows: &mut Vec<Deferred<Row>>) {
        let mut bytes: u64 = self.iter().map(|it| bytes_of(it)).sum();
        while self.by_id.len() > OF_CLUSTER.count_max || bytes > OF_CLUSTER.bytes_max {
            let oldest = self.iter().find(|it| !it.is_pending()).expect("the pending requests fit");
            let id = oldest.id;
            bytes -= bytes_of(oldest);
            self.by_id.remove(&id);
            rows.push(rows::no_request(id));
            rows.extend(rows::no_versions(id));
        }
    }
}

/// Size of a request, as it counts against the limits.
fn bytes_of(request: &ChangeRequest) -> u64 {
    CHANGE_BYTES * request.changes.len() as u64
        + versions_bytes(&request.before)
        + versions_bytes(&request.after)
}

fn versions_bytes(versions: &Versions) -> u64 {
    versions.iter().flatten().map(|it| weight(&it.content, &it.details)).sum()
}
