//! Nodes of the cluster, as seen by this node: `GET /v1/core/cluster/nodes`, `/self`, `/health`,
//! `/simple/nodes`, `/v1/ns/operator/servers`, `/v2/core/cluster/node/list`,
//! `/v2/core/cluster/node/self` and its `health`, the same under `/v3/admin/core/cluster`, and
//! `/v3/console/core/cluster/nodes`.

use super::{
    members::{self, Member},
    server_state::NACOS_VERSION,
};
use crate::{
    operation::{Context, Guard, Next, Operation, respond},
    wire::{
        error::{ApiError, ErrorCode},
        form::Form,
        response::Response,
    },
};
use access::Resource;
use serde::Serialize;
use std::collections::BTreeMap;

/// Names of the Raft groups in Nacos. Trine has a single Raft group and shows it under each of
/// these names.
const GROUPS: [&str; 4] = [
    "naming_instance_metadata",
    "naming_persistent_service",
    "naming_persistent_service_v2",
    "naming_service_metadata",
];

/// Node states that Nacos knows.
const STATES: [&str; 5] = ["STARTING", "UP", "SUSPICIOUS", "DOWN", "ISOLATION"];

#[derive(Debug)]
enum ClusterNodes {
    List(NodeFilter),
    ThisNode,
    Health,
    Addresses,
    Servers { healthy: bool },
}

#[derive(Debug)]
pub(crate) struct NodeFilter {
    /// Only nodes whose address starts with this prefix are listed. An empty prefix selects all
    /// nodes.
    prefix: String,
    state: Option<&'static str>,
}

pub(crate) fn list(form: &Form) -> Result<Operation, ApiError> {
    let prefix =
        form.non_blank("keyword").or_else(|| form.non_blank("address")).unwrap_or_default();
    let state = form.non_blank("state").map(|name| {
        STATES.into_iter().find(|state| state.eq_ignore_ascii_case(name)).ok_or_else(|| {
            ApiError::plain(format!("Illegal state: {name}")).with_code(ErrorCode::StateIllegal)
        })
    });
    Ok(ClusterNodes::List(NodeFilter { prefix: prefix.to_owned(), state: state.transpose()? })
        .into_operation())
}

pub(crate) fn this_node(_: &Form) -> Result<Operation, ApiError> {
    Ok(ClusterNodes::ThisNode.into_operation())
}

pub(crate) fn health(_: &Form) -> Result<Operation, ApiError> {
    Ok(ClusterNodes::Health.into_operation())
}

pub(crate) fn addresses(_: &Form) -> Result<Operation, ApiError> {
    Ok(ClusterNodes::Addresses.into_operation())
}

pub(crate) fn servers(form: &Form) -> Result<Operation, ApiError> {
    Ok(ClusterNodes::Servers { healthy: form.flag("healthy", false)? }.into_operation())
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct NodeInfo {
    ip: String,
    port: u16,
    state: &'static str,
    extend_info: ExtendInfo,
    address: String,
    fail_access_cnt: u32,
    abilities: Abilities,
    grpc_report_enabled: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ExtendInfo {
    /// Set to the current time. Absent for a peer to which this node has no connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_refresh_time: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    raft_meta_data: Option<RaftMetaData>,
    #[serde(skip_serializing_if = "Option::is_none")]
    raft_port: Option<String>,
    ready_to_upgrade: bool,
    support_gray_model: bool,
    version: &'static str,
}

#[derive(Clone, Serialize)]
#[serde(rename_all = "camelCase")]
struct RaftMetaData {
    meta_data_map: BTreeMap<&'static str, Group>,
}

#[derive(Clone, Serialize)]
#[serde(rename_all = "camelCase")]
struct Group {
    leader: Option<String>,
    raft_group_member: Vec<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Abilities {
    remote_ability: RemoteAbility,
    config_ability: ConfigAbility,
    naming_ability: NamingAbility,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RemoteAbility {
    support_remote_connection: bool,
    grpc_report_enabled: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ConfigAbility {
    support_remote_metrics: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct NamingAbility {
    support_jraft: bool,
}

impl ClusterNodes {
    fn into_operation(self) -> Operation {
        let guard = match self {
            // As in Nacos, these requests need no login. Scripts use `Health` as a health check,
            // and `Addresses` reveals no more than `/serverlist`, which needs no login either.
            Self::Health | Self::Addresses => Guard::Ready,
            // These require a login, unlike in Nacos, because the response reveals the leader and
            // the nodes' internal addresses.
            Self::List(_) | Self::ThisNode | Self::Servers { .. } => {
                Guard::read_node(Resource::Server)
            }
        };
        Operation::new(guard, move |context| self.run(context))
    }

    fn run(&self, context: &Context<'_>) -> Next {
        let members = members::list(context);
        let raft_metadata = raft_metadata(&members);
        let now_ms = context.now.unix_ms;
        let node_info = |member: &Member| node_info(member, &raft_metadata, now_ms);
        let this_node =
            || members.iter().find(|member| member.is_self).expect("this node is listed");
        respond(match self {
            Self::List(filter) => {
                let selected = members.iter().filter(|member| filter.matches(member));
                context.transport.data(selected.map(node_info).collect::<Vec<_>>())
            }
            Self::ThisNode => context.transport.data(node_info(this_node())),
            Self::Health => context.transport.data(this_node().state),
            Self::Addresses => {
                context.transport.data(members.iter().map(Member::address).collect::<Vec<_>>())
            }
            Self::Servers { healthy } => {
                #[derive(Serialize)]
                struct Servers {
                    servers: Vec<NodeInfo>,
                }
                let selected = members.iter().filter(|member| !*healthy || member.state == "UP");
                Response::json(&Servers { servers: selected.map(node_info).collect() })
            }
        })
    }
}

impl NodeFilter {
    fn matches(&self, member: &Member) -> bool {
        member.address().starts_with(&self.prefix)
            && self.state.is_none_or(|state| state == member.state)
    }
}

/// Leader and voters, as far as they are known.
fn raft_metadata(members: &[Member]) -> Option<RaftMetaData> {
    let address = |member: &Member| member.peer.as_ref().map(ToString::to_string);
    let voters = members.iter().filter(|member| member.is_voter);
    let raft_group_member: Vec<String> = voters.filter_map(address).collect();
    let leader = members.iter().find(|member| member.is_leader).and_then(address);
    if raft_group_member.is_empty() {
        return None;
    }
    let group = Group { leader, raft_group_member };
    Some(RaftMetaData { meta_data_map: GROUPS.map(|name| (name, group.clone())).into() })
}

fn node_info(member: &Member, raft_metadata: &Option<RaftMetaData>, now_ms: u64) -> NodeInfo {
    NodeInfo {
        ip: member.host().to_owned(),
        port: member.port(),
        state: member.state,
        extend_info: ExtendInfo {
            last_refresh_time: member.is_linked.then_some(now_ms),
            raft_meta_data: raft_metadata.clone(),
            raft_port: member.peer.as_ref().map(|address| address.port.to_string()),
            ready_to_upgrade: true,
            support_gray_model: true,
            version: NACOS_VERSION,
        },
        address: member.address(),
        fail_access_cnt: 0,
        abilities: Abilities {
            remote_ability: RemoteAbility {
                support_remote_connection: true,
                grpc_report_enabled: true,
            },
            config_ability: ConfigAbility { support_remote_metrics: false },
            naming_ability: NamingAbility { support_jraft: true },
        },
        grpc_report_enabled: true,
    }
}
