//! Members of the cluster, as shown to Nacos's clients and consoles.

use crate::operation::Context;
use base::NodeId;
use edge::{HostPort, NodePhase, Views};
use membership::State;

pub(crate) struct Member {
    /// Address at which clients reach the member, if it is known.
    pub(crate) api: Option<HostPort>,
    /// Address at which other nodes reach the member, if it is known.
    pub(crate) peer: Option<HostPort>,
    /// Name of the node, shown if no address is known.
    pub(crate) name: String,
    /// Nacos's name for the state.
    pub(crate) state: &'static str,
    pub(crate) is_voter: bool,
    pub(crate) is_leader: bool,
    /// Whether the member is this node, or this node has a connection to the member.
    pub(crate) is_linked: bool,
    pub(crate) is_self: bool,
}

impl Member {
    /// Host of the `api` address, or else of the `peer` address. If neither is known, returns the
    /// name of the node.
    pub(crate) fn host(&self) -> &str {
        let address = self.api.as_ref().or(self.peer.as_ref());
        address.map_or(&self.name, |address| &address.host)
    }

    /// Port for clients; 0 if it is unknown.
    pub(crate) fn port(&self) -> u16 {
        self.api.as_ref().map_or(0, |address| address.port)
    }

    pub(crate) fn address(&self) -> String {
        match &self.api {
            Some(address) => address.to_string(),
            None => format!("{}:0", self.host()),
        }
    }

    /// The member's line in the response of `/serverlist`; `None` if its address for clients is
    /// unknown.
    pub(crate) fn line(&self) -> Option<String> {
        self.api.as_ref().map(|address| format!("{address}\n"))
    }

    /// Whether a client should try to connect to the member.
    pub(crate) fn is_usable(&self) -> bool {
        ["UP", "SUSPICIOUS"].contains(&self.state) || self.is_self
    }
}

/// Nacos's name for the state of this node.
pub(crate) fn this_node_state(state: NodePhase) -> &'static str {
    match state {
        NodePhase::Starting => "STARTING",
        NodePhase::Ready => "UP",
        NodePhase::Draining => "DOWN",
    }
}

/// Returns all members that have not left the cluster, ordered by id. The list always contains this
/// node.
pub(crate) fn list(context: &Context<'_>) -> Vec<Member> {
    let local = context.facts.local;
    let local_address =
        || HostPort { host: local.ip().to_canonical().to_string(), port: local.port() };
    let this_node_state = this_node_state(context.views.state());
    let view = context.views.cluster();
    let members = view.iter().flat_map(|view| &view.members);
    let mut list: Vec<Member> = members
        .filter(|member| member.is_self || member.state != State::Left)
        .map(|member| {
            let address = |address: &membership::Address| HostPort::parse(address.as_str());
            let api = member.api.as_ref().and_then(address);
            Member {
                api: if member.is_self { api.or_else(|| Some(local_address())) } else { api },
                peer: member.peer.as_ref().and_then(address),
                name: member.node.to_string(),
                state: if member.is_self { this_node_state } else { state(member.state) },
                is_voter: member.role == membership::Role::Voter,
                is_leader: member.is_leader,
                is_linked: member.is_self || member.is_linked,
                is_self: member.is_self,
            }
        })
        .collect();
    if !list.iter().any(|member| member.is_self) {
        let (api, name) = (Some(local_address()), context.facts.connection.node.to_string());
        let (state, peer) = (this_node_state, None);
        let this_node = Member {
            api,
            peer,
            name,
            state,
            is_voter: false,
            is_leader: false,
            is_linked: true,
            is_self: true,
        };
        list.insert(0, this_node);
    }
    list
}

/// Address at which clients reach `node`. If `node` is not in `members`, returns the node's name
/// instead.
pub(crate) fn address_of(members: &[Member], node: NodeId) -> String {
    let name = node.to_string();
    members.iter().find(|member| member.name == name).map_or(name, Member::address)
}

fn state(state: State) -> &'static str {
    match state {
        State::Alive => "UP",
        State::Suspect => "SUSPICIOUS",
        State::Down | State::Left => "DOWN",
    }
}

/// Returns the address of another alive member, to which a client can be redirected. Successive
/// values of `turn` select the members in rotation. Members that start, lag or stop are chosen only
/// if none is serving.
pub(crate) fn next_alive_member(views: &impl Views, turn: u64) -> Option<HostPort> {
    let view = views.cluster()?;
    let health = views.health();
    if health.is_in_minority {
        // The members that seem alive are on the same side.
        return None;
    }
    let serving = &health.serving_peers;
    let alive: Vec<HostPort> = view
        .members
        .iter()
        .filter(|member| !member.is_self && member.state == State::Alive)
        .filter(|member| serving.is_empty() || serving.contains(&member.node))
        .filter_map(|member| HostPort::parse(member.api.as_ref()?.as_str()))
        .collect();
    let at = turn.checked_rem(alive.len() as u64)?;
    alive.into_iter().nth(usize::try_from(at).ok()?)
}
