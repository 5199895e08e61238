//! Collects the data that decides the next step of a config rollout: the instances of the service
//! that the rollout's guard watches, and the config's listeners on all nodes.

use crate::Node;
use base::{Deferred, Duration, NodeId, Revision};
use config::{ConfigKey, GuardedInstances, GuardedService, Input};
use naming::{Instance, ServiceKey};
use std::sync::Arc;

/// If this node's registry has not matched that of a linked peer for this long, the instances of a
/// guarded service count as unknown. Nodes compare their registries every two seconds.
const REGISTRY_LAG_MAX: Duration = Duration::from_secs(5);

/// Request of the config plane for the data that decides the next step of a rollout.
#[derive(Debug)]
pub(crate) struct Observation {
    pub(crate) rollout: ConfigKey,
    /// Revision at which the rollout started.
    pub(crate) started: Revision,
    pub(crate) guard: Option<(GuardedService, Option<u64>)>,
}

impl Node {
    /// Passes the observed state to the config plane. `listeners` holds the rollout buckets of the
    /// listening clients of each node, if they were requested.
    ///
    /// Nodes that did not answer within a second are missing, so a step can reach more or fewer
    /// clients than planned.
    pub(crate) fn report_rollout(
        &mut self,
        observation: Observation,
        listeners: Option<Vec<Vec<u64>>>,
    ) {
        let Observation { rollout, started, guard } = observation;
        let instances = guard.map_or(GuardedInstances::Unchanged, |(service, version)| {
            self.guarded_instances(service, version)
        });
        self.step_config(Input::Observed { rollout, started, instances, listeners });
    }

    /// Instances of the guarded service. Returns `Unchanged` if the service list still has the
    /// version `known`.
    fn guarded_instances(&self, service: GuardedService, known: Option<u64>) -> GuardedInstances {
        // After a partition, this node may lack changes from a peer, so the instances are unknown
        // until both registries match again. Peers that are down are ignored, because they send no
        // changes. Being in `self.peers` does not prove that a peer is up: the link to a hung
        // process stays open for minutes.
        let members = &self.planes.membership.view().members;
        let is_down = |peer| {
            members
                .iter()
                .any(|member| member.node == peer && member.state == membership::State::Down)
        };
        let is_outdated = |peer: &NodeId| {
            !is_down(*peer) && self.registry_lag(*peer).0.is_none_or(|lag| lag > REGISTRY_LAG_MAX)
        };
        let is_complete =
            self.lifecycle.serves() && self.is_whole() && !self.planes.naming.is_restoring();
        if !is_complete || self.peers.iter().any(is_outdated) {
            return GuardedInstances::Unknown;
        }
        let GuardedService { namespace, group, name } = service;
        let view = self.planes.naming.service(&ServiceKey { namespace, group, name });
        let version = view.map_or(0, |view| view.version);
        if known == Some(version) {
            return GuardedInstances::Unchanged;
        }
        let list = view.map(|view| view.instances.clone()).unwrap_or_default();
        let instances = Deferred::new(move || {
            list.iter().map(|it| (address(it), list.is_known_healthy(it))).collect()
        });
        GuardedInstances::Listed { version, instances }
    }
}

/// `ip:port`, followed by the cluster name if it is not the default one.
fn address(instance: &Instance) -> Arc<str> {
    let Instance { ip, port, cluster_name, .. } = instance;
    if **cluster_name == *"DEFAULT" {
        format!("{ip}:{port}").into()
    } else {
        format!("{ip}:{port} in {cluster_name}").into()
    }
}
