//! Finds the services of a namespace that other nodes list differently.
//!
//! Comparing all lists costs more than reading one. So the lists are compared only while the nodes
//! themselves report that their registries differ (`GET /v1/cluster/agreement`).

use crate::{
    op::cluster::verify::with_all_members,
    operation::{Api, Next, Step},
};
use base::NodeId;
use edge::{Then, ask};
use naming::{ServiceKey, VerifyReport};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of compared pages, of 1 000 services each.
const PAGES_MAX: usize = 20;

/// Comparison of the service lists of all nodes, in pages.
#[derive(Debug)]
pub(crate) struct DifferingServices {
    namespace: Arc<str>,
    pages_count: usize,
    /// Services of the namespace that differ, each with the nodes whose instance list differs from
    /// the local list.
    pub(crate) found: BTreeMap<ServiceKey, BTreeSet<NodeId>>,
    /// Nodes that did not answer.
    pub(crate) silent: BTreeSet<NodeId>,
    /// Whether some services were not compared, or not all differences were reported.
    pub(crate) is_truncated: bool,
}

impl DifferingServices {
    pub(crate) fn new(namespace: Arc<str>) -> Self {
        Self {
            namespace,
            pages_count: 0,
            found: BTreeMap::new(),
            silent: BTreeSet::new(),
            is_truncated: false,
        }
    }

    /// Names of the nodes whose instance list for `service` differs from the local list.
    pub(crate) fn nodes(&self, service: &ServiceKey, names: &membership::Names) -> Vec<String> {
        names.of_all(self.found.get(service).into_iter().flatten())
    }

    /// Compares the services, unless all nodes agree.
    pub(crate) fn find(self, then: impl Then<Api, Self>) -> Next {
        Step::ask(ask::Agreement {}, |cx, peers| {
            if peers.values().flatten().all(|one| one.to_ms.is_some()) {
                return then(cx, self);
            }
            let (namespace, empty) = (Arc::clone(&self.namespace), Arc::<str>::from(""));
            self.compare(ServiceKey { namespace, group: empty.clone(), name: empty }, then)
        })
    }

    fn compare(mut self, after: ServiceKey, then: impl Then<Api, Self>) -> Next {
        Step::ask(ask::naming::Verify { after: Some(after) }, move |cx, report| {
            match self.add(with_all_members(*report, cx.views)) {
                Some(last) => self.compare(last, then),
                None => then(cx, self),
            }
        })
    }

    /// Adds the differences of a page. Returns the last service of the page if the next page must
    /// be compared, too.
    fn add(&mut self, report: VerifyReport) -> Option<ServiceKey> {
        self.pages_count += 1;
        self.silent.extend(report.silent);
        let differences = report.differences.into_iter();
        for one in differences.filter(|one| one.service.namespace == self.namespace) {
            self.found.entry(one.service).or_default().insert(one.peer);
        }
        let last = report.last.filter(|last| last.namespace == self.namespace);
        let is_over_limit = last.is_some() && self.pages_count == PAGES_MAX;
        self.is_truncated |= report.more_differences || is_over_limit;
        last.filter(|_| !is_over_limit)
    }
}
