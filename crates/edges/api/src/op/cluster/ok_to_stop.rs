//! GET /v1/cluster/ok-to-stop: whether the other nodes can serve all that is served now.
//!
//! Gossip and the map are seconds behind a failure. So a node counts only if it answers GET
//! /v1/cluster/redundancy now. Nodes may serve only because a stopping node connects them, so they
//! must also reach each other.

use crate::{
    all_nodes::{self, Merge, Responses},
    names,
    op::cache,
    operation::{Context, HttpRequest, Plan, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{CacheStore, NodeRedundancy, OkToStop, Redundancy, StoreHealth};
use base::NodeId;
use edge::{HealthState, Right};
use membership::Role;
use shards::{Acks, Shard, ShardId};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const REDUNDANCY_PATH: &str = "/v1/cluster/redundancy";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let nodes = request.params.required("nodes", "names of nodes, separated by commas")?;
    let accepts_pause =
        request.params.take_as("accept_pause", "`true` or `false`")?.unwrap_or(false);
    let node_only = request.node_only;
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), move |cx| {
        if node_only {
            let why = "the check needs the answers of all nodes";
            return Err(Problem::invalid("nothing was checked", why, "leave `node` out"));
        }
        let stopping = nodes.split(',').map(|name| names::current_member(name, cx.views));
        let stopping = stopping.collect::<Result<BTreeSet<NodeId>, Problem>>()?;
        all_nodes::read(cx, REDUNDANCY_PATH.into(), move |cx, responses| {
            let mut check = Check {
                stopping,
                answers: by_node(responses),
                reasons: Vec::new(),
                pauses: Vec::new(),
            };
            if !check.stopping.iter().any(|node| runs_manual_stores(cx, *node)) {
                return json(&check.run(cx, accepts_pause));
            }
            all_nodes::read(cx, cache::status::PATH.into(), move |cx, responses| {
                check.check_manual_caches(cx, &responses);
                json(&check.run(cx, accepts_pause))
            })
        })
    }))
}

pub(crate) fn parse_redundancy(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Server);
    Ok(all_nodes::plan::<Redundancy>(request, right, |cx| {
        let cluster = cx.views.cluster();
        let unlinked = cluster.iter().flat_map(|view| &view.members).filter(|it| !it.is_linked);
        let own = NodeRedundancy {
            node: cx.node_name(),
            serving: cx.views.health().state == HealthState::Serving,
            shards: cx.views.shards().copies.iter().copied().collect(),
            unlinked: cx.names().of_all(unlinked.map(|member| &member.node)),
        };
        json(&Redundancy { nodes: vec![own], silent: Vec::new() })
    }))
}

fn runs_manual_stores(cx: &Context<'_>, node: NodeId) -> bool {
    cx.views.cluster().is_some_and(|view| view.with_stores.contains(&node))
        && !cx.views.shards().nodes.contains_key(&node)
}

/// The answer of each node. Its name cannot identify it: a replacement has the name of a lost voter
/// before it has its vote.
pub(super) fn by_node(responses: Responses) -> BTreeMap<NodeId, NodeRedundancy> {
    let found = responses.found.into_iter().filter(|(_, response)| response.status == 200);
    let answers = found.filter_map(|(node, response)| {
        let mut part: Redundancy = serde_json::from_slice(response.body.as_bytes()).ok()?;
        Some((node, part.nodes.pop()?))
    });
    answers.collect()
}

struct Check {
    stopping: BTreeSet<NodeId>,
    answers: BTreeMap<NodeId, NodeRedundancy>,
    /// Objections that waiting, a repair or stopping fewer nodes can remove.
    reasons: Vec<String>,
    /// See [`OkToStop::pauses`].
    pauses: Vec<String>,
}

impl Check {
    fn run(mut self, cx: &Context<'_>, accepts_pause: bool) -> OkToStop {
        match cx.views.cluster() {
            Some(cluster) => {
                let shards = cx.views.shards();
                self.check_voters(&cluster, &shards.map);
                self.check_links(&cluster);
                for (id, shard) in &shards.map.shards {
                    self.check_shard(*id, shard, &shards);
                }
                self.check_single_store(&cluster, &shards);
            }
            None => self.reasons.push("this node belongs to no cluster yet".to_owned()),
        }
        let Self { mut reasons, pauses, .. } = self;
        if !accepts_pause {
            reasons.extend(pauses.iter().cloned());
        }
        OkToStop { ok: reasons.is_empty(), reasons, pauses }
    }

    /// The answer of a node that serves, and does not stop.
    fn remaining(&self, node: NodeId) -> Option<&NodeRedundancy> {
        self.answers.get(&node).filter(|it| it.serving && !self.stopping.contains(&node))
    }

    fn count_remaining(&self, nodes: &BTreeSet<NodeId>) -> usize {
        nodes.iter().filter_map(|node| self.remaining(*node)).count()
    }

