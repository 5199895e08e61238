//! Finds the services of a namespace that other nodes list differently.
//!
//! Comparing all lists costs more than reading one. So the lists are compared only while the nodes themselves report
//! that their registries differ (`GET /v1/cluster/agreement`).

use crate::op::{cluster::verify::with_all_members, naming_reply};
use crate::{operation::unexpected_reply, problem::Problem};
use base::NodeId;
use naming::{Request, ServiceKey, VerifyReport};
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

    /// Continues with the reply to the last request. In the first step, `reply` is `None`. Returns
    /// the next request, or `None` at the end.
    pub(crate) fn resume(
        &mut self,
        views: &dyn edge::Views,
        reply: Option<edge::Reply>,
    ) -> Result<Option<edge::Request>, Problem> {
        match reply {
            None => Ok(Some(edge::Request::Agreement)),
            Some(edge::Reply::Agreement(peers)) => {
                let differs = peers.values().flatten().any(|one| one.to_ms.is_none());
                let empty = || Arc::from("");
                let first = ServiceKey {
                    namespace: Arc::clone(&self.namespace),
                    group: empty(),
                    name: empty(),
                };
                Ok(differs.then(|| compare(first)))
            }
            Some(reply) => match naming_reply(Some(reply))? {
                naming::Reply::VerifyReport(report) => {
                    Ok(self.add(with_all_members(*report, views)).map(compare))
                }
                other => unexpected_reply(&Some(edge::Reply::Naming(other))),
            },
        }
    }

    /// Adds the differences of a page. Returns the last service of the page if the next page must be compared, too.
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

fn compare(after: ServiceKey) -> edge::Request {
    edge::Request::Naming(Request::Verify { after: Some(after) })
}
