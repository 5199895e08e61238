//! Distribution of the clients over the nodes, and requests to move them:
//! `GET /v2/core/loader/current`, `cluster`, `reloadCurrent`, `reloadClient`, `smartReloadCluster`.
//! The same paths exist under `/v3/admin`, where requests that move clients are `POST`.
//!
//! A client that is asked to move gets the address of another node. SDKs connect there and restore
//! their registrations and subscriptions.
//!
//! Each node counts its own clients, and reports the count on request. If a node does not reply:
//! - `cluster` omits that node and sets `completed` to false.
//! - `smartReloadCluster` balances the other nodes, and returns a failure that lists the missing
//!   node.

use super::members;
use crate::{
    operation::{Context, Guard, Next, Operation, Step, respond},
    wire::{
        dates,
        error::{ApiError, ErrorFormat},
        form::Form,
        paging::{LIST_ENTRIES_MAX, too_long},
        response::Response,
    },
};
use base::NodeId;
use edge::{
    ConnectedClient, HostPort, MoveClients,
    ask::{self, Gathered},
};
use http::StatusCode;
use membership::{ClientCount, TOLERANCE};
use serde::Serialize;
use std::collections::BTreeMap;

pub(crate) fn current(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(guard(), |_| {
        let request = ask::host::Clients { limit: LIST_ENTRIES_MAX + 1 };
        Step::ask(request, |_, clients| {
            if clients.len() > LIST_ENTRIES_MAX {
                return Err(too_long(LIST_ENTRIES_MAX, "clients", "loader/cluster counts them"));
            }
            respond(connections(&clients))
        })
    }))
}

pub(crate) fn cluster(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(guard(), |context| {
        let request = ask::CountClients { by: context.quota_owner() };
        Step::ask(request, |context, counts| respond(cluster_load(context, &counts.found)))
    }))
}

pub(crate) fn reload(form: &Form) -> Result<Operation, ApiError> {
    let count = form.non_blank("count").ok_or_else(|| ApiError::required("count"))?;
    let stay = count.parse().ok().filter(|count| *count > 0).ok_or_else(|| {
        ApiError::plain("Param 'count' is illegal, the value should be a number above 0.")
    })?;
    Ok(move_clients(MoveClients::AllBut { stay, to: redirect_address(form)? }))
}

pub(crate) fn reload_client(form: &Form) -> Result<Operation, ApiError> {
    let name = form.non_blank("connectionId").ok_or_else(|| ApiError::required("connectionId"))?;
    Ok(move_clients(MoveClients::One { name: name.to_owned(), to: redirect_address(form)? }))
}

pub(crate) fn balance(form: &Form) -> Result<Operation, ApiError> {
    let tolerance = form.non_blank("loaderFactor").map_or(Ok(TOLERANCE), parse_factor)?;
    Ok(Operation::new(guard(), move |context| rebalance(context, tolerance)))
}

/// Parses a factor from 0 to 1 and returns it in thousandths. Accepts Java's suffixes `f` and `d`,
/// because Nacos's own default is written `0.1f`.
fn parse_factor(text: &str) -> Result<u32, ApiError> {
    let number = text.trim_end_matches(['f', 'F', 'd', 'D']).parse::<f64>().ok();
    let number = number.filter(|number| (0.0..=1.0).contains(number)).ok_or_else(|| {
        ApiError::plain("Param 'loaderFactor' is illegal, it should be a number from 0 to 1.")
    })?;
    Ok((number * 1000.0).round() as u32)
}

/// Address to which the clients should connect, if the request contains one.
fn redirect_address(form: &Form) -> Result<Option<HostPort>, ApiError> {
    let Some(text) = form.non_blank("redirectAddress") else { return Ok(None) };
    HostPort::parse(text).map(Some).ok_or_else(|| {
        ApiError::plain("Param 'redirectAddress' is illegal, it should be format as 'ip:port'")
    })
}

/// Requires an administrator, because the requests show clients of all namespaces and move them.
fn guard() -> Guard {
    Guard::administer(edge::Source::Node)
}

fn move_clients(clients: MoveClients) -> Operation {
    Operation::new(guard(), |_| {
        Step::ask(ask::host::Move { clients }, |context, _| {
            respond(success_response(context, "success"))
        })
    })
}

/// `tolerance` is the fraction by which a node may exceed its share of the clients, in thousandths.
fn rebalance(context: &Context<'_>, tolerance: u32) -> Next {
    let count = ask::CountClients { by: context.quota_owner() };
    Step::ask(count, move |context, Gathered { found: counts, mut silent }| {
        let moves = membership::plan_rebalance(&counts, tolerance);
        if moves.is_empty() {
            return rebalance_response(context, &silent);
        }
        Step::ask(ask::Rebalance { by: context.quota_owner(), moves }, move |context, moved| {
            silent.extend(moved.silent);
            rebalance_response(context, &silent)
        })
    })
}