    fn check_voters(&mut self, cluster: &membership::View, map: &shards::Map) {
        let voters = cluster.members.iter().filter(|member| member.role == Role::Voter);
        let voters: BTreeSet<NodeId> = voters.map(|member| member.node).collect();
        let quorum = voters.len() / 2 + 1;
        let mut needed = quorum;
        if quorum == voters.len() && voters.intersection(&self.stopping).count() == 1 {
            self.pauses.push(
                "the quorum needs every voter, because there are fewer than three".to_owned(),
            );
            needed -= 1;
        }
        let serving = self.count_remaining(&voters);
        if serving < needed {
            self.reasons.push(format!(
                "the quorum is {quorum}, but {serving} of the other voters would serve"
            ));
        }
        if cluster.is_joint {
            self.reasons
                .push("the voters are changing, and the former ones are still needed".to_owned());
        }
        let keeps_leases = |list: &BTreeSet<NodeId>| {
            list.is_empty() || *list == voters || 2 * self.count_remaining(list) > list.len()
        };
        if self.reasons.is_empty() && !map.voters.lists().all(keeps_leases) {
            self.reasons.push("the cache's leases still depend on a former voter".to_owned());
        }
    }

    /// Every link between remaining nodes counts, even if a quorum could do without it: it is not
    /// known which of them will lead, or which replica will take over.
    fn check_links(&mut self, cluster: &membership::View) {
        for member in &cluster.members {
            let Some(own) = self.remaining(member.node) else { continue };
            let lost = cluster.members.iter().filter_map(|other| {
                let name = &self.remaining(other.node)?.node;
                // A link that drops messages stays open for a while, or even for good.
                let is_silent = member.unreachable.contains(&other.node);
                (is_silent || own.unlinked.contains(name)).then_some(name.as_str())
            });
            let lost = lost.collect::<Vec<_>>().join(", ");
            if !lost.is_empty() {
                let reason = format!("{} has no working link to {lost}", own.node);
                self.reasons.push(reason);
            }
        }
    }

    fn check_shard(&mut self, id: ShardId, shard: &Shard, view: &shards::View) {
        let stopping =
            shard.stores.iter().filter(|store| self.stopping.contains(&store.node)).count();
        if stopping == 0 {
            return;
        }
        let policy = view.map.policy(shard);
        let mut needed = 1 + usize::from(policy.acks.needs_replica());
        let nodes = view.nodes.values().filter(|node| node.stores.cache == shard.cache).count();
        let possible = nodes.min(usize::from(policy.replicas) + 1).max(shard.stores.len());
        if possible <= needed && stopping == 1 {
            self.pauses.push(match policy.acks {
                Acks::Primary => {
                    format!("shard {id} has no replica, so its keys would be unavailable")
                }
                Acks::Replica => {
                    format!("shard {id} needs two replicas to accept writes while a node is down")
                }
                Acks::Durable => format!(
                    "shard {id} needs two replicas to serve reads and writes while a node is down"
                ),
            });
            needed = possible - 1;
        } else if shard.in_sync.is_empty() {
            // It already rejects whatever needs a replica.
            needed = 1;
        }
        let listed = shard.stores.iter().filter(|store| shard.is_listed(**store));
        let copies = listed
            .filter_map(|store| self.remaining(store.node))
            .filter(|node| node.shards.contains(&id))
            .count();
        if copies < needed {
            self.reasons.push(match copies {
                0 => format!("shard {id} has no in-sync copy on another serving node"),
                _ => format!(
                    "shard {id} needs two in-sync copies on other serving nodes, but has one"
                ),
            });
        }
    }

    fn check_single_store(&mut self, cluster: &membership::View, shards: &shards::View) {
        if let Some(node) = cluster.cache
            && self.stopping.contains(&node)
            && !shards.nodes.contains_key(&node)
        {
            self.pauses.push(format!("{} has the only copy of the cache", cluster.names.of(node)));
        }
    }

    /// `responses` are those of all nodes to `GET /v1/cache`.
    fn check_manual_caches(&mut self, cx: &Context<'_>, responses: &Responses) {
        let manual = self.stopping.iter().filter(|node| runs_manual_stores(cx, **node));
        let caches = manual.filter_map(|node| cache::Cache::of_node(cx.views, *node));
        let caches: BTreeMap<_, _> = caches.map(|cache| (cache.name.clone(), cache)).collect();
        for cache in caches.values() {
            match cache::status::of_responses(&cx.with_cache(Some(cache)), responses.clone()) {
                Ok(Some(status)) => self.check_manual_stores(cx, &status.stores),
                Ok(None) | Err(_) => self.reasons.push("the cache does not answer".to_owned()),
            }
        }
    }

    /// In `manual` mode, a primary does not hand over when it stops. So all slots must already
    /// belong to healthy stores elsewhere.
    fn check_manual_stores(&mut self, cx: &Context<'_>, stores: &[CacheStore]) {
        let stopping = cx.names().of_all(&self.stopping);
        for owner in stores.iter().filter(|store| !store.slots.is_empty()) {
            let name = &owner.name;
            let is_stopping = owner.node.as_ref().is_some_and(|node| stopping.contains(node));
            let has_replica = owner.id.is_some() && stores.iter().any(|it| it.primary == owner.id);
            if is_stopping && has_replica {
                self.reasons
                    .push(format!("{name} owns slots: send `CLUSTER FAILOVER` to its replica"));
            } else if is_stopping {
                self.pauses
                    .push(format!("{name} has no replica, so its keys would be unavailable"));
            } else if owner.health != StoreHealth::Ok {
                self.reasons.push(format!("{name} owns slots, but does not answer"));
            }
        }
    }
}

impl Merge for Redundancy {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self { nodes: parts.into_iter().flat_map(|part| part.nodes).collect(), silent }
    }
}
