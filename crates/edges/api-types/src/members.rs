//! Cluster and members.

use crate::dates::rfc3339;
use base::NodeId;
use membership::{Admission, ClientCount, Formation, Role, State, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Cluster, as seen by the node that answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cluster {
    /// Id of the cluster. Absent if the node belongs to none.
    pub id: Option<String>,
    /// Progress of the node in forming or joining a cluster. `fresh`: it belongs to no cluster.
    /// `adopted`: it has accepted the list of founding nodes. `formed`: all founding nodes have
    /// accepted that list, so the cluster exists. `joining`: it is joining an existing cluster, or
    /// has joined it.
    #[schemars(extend("enum" = ["fresh", "adopted", "formed", "joining"]))]
    pub formation: String,
    /// Consensus engine: `raft`, `paxos` or `zab`. Absent until the node has read its disk.
    pub consensus: Option<String>,
    /// Newest protocol version that the cluster's data needs. A release that cannot read it can no
    /// longer run in this cluster. Absent until the node has read its disk.
    pub protocol: Option<u16>,
    /// Members, by node.
    pub members: Vec<Member>,
    /// Valid join tokens, by id.
    pub tokens: Vec<JoinToken>,
}

/// Member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Member {
    /// Name of the node. Its id until the cluster has granted a name.
    pub node: String,
    /// Id of the node, which never changes. Requests accept it in place of the name.
    pub id: String,
    /// `alive`, `suspect`, `down` or `left`.
    #[schemars(extend("enum" = ["alive", "suspect", "down", "left"]))]
    pub state: String,
    /// `voter`, `learner` or `none`.
    #[schemars(extend("enum" = ["voter", "learner", "none"]))]
    pub role: String,
    /// Whether the node stays a learner, because it has the setting `voter = false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_votes: bool,
    /// Whether the node is the leader, as far as is known.
    pub leader: bool,
    /// Whether this is the node that answers.
    #[serde(rename = "self")]
    pub is_self: bool,
    /// Whether the answering node has a working link to this member. Always true for itself.
    pub linked: bool,
    /// Running nodes to which this member has no working link. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub broken_links: Vec<String>,
    /// Whether the node runs the cache.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cache: bool,
    /// Address for other nodes.
    pub peer: Option<String>,
    /// Address for clients.
    pub api: Option<String>,
    /// Start time of the node.
    pub started_at: Option<String>,
    /// Version of Trine that the node runs, or ran when it was last heard of. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Time by which the registry of the answering node may lag behind this member, in
    /// milliseconds. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_ms: Option<u64>,
    /// Round-trip time from the answering node to this member, in microseconds. Absent if unknown,
    /// or if the link is down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_trip_us: Option<u64>,
    /// Number of log entries that the member still lacks. The leader knows it for all members,
    /// other nodes only for themselves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_behind: Option<u64>,
    /// Number of clients that use this member: gRPC SDKs, and the addresses of old SDKs that wait
    /// for changes over HTTP or UDP. `clients`, `streams` and `subscriptions` are present only with
    /// `clients=true`, and only if the member answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<u32>,
    /// Number of gRPC SDKs among these clients. Only these can be asked to move to another member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub streams: Option<u32>,
    /// Number of subscriptions to services by these clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subscriptions: Option<u32>,
}

/// Valid join token, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JoinToken {
    /// Id of the token.
    pub id: String,
    /// Time at which the token expires.
    pub expires_at: String,
    /// Whether any number of nodes can join with it.
    #[serde(default)]
    pub reusable: bool,
    /// Node that has joined with this token, if the token is not reusable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used_by: Option<String>,
}

/// Request for a join token.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JoinTokenOptions {
    /// Validity in seconds. The default is one day.
    #[serde(default)]
    pub ttl_s: Option<u64>,
    /// Whether any number of nodes can join with the token. If false, only one node can.
    #[serde(default)]
    pub reusable: bool,
}

/// New join token.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NewJoinToken {
    /// The token, to be saved in the file that `--token-file` names. It is shown only once.
    pub token: String,
    /// Time at which the token expires.
    pub expires_at: String,
    /// Shell command that starts a new node and joins it to the cluster. Absent if the address of
    /// this node is unknown.
    pub join: Option<String>,
}

impl std::fmt::Debug for NewJoinToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewJoinToken").field("expires_at", &self.expires_at).finish_non_exhaustive()
    }
}

