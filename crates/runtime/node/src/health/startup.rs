//! The startup checks. A rolling restart stops the next node as soon as this one is ready, so the
//! first "ready" must mean that redundancy is restored.

use super::assess::check;
use crate::{Node, lifecycle::Phase};
use base::Duration;
use edge::HealthCheck;
use membership::{
    EMPTY_CLUSTER_REFUSAL, Formation, InitialData, Member, Role, Stranger, VOTERS_MAX, View,
};

/// Longest wait for links to live members. It outlasts DNS caches; a link that stays broken must
/// not keep the node unready.
const LINKS_WAIT_MAX: Duration = Duration::from_secs(60);

/// Progress of a starting node.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Startup {
    pub(super) is_member: bool,
    /// Reason why the node belongs to no cluster, once it has read its disk.
    pub(super) obstacle: Option<&'static str>,
    /// Whether most members reject its cluster secret or label, and it has authenticated no peer.
    pub(super) is_secret_rejected: bool,
    /// Whether it turns clients away, because its peer certificate has expired.
    pub(super) is_certificate_expired: bool,
    /// Whether it has the replicated state of some moment, and has synchronized the registry with
    /// the peers that it reaches.
    pub(super) serves_registry: bool,
    /// Whether it still lacks the instances of serving peers. A node that was isolated at first
    /// serves without them.
    pub(super) awaits_registry: bool,
    /// Whether it has applied everything that was committed before its start.
    pub(super) has_log: bool,
    /// Whether it votes, no seat is free, or it is a member that never votes.
    pub(super) has_vote: bool,
    pub(super) has_links: bool,
    /// Whether its cache stores, if any, are in sync.
    pub(super) has_stores: bool,
}

impl Startup {
    pub(super) fn of(node: &Node) -> Self {
        let view = node.planes.membership.view();
        let voters = || view.members.iter().filter(|member| member.role == Role::Voter);
        // Until a replacement is complete, the lost node still counts towards the quorum.
        let is_replacing = node.planes.membership.is_removing_voter()
            || node.log.engine().is_some_and(|engine| engine.members().is_joint());
        let is_own_final_role =
            |it: &Member| it.is_self && it.never_votes && it.role == Role::Learner;
        Self {
            is_member: node.log.engine().is_some(),
            obstacle: (node.lifecycle.phase() == Phase::Forming).then(|| obstacle(view)),
            is_secret_rejected: node.rejections.is_secret_rejected(node.now.instant, view),
            is_certificate_expired: !node.lifecycle.serves()
                && node.certificates.is_expired_for_peers(node.now),
            serves_registry: node.lifecycle.serves(),
            awaits_registry: awaits_registry(node),
            has_log: node.lifecycle.is_caught_up(),
            has_vote: voters().any(|voter| voter.is_self) && !is_replacing
                || view.members.iter().any(is_own_final_role)
                || node.planes.membership.voters_elsewhere() >= VOTERS_MAX,
            has_links: is_linked_to_running_voters(view)
                || node.lifecycle.uptime(node.now.instant) >= LINKS_WAIT_MAX,
            has_stores: !node.planes.shards.is_starting(),
        }
    }

    pub(super) fn checks(&self) -> Vec<HealthCheck> {
        let unless = |passed: bool, problem| (!passed).then_some(problem);
        let cluster = self.obstacle.unwrap_or("its disk is not read yet");
        let log = "waits for a leader, and for the writes that it has missed";
        let registry = "waits for the instances of the other nodes";
        let vote = "waits for its vote: until then, a restart of another node could end all writes";
        let links = "cannot connect to a running voter: until then, a restart of another node could end all writes";
        let cache = "waits for its stores to start and catch up: until then, a restart of another node could stop a shard";
        let has_registry = self.serves_registry && !self.awaits_registry;
        vec![
            check("cluster", "belongs to one", unless(self.is_member, cluster)),
            check("log", "applied", unless(self.has_log, log)),
            check("registry", "synchronized", unless(has_registry, registry)),
            check("vote", "votes, or the cluster has enough voters", unless(self.has_vote, vote)),
            check("links", "waits for none", unless(self.has_links, links)),
            check("cache", "waits for no store", unless(self.has_stores, cache)),
        ]
    }
}

fn is_linked_to_running_voters(view: &View) -> bool {
    // Until the first gossip arrives, all other members are listed as down, which proves nothing.
    let has_gossip =
        view.members.iter().any(|member| !member.is_self && member.generation.is_some());
    let mut voters = view.members.iter().filter(|member| member.role == Role::Voter);
    voters.all(|voter| voter.is_linked || has_gossip && !voter.state.is_present())
}

/// Whether peers serve the registry, and that of this node has matched none of them.
fn awaits_registry(node: &Node) -> bool {
    let mut sources = node.health.registry_sources().peekable();
    sources.peek().is_some() && !sources.any(|peer| node.planes.naming.has_matched(peer))
}

/// Reason why a node has not formed or joined a cluster.
fn obstacle(view: &View) -> &'static str {
    let strangers = || view.strangers.values();
    if view.formation != Formation::Fresh {
        "waits until all founders agree"
    } else if strangers().any(|stranger| *stranger == Stranger::RefusesKey) {
        "another node does not know the secret or join token of this one: compare the secrets (spaces and a \
         byte order mark count), or create a new token with `trine cluster join-token`"
    } else if strangers().any(|stranger| matches!(stranger, Stranger::OtherEngine { .. })) {
        "another node runs another consensus engine: compare --consensus"
    } else if strangers().any(|stranger| *stranger == Stranger::OtherLabel) {
        "another node has another cluster label: compare --cluster-label"
    } else if strangers().any(|stranger| *stranger == Stranger::NotFinalized) {
        "a node with `voter = false` joins only after the upgrade is finalized: run `trine cluster finalize-upgrade`"
    } else if view.members.iter().any(|member| member.is_self && member.never_votes) {
        "waits for a cluster to join, because it has `voter = false`"
    } else {
        match view.founding.data {
            InitialData::Empty => "waits for other nodes to form a cluster with",
            InitialData::Missing => EMPTY_CLUSTER_REFUSAL,
            InitialData::Import if view.founding.is_survey => {
                "waits for the import, which begins when all nodes in `join` are running"
            }
            InitialData::Import => {
                "waits for a cluster to join: to import, it needs an empty data directory and --expect"
            }
        }
    }
}