/// Success response without data. In v3, the envelope's `data` is `null`. In v2, the body is the
/// plain `text`.
fn success_response(context: &Context<'_>, text: &'static str) -> Response {
    if context.transport.has_envelope() { Response::json(&()) } else { Response::text(text) }
}

/// Response to a rebalance. If nodes did not reply, the response is a failure that lists them.
/// Official Nacos only answers `Fail` in v2.
fn rebalance_response(context: &Context<'_>, silent: &[NodeId]) -> Next {
    if silent.is_empty() {
        return respond(success_response(context, "Ok"));
    }
    let members = members::list(context);
    let names: Vec<String> =
        silent.iter().map(|node| members::address_of(&members, *node)).collect();
    let text = format!("{} did not answer: only the others were balanced", names.join(", "));
    if context.transport.has_envelope() {
        return Err(ApiError::new(
            ErrorFormat::Plain,
            StatusCode::INTERNAL_SERVER_ERROR,
            500,
            text,
        ));
    }
    respond(Response::text(format!("Fail: {text}")))
}

fn connections(clients: &[ConnectedClient]) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Connection<'a> {
        traced: bool,
        meta_info: ClientInfo<'a>,
    }
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct ClientInfo<'a> {
        connect_type: &'static str,
        client_ip: String,
        remote_ip: String,
        remote_port: u16,
        local_port: u16,
        version: &'a str,
        connection_id: &'a str,
        create_time: String,
        app_name: &'a str,
    }
    let connections: BTreeMap<&str, Connection<'_>> = clients
        .iter()
        .map(|client| {
            let ip = client.remote.ip().to_canonical().to_string();
            let meta_info = ClientInfo {
                connect_type: "GRPC",
                client_ip: ip.clone(),
                remote_ip: ip,
                remote_port: client.remote.port(),
                local_port: client.local.port(),
                version: &client.agent,
                connection_id: &client.name,
                create_time: dates::iso(client.since_ms),
                app_name: &client.application,
            };
            (client.name.as_str(), Connection { traced: false, meta_info })
        })
        .collect();
    Response::json(&connections)
}

/// Number of clients of one node. In v2 all values are strings.
#[derive(Serialize)]
#[serde(untagged, rename_all_fields = "camelCase")]
enum NodeLoad {
    V2 {
        address: String,
        metric: LoadMetric<String>,
    },
    V3 {
        address: String,
        #[serde(flatten)]
        metric: LoadMetric<u32>,
    },
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LoadMetric<N> {
    sdk_con_count: N,
    con_count: N,
    #[serde(skip_serializing_if = "Option::is_none")]
    load: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cpu: Option<String>,
}

impl NodeLoad {
    fn of(address: String, count: &ClientCount, v3: bool) -> Self {
        let text = |thousandths| format!("{:?}", f64::from(thousandths) / 1000.0);
        let (load, cpu) =
            (count.busy.map(|busy| text(busy.load)), count.busy.map(|busy| text(busy.cpu)));
        let ClientCount { streams, connections, .. } = *count;
        if v3 {
            let metric = LoadMetric { sdk_con_count: streams, con_count: connections, load, cpu };
            return Self::V3 { address, metric };
        }
        let (sdk_con_count, con_count) = (streams.to_string(), connections.to_string());
        Self::V2 { address, metric: LoadMetric { sdk_con_count, con_count, load, cpu } }
    }
}

/// Number of clients of each node that replied.
fn cluster_load(context: &Context<'_>, counts: &[ClientCount]) -> Response {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct ClusterLoad {
        detail: Vec<NodeLoad>,
        member_count: usize,
        metrics_count: usize,
        completed: bool,
        max: u32,
        min: u32,
        avg: u32,
        threshold: serde_json::Value,
        total: u32,
    }
    let v3 = context.transport.has_envelope();
    let members = members::list(context);
    let mut by_address: Vec<(String, &ClientCount)> =
        counts.iter().map(|count| (members::address_of(&members, count.node), count)).collect();
    by_address.sort_by(|(address, _), (other, _)| address.cmp(other));
    let streams = || counts.iter().map(|count| count.streams);
    let total = streams().fold(0, u32::saturating_add);
    let avg = total.checked_div(u32::try_from(counts.len()).unwrap_or(u32::MAX)).unwrap_or(0);
    let threshold = f64::from(avg) * 1.1;
    Response::json(&ClusterLoad {
        detail: by_address
            .into_iter()
            .map(|(address, count)| NodeLoad::of(address, count, v3))
            .collect(),
        member_count: members.len(),
        metrics_count: counts.len(),
        completed: counts.len() == members.len(),
        max: streams().max().unwrap_or(0),
        min: streams().min().unwrap_or(0),
        avg,
        threshold: if v3 { format!("{threshold:?}").into() } else { threshold.into() },
        total,
    })
}