/// Request to declare a silent node dead, and its response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeadNode {
    /// Name or id of the node.
    pub node: String,
}

/// Request to change the leader, and its response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Leadership {
    /// In the request, the node that is to become leader. In the response, the current leader.
    pub node: String,
}

impl Cluster {
    /// Converts the cluster view to the API type. `None` means that the node belongs to no cluster
    /// yet.
    pub fn of(view: Option<&View>) -> Self {
        let Some(view) = view else {
            let (id, formation) = (None, "fresh".to_owned());
            return Self {
                id,
                formation,
                consensus: None,
                protocol: None,
                members: Vec::new(),
                tokens: Vec::new(),
            };
        };
        let formation = match view.formation {
            Formation::Fresh => "fresh",
            Formation::Adopted { .. } => "adopted",
            Formation::Formed { .. } => "formed",
            Formation::Joining { .. } => "joining",
        };
        let token = |(id, token): (&membership::TokenId, &membership::Token)| JoinToken {
            id: id.to_string(),
            expires_at: rfc3339(token.expires_ms),
            reusable: token.admits == Admission::All,
            used_by: match token.admits {
                Admission::Node(node) => Some(view.names.of(node)),
                Admission::All | Admission::First => None,
            },
        };
        let mut members: Vec<_> = view.members.iter().map(|it| Member::of(it, view)).collect();
        members.sort_by(|one, other| name_order(&one.node).cmp(&name_order(&other.node)));
        Self {
            id: view.formation.cluster().map(|id| id.to_string()),
            formation: formation.to_owned(),
            consensus: Some(view.me.engine.to_string()),
            protocol: Some(view.protocol),
            members,
            tokens: view.tokens.iter().map(token).collect(),
        }
    }
}

/// Sorts alphabetically, but `n9` before `n10`.
fn name_order(name: &str) -> (&str, usize, &str) {
    (name.trim_end_matches(|it: char| it.is_ascii_digit()), name.len(), name)
}

impl Cluster {
    /// Adds the round-trip time of each member, and the lag of its registry and log.
    pub fn with_lags(mut self, status: &edge::Status) -> Self {
        for (node, lag) in &status.lags {
            if let Some(member) = self.member(*node) {
                member.lag_ms = u64::try_from(lag.as_millis()).ok();
            }
        }
        for (node, round_trip) in &status.round_trips {
            if let Some(member) = self.member(*node).filter(|member| member.linked) {
                member.round_trip_us = u64::try_from(round_trip.as_micros()).ok();
            }
        }
        for (node, behind) in &status.behind {
            if let Some(member) = self.member(*node) {
                member.log_behind = Some(*behind);
            }
        }
        self
    }

    /// Adds the number of clients of each member.
    pub fn with_clients(mut self, counts: &[ClientCount]) -> Self {
        for count in counts {
            if let Some(member) = self.member(count.node) {
                member.clients = Some(count.streams.saturating_add(count.http_clients));
                member.streams = Some(count.streams);
                member.subscriptions = Some(count.subscriptions);
            }
        }
        self
    }

    fn member(&mut self, node: NodeId) -> Option<&mut Member> {
        let id = node.to_string();
        self.members.iter_mut().find(|member| member.id == id)
    }
}

impl Member {
    fn of(member: &membership::Member, view: &View) -> Self {
        let text = |address: &membership::Address| address.as_str().to_owned();
        let state = match member.state {
            State::Alive => "alive",
            State::Suspect => "suspect",
            State::Down => "down",
            State::Left => "left",
        };
        let role = match member.role {
            Role::Voter => "voter",
            Role::Learner => "learner",
            Role::None => "none",
        };
        let broken = || view.members.iter().filter(|other| member.has_broken_link_to(other));
        Self {
            node: view.names.of(member.node),
            id: member.node.to_string(),
            state: state.to_owned(),
            role: role.to_owned(),
            never_votes: member.never_votes,
            leader: member.is_leader,
            is_self: member.is_self,
            linked: member.is_self || member.is_linked && !broken().any(|other| other.is_self),
            broken_links: view.names.of_all(broken().map(|other| &other.node)),
            cache: view.cache == Some(member.node),
            peer: member.peer.as_ref().map(text),
            api: member.api.as_ref().map(text),
            started_at: member.started_ms.map(rfc3339),
            version: member.version.as_deref().map(str::to_owned),
            lag_ms: None,
            round_trip_us: None,
            log_behind: None,
            clients: None,
            streams: None,
            subscriptions: None,
        }
    }
}
