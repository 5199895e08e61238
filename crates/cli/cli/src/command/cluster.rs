//! `trine cluster members|join-token|rebalance|remove|transfer-leader|verify`. Other commands have
//! their own modules.

mod agreement;
mod load;
mod ok_to_stop;
mod perspectives;
pub(crate) mod recover;
mod scale_in;
mod token_key;
mod webhooks;

use super::{
    cache::{moves, shards},
    service,
};
use crate::{
    client::{Call, Client},
    options,
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{
    Cluster, DeadNode, JoinToken, JoinTokenOptions, Leadership, Member, NewJoinToken, PlannedMove,
    Rebalance, RebalanceResult, Repair, ServiceDifference, Verification, WriteResult,
};
use clap::Subcommand;
use http::Method;
use std::{collections::BTreeSet, time::Duration};

/// Time to wait before comparing the nodes again. By then, changes in transit have arrived, and
/// lost changes have been repaired.
const SETTLE_TIME: Duration = Duration::from_secs(5);

/// Maximum number of addresses shown for a service that differs.
const ADDRESSES_SHOWN: usize = 3;

/// Commands for a cluster.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the members of the cluster; `-o json` adds their ids, start times and subscriptions
    Members,
    /// Create a join token for a new node, and print the command to run there
    #[command(args_conflicts_with_subcommands = true)]
    JoinToken(JoinTokenArgs),
    /// Remove a node from the cluster permanently, after draining its cache; its id can never join
    /// again
    Remove {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
        /// Remove the node even if it owns slots of the cache, or other voters do not answer
        #[arg(long)]
        force: bool,
        /// Remove it even if it may hold leases of the cache together with nodes that were removed
        /// just before. Stop them all first
        #[arg(long)]
        accept_loss: bool,
    },
    /// Check that the other nodes can serve all that is served now, before you stop some nodes
    OkToStop(ok_to_stop::Args),
    /// Drain and remove the highest-numbered nodes, before a StatefulSet is scaled in
    ScaleIn(scale_in::Args),
    /// Compare the service lists of all nodes with those of the node at --server
    Verify {
        /// Make each differing node exchange all its registrations with the node at --server, then
        /// compare again
        #[arg(long)]
        fix: bool,
    },
    /// Show the periods in which a node's instance lists differed from those of the other nodes
    Agreement {
        /// Start of the period, such as 2026-11-21T03:44:55Z; default: one hour ago
        #[arg(long, value_name = "TIME")]
        since: Option<String>,
        /// End of the period; default: now
        #[arg(long, value_name = "TIME")]
        at: Option<String>,
    },
    /// Show the registrations, pushes, config writes and requests of each minute
    Load {
        /// Start of the period, up to one day ago, such as 2026-11-21T03:44:55Z; default: one hour
        /// ago
        #[arg(long, value_name = "TIME")]
        since: Option<String>,
    },
    /// Show the conditions that need attention, from all nodes
    Warnings,
    /// Show the webhooks, and whether their events are delivered
    Webhooks,
    /// Show how each node sees the others
    Perspectives,
    /// Move clients from nodes with too many clients to the other nodes
    Rebalance {
        /// Percentage by which a node may exceed its share of the clients
        #[arg(long, default_value_t = 10, value_name = "PERCENT",
              value_parser = clap::value_parser!(u32).range(0..=100))]
        tolerance: u32,
        /// Only show the planned moves
        #[arg(long)]
        dry_run: bool,
    },
    /// Replace the key that signs login tokens
    RotateTokenKey(token_key::Args),
    /// Stop preserving instances for a silent node that you know to be dead. It stays a member; no
    /// quorum is needed
    DeclareDead {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
    },
    /// Transfer the leadership to another voter
    TransferLeader {
        /// Name or id of the node, as shown by `trine cluster members`
        node: String,
    },
    /// Enable the features of this release, once all nodes run it. You cannot roll back afterwards
    FinalizeUpgrade,
    /// Form a new cluster from one remaining node, after a majority is lost permanently. The node
    /// must be stopped, and the command runs on its data directory
    Recover(recover::Args),
}

/// Options for a new join token, or a command for existing ones.
#[derive(Debug, clap::Args)]
pub(crate) struct JoinTokenArgs {
    /// Time until the token expires
    #[arg(long, default_value = "24h", value_parser = options::duration, value_name = "DURATION")]
    ttl: Duration,
    /// Admit any number of nodes, not only one
    #[arg(long)]
    reusable: bool,
    #[command(subcommand)]
    verb: Option<JoinTokenVerb>,
}

/// Commands for existing join tokens.
#[derive(Debug, Subcommand)]
enum JoinTokenVerb {
    /// Show the open join tokens
    List,
    /// Revoke a join token
    Revoke {
        /// Id of the token, as shown by `trine cluster join-token list`
        id: String,
    },
}

pub(crate) async fn run(client: &Client, format: Format, verb: Verb) -> Result<(), Failure> {
    match verb {
        Verb::Members => {
            let cluster: Cluster = client
                .call(Call::get(&["v1", "cluster", "members"]).with("clients", Some(true)))
                .await?;
            output::write(format, &cluster, || member_rows(&cluster.members));
            if cluster.id.is_none() {
                output::message("note: this node belongs to no cluster yet");
            }
            if let Some(advice) = advice(&cluster.members) {
                output::message(&advice);
            }
        }
        Verb::JoinToken(token) => return join_token(client, format, token).await,
        Verb::Remove { node, force, accept_loss } => {
            let written = remove(client, &node, force, accept_loss).await?;
            service::print_write_result(format, &written, "removed", "there was nothing to remove");
        }
        Verb::Agreement { since, at } => {
            return agreement::run(client, format, since, at).await;
        }
        Verb::Load { since } => return load::run(client, format, since).await,
        Verb::OkToStop(args) => return ok_to_stop::run(client, &args).await,
        Verb::Webhooks => return webhooks::run(client, format).await,
        Verb::Warnings => return perspectives::warnings(client, format).await,
        Verb::Perspectives => return perspectives::run(client, format).await,
        Verb::Verify { fix } => return verify(client, format, fix).await,
        Verb::Rebalance { tolerance, dry_run } => {
            let request = Rebalance { tolerance_percent: Some(tolerance), dry_run };
            let call = Call::new(Method::POST, &["v1", "cluster", "rebalance"]).json(&request);
            let result: RebalanceResult = client.call(call).await?;
            output::write(format, &result, || client_rows(&result));
            return print_rebalance_result(&result, dry_run);
        }
        Verb::RotateTokenKey(args) => return token_key::run(client, &args).await,
        Verb::ScaleIn(args) => return scale_in::run(client, &args).await,
        Verb::Recover(args) => return recover::run(format, &args),
        Verb::DeclareDead { node } => return declare_dead(client, format, node).await,
        Verb::FinalizeUpgrade => return finalize_upgrade(client, format).await,
        Verb::TransferLeader { node } => {
            let call = Call::new(Method::PUT, &["v1", "cluster", "leader"]);
            let leader: Leadership = client.call(call.json(&Leadership { node })).await?;
            match format {
                Format::Json => output::json(&leader),
                Format::Table => output::message(&format!("leader: {}", leader.node)),
            }
        }
    }
    Ok(())
}

async fn finalize_upgrade(client: &Client, format: Format) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cluster", "finalize-upgrade"]);
    let written: WriteResult = client.call(call).await?;
    if !written.changed {
        // A node of the previous release answers for the upgrade before this one.
        let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
        if cluster.protocol < Some(membership::PROTOCOLS.max) {
            return Err(Failure::new(
                Exit::Conflict,
                "outdated-member",
                "the upgrade was not finalized",
                "the node that answered still runs the previous release",
                "upgrade all nodes; `trine cluster members` shows their versions",
            ));
        }
    }
    service::print_write_result(format, &written, "finalized", "already finalized");
    Ok(())
}

async fn declare_dead(client: &Client, format: Format, node: String) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cluster", "declare-dead"]);
    let dead: DeadNode = client.call(call.json(&DeadNode { node })).await?;
    match format {
        Format::Json => output::json(&dead),
        Format::Table => output::message(&format!(
            "{} counts as dead: instances expire as usual, unless another node is silent",
            dead.node
        )),
    }
    Ok(())
}

async fn join_token(client: &Client, format: Format, token: JoinTokenArgs) -> Result<(), Failure> {
    let path = ["v1", "cluster", "join-token"];
    match token.verb {
        None => {
            // At least one second, because the API counts in seconds.
            let ttl_s = Some(token.ttl.as_secs().max(1));
            let options = JoinTokenOptions { ttl_s, reusable: token.reusable };
            let call = Call::new(Method::POST, &path).json(&options);
            let token: NewJoinToken = client.call(call).await?;
            match format {
                Format::Json => output::json(&token),
                Format::Table => {
                    output::line(token.join.as_ref().unwrap_or(&token.token));
                    let nodes = if options.reusable { "any number of nodes" } else { "one node" };
                    output::message(&format!("for {nodes}, valid until {}", token.expires_at));
                }
            }
        }
        Some(JoinTokenVerb::List) => {
            let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
            output::write(format, &cluster.tokens, || join_token_rows(&cluster.tokens));
        }
        Some(JoinTokenVerb::Revoke { id }) => {
            let call = Call::new(Method::DELETE, &[&path[..], &[&id]].concat());
            let written: WriteResult = client.call(call).await?;
            service::print_write_result(format, &written, "revoked", "there was nothing to revoke");
        }
    }
    Ok(())
}

fn join_token_rows(tokens: &[JoinToken]) -> Rows {
    let mut rows = Rows::new(&["ID", "ADMITS", "EXPIRES"]);
    for token in tokens {
        let admits = match (&token.used_by, token.reusable) {
            (Some(node), _) => node.clone(),
            (None, true) => "any number of nodes".to_owned(),
            (None, false) => "one node".to_owned(),
        };
        rows.push([token.id.clone(), admits, token.expires_at.clone()]);
    }
    rows
}

/// Compares the service lists of the nodes. If they differ, compares again after `SETTLE_TIME`,
/// because most differences are only changes in transit.
async fn verify(client: &Client, format: Format, fix: bool) -> Result<(), Failure> {
    let mut report = compare_all(client).await?;
    if !report.differences.is_empty() {
        let nodes: BTreeSet<&String> = report.differences.iter().map(|one| &one.node).collect();
        for node in nodes.into_iter().filter(|_| fix) {
            let call = Call::new(Method::POST, &["v1", "cluster", "repair"]);
            let _: Repair = client.call(call.json(&Repair { node: node.clone() })).await?;
        }
        tokio::time::sleep(SETTLE_TIME).await;
        let first = std::mem::replace(&mut report, compare_all(client).await?);
        report.differences.retain(|difference| !was_equal(&first, difference));
    }
    output::write(format, &report, || difference_rows(&report));
    print_verification(&report)
}

/// Whether an earlier comparison proves that the nodes agreed on the instances of a difference. A
/// service that changes all the time has other changes in transit at each comparison.
fn was_equal(earlier: &Verification, now: &ServiceDifference) -> bool {
    let names_all = |it: &ServiceDifference| it.places.len() == it.instances;
    let mut of_service = earlier.differences.iter().filter(|it| {
        [&it.node, &it.namespace, &it.group, &it.service]
            == [&now.node, &now.namespace, &now.group, &now.service]
    });
    earlier.answered.contains(&now.node)
        && !earlier.more_differences
        && of_service.all(|it| {
            names_all(it) && names_all(now) && !it.places.iter().any(|at| now.places.contains(at))
        })
}

/// Requests all pages of the comparison and combines them.
async fn compare_all(client: &Client) -> Result<Verification, Failure> {
    let get = || Call::get(&["v1", "cluster", "verify"]);
    let mut report: Verification = client.call(get()).await?;
    while let Some(after) = report.next.take() {
        let call = get()
            .with("after_namespace", Some(after.namespace))
            .with("after_group", Some(after.group))
            .with("after_service", Some(after.service));
        let page: Verification = client.call(call).await?;
        report.services += page.services;
        report.differences.extend(page.differences);
        report.more_differences |= page.more_differences;
        // A node that did not answer for one of the pages was not compared completely, so it counts
        // as silent.
        report.silent.extend(page.silent);
        report.silent.sort();
        report.silent.dedup();
        report.answered.retain(|node| page.answered.contains(node));
        report.next = page.next;
    }
    Ok(report)
}

fn difference_rows(report: &Verification) -> Rows {
    let mut rows = Rows::new(&["NODE", "NAMESPACE", "GROUP", "SERVICE", "INSTANCES", "ADDRESSES"]);
    for one in &report.differences {
        let more = if one.places.len() > ADDRESSES_SHOWN { ", …" } else { "" };
        let places: Vec<&str> =
            one.places.iter().take(ADDRESSES_SHOWN).map(String::as_str).collect();
        rows.push([
            one.node.clone(),
            one.namespace.clone(),
            one.group.clone(),
            one.service.clone(),
            one.instances.to_string(),
            format!("{}{more}", places.join(", ")),
        ]);
    }
    rows
}

/// Fails if the nodes differ, or if a node did not answer.
fn print_verification(report: &Verification) -> Result<(), Failure> {
    if !report.differences.is_empty() || report.more_differences {
        return Err(Failure::new(
            Exit::Failed,
            "differences",
            "the nodes list different instances",
            "the services above still differ after 5 s",
            "run `trine cluster verify --fix`, or `trine explain instance` for one instance",
        ));
    }
    output::require_answers(&report.silent)?;
    let others = if report.answered.is_empty() {
        "no other node".to_owned()
    } else {
        let mut names = report.answered.clone();
        names.sort_unstable();
        names.join(", ")
    };
    output::message(&format!("{} services compared with {others}: no difference", report.services));
    Ok(())
}

/// Clients and connections of each node, and the numbers of clients that will leave and arrive.
fn client_rows(result: &RebalanceResult) -> Rows {
    let mut rows = Rows::new(&["NODE", "CLIENTS", "CONNECTIONS", "LEAVING", "ARRIVING"]);
    for node in &result.nodes {
        let sum = |of: fn(&PlannedMove) -> &String| {
            let moves = result.moves.iter().filter(|one| *of(one) == node.node);
            moves.map(|one| u64::from(one.clients)).sum::<u64>()
        };
        rows.push([
            node.node.clone(),
            node.clients.to_string(),
            node.connections.to_string(),
            sum(|one| &one.from).to_string(),
            sum(|one| &one.to).to_string(),
        ]);
    }
    rows
}

/// Prints the result. Fails if a node did not answer.
fn print_rebalance_result(result: &RebalanceResult, dry_run: bool) -> Result<(), Failure> {
    let text = match (result.moves.is_empty(), dry_run) {
        (true, _) if !result.silent.is_empty() => "no moves planned".to_owned(),
        (true, _) => "clients are balanced: no moves planned".to_owned(),
        (false, true) => "dry run: no client was asked to move".to_owned(),
        (false, false) => format!("{} clients are being asked to move", result.asked),
    };
    output::message(&text);
    output::require_answers(&result.silent)
}

fn member_rows(members: &[Member]) -> Rows {
    let heading =
        &["NODE", "STATE", "ROLE", "LINK", "PEER", "API", "CLIENTS", "LAG", "BEHIND", "VERSION"];
    let mut rows = Rows::new(heading).with_optional(&["PEER", "API", "CLIENTS"]);
    for member in members {
        let text = |text: &Option<String>| text.clone().unwrap_or_else(|| "-".to_owned());
        rows.push([
            member.node.clone(),
            member.state.clone(),
            role(member),
            links(member),
            text(&member.peer),
            text(&member.api),
            text(&member.clients.map(|count| count.to_string())),
            lag(member),
            behind(member),
            text(&member.version),
        ]);
    }
    rows
}

/// Returns advice for the operator if voters are down.
fn advice(members: &[Member]) -> Option<String> {
    let voters: Vec<&Member> = members.iter().filter(|member| member.role == "voter").collect();
    let down: Vec<&str> = voters
        .iter()
        .filter(|member| member.state == "down")
        .map(|member| member.node.as_str())
        .collect();
    let down_names = match down.as_slice() {
        [] => return None,
        [name] => format!("voter {name} is down"),
        names => format!("voters {} are down", names.join(", ")),
    };
    let advice = if voters.iter().all(|member| member.state != "down" || member.linked) {
        "The links are up, though, so a restart may not help: see `trine cluster warnings`"
    } else if down.len() * 2 < voters.len() {
        "A node whose disk is lost gets its former place if it is started with an empty data directory, and the cluster secret or a new join token. To remove a node permanently: `trine cluster remove`"
    } else {
        "Writes need a majority of the voters. Start them again; if they are lost permanently, see `trine cluster recover --help`"
    };
    Some(format!("note: {down_names}. {advice}"))
}

/// Removes a node. In the mode `auto`, it is drained first; with `force`, its primaries only hand
/// over.
pub(super) async fn remove(
    client: &Client,
    node: &str,
    force: bool,
    accept_loss: bool,
) -> Result<WriteResult, Failure> {
    let call = Call::new(Method::DELETE, &["v1", "cluster", "members", node])
        .with("accept_loss", accept_loss.then_some(true));
    if force {
        match shards::hand_over_all(client, node).await {
            Err(failure) if failure.code() != "not-auto" => {
                output::message(&format!(
                    "note: primaries may remain on {node}: {}",
                    failure.why()
                ));
            }
            Ok(()) | Err(_) => {}
        }
        return client.call(call.with("force", Some(true))).await;
    }
    match client.call(call.clone()).await {
        Err(failure) if failure.code() == "has-shards" => {
            output::message(&format!(
                "draining {node}; to undo this, run `trine cache drain {node} --cancel`"
            ));
            moves::drain(client, node, true).await?;
            client.call(call).await
        }
        result => result,
    }
}

/// Role of a member, and whether the member is the leader or runs the cache.
pub(super) fn role(member: &Member) -> String {
    let leader = if member.leader { ", leader" } else { "" };
    let cache = if member.cache { ", cache" } else { "" };
    format!("{}{leader}{cache}", member.role)
}

/// State of the link between the server and this member.
pub(super) fn link(member: &Member) -> &'static str {
    match (member.is_self, member.linked) {
        (true, _) => "self",
        (false, true) => "up",
        (false, false) => "down",
    }
}

/// Like [`link`], but names the other nodes that a linked member does not reach.
fn links(member: &Member) -> String {
    if member.is_self || !member.linked || member.broken_links.is_empty() {
        return link(member).to_owned();
    }
    format!("down to {}", member.broken_links.join(", "))
}

/// Maximum delay of registry data from this member.
pub(super) fn lag(member: &Member) -> String {
    member.lag_ms.map_or_else(|| "-".to_owned(), |ms| format!("{ms} ms"))
}

/// Number of log entries that the member is missing.
pub(super) fn behind(member: &Member) -> String {
    member.log_behind.map_or_else(|| "-".to_owned(), |entries| entries.to_string())
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(crate) fn member(node: &str) -> Member {
        Member {
            node: node.to_owned(),
            id: node.to_owned(),
            state: "alive".to_owned(),
            role: "voter".to_owned(),
            leader: false,
            is_self: false,
            linked: true,
            broken_links: Vec::new(),
            cache: false,
            peer: Some("10.0.0.2:7848".to_owned()),
            api: None,
            started_at: None,
            version: Some("0.1.0".to_owned()),
            lag_ms: None,
            round_trip_us: None,
            log_behind: None,
            clients: None,
            streams: None,
            subscriptions: None,
        }
    }

    #[test]
    fn advice_names_all_voters_that_are_down() {
        let advice_with_down = |down: usize| {
            let mut members: Vec<Member> = ["n1", "n2", "n3", "n4", "n5"].map(member).into();
            for member in members.iter_mut().take(down) {
                member.state = "down".to_owned();
                member.linked = false;
            }
            advice(&members).unwrap_or_default()
        };
        assert_eq!(advice_with_down(0), "");
        assert!(advice_with_down(1).starts_with("note: voter n1 is down. A node whose disk"));
        assert!(advice_with_down(2).starts_with("note: voters n1, n2 are down. A node whose disk"));
        assert!(advice_with_down(3).starts_with("note: voters n1, n2, n3 are down. Writes need"));
    }

    #[test]
    fn verify_fails_on_difference_or_silent_node() {
        let same = Verification {
            services: 3,
            differences: Vec::new(),
            more_differences: false,
            answered: vec!["n2".to_owned()],
            silent: Vec::new(),
            next: None,
        };
        assert!(print_verification(&same).is_ok());
        let silent = Verification { silent: vec!["n3".to_owned()], ..same.clone() };
        assert_eq!(
            print_verification(&silent).map_err(|failure| failure.exit),
            Err(Exit::Unavailable)
        );
        let one = ServiceDifference {
            node: "n2".to_owned(),
            namespace: "public".to_owned(),
            group: "g".to_owned(),
            service: "web".to_owned(),
            instances: 4,
            places: ["a:1/c", "b:1/c", "c:1/c", "d:1/c"].map(str::to_owned).to_vec(),
        };
        let other = Verification { differences: vec![one], ..silent };
        assert_eq!(print_verification(&other).map_err(|failure| failure.exit), Err(Exit::Failed));
        let more = Verification { more_differences: true, ..same };
        assert_eq!(print_verification(&more).map_err(|failure| failure.exit), Err(Exit::Failed));
    }

    #[test]
    fn verify_ignores_only_instances_that_were_seen_equal() {
        let at = |place: &str, instances| ServiceDifference {
            node: "n2".to_owned(),
            namespace: "public".to_owned(),
            group: "g".to_owned(),
            service: "web".to_owned(),
            instances,
            places: vec![place.to_owned()],
        };
        let first = Verification {
            services: 1,
            differences: vec![at("a", 1)],
            more_differences: false,
            answered: vec!["n2".to_owned()],
            silent: Vec::new(),
            next: None,
        };
        let later = [at("b", 1), at("a", 1), at("b", 2)];
        assert_eq!(later.map(|now| was_equal(&first, &now)), [true, false, false]);
        for incomplete in [
            Verification { answered: Vec::new(), ..first.clone() },
            Verification { more_differences: true, ..first.clone() },
            Verification { differences: vec![at("a", 2)], ..first },
        ] {
            assert!(!was_equal(&incomplete, &at("b", 1)));
        }
    }

    #[test]
    fn rebalance_shows_moves_and_fails_on_silent_node() {
        let clients = |node: &str, clients| api_types::NodeClients {
            node: node.to_owned(),
            clients,
            connections: clients + 1,
            serves: true,
        };
        let planned_move =
            |to: &str, clients| PlannedMove { from: "n1".to_owned(), to: to.to_owned(), clients };
        let result = RebalanceResult {
            nodes: vec![clients("n1", 9), clients("n2", 0), clients("n3", 0)],
            moves: vec![planned_move("n2", 3), planned_move("n3", 2)],
            asked: 5,
            silent: Vec::new(),
        };
        let shown = client_rows(&result).text(output::Destination::Pipe);
        let lines: Vec<Vec<&str>> =
            shown.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(lines[1], ["n1", "9", "10", "5", "0"], "{shown}");
        assert_eq!(lines[2], ["n2", "0", "1", "0", "3"], "{shown}");
        assert!(print_rebalance_result(&result, false).is_ok());
        let silent = RebalanceResult { silent: vec!["n4".to_owned()], ..result };
        let failed = print_rebalance_result(&silent, true).map_err(|failure| failure.exit);
        assert_eq!(failed, Err(Exit::Unavailable));
    }

    #[test]
    fn advice_depends_on_number_of_voters_down() {
        let down = |node| Member { state: "down".to_owned(), linked: false, ..member(node) };
        let of = |members: &[Member]| advice(members).unwrap_or_default();
        assert_eq!(advice(&[member("n1"), member("n2"), member("n3")]), None);
        let one = of(&[member("n1"), member("n2"), down("n3")]);
        assert!(one.contains("voter n3 is down") && one.contains("trine cluster remove"));
        let two = of(&[member("n1"), down("n2"), down("n3")]);
        assert!(two.contains("voters n2, n3 are down") && two.contains("trine cluster recover"));
        let linked = |node| Member { linked: true, ..down(node) };
        assert!(of(&[member("n1"), linked("n2"), linked("n3")]).contains("trine cluster warnings"));
        let learner = Member { role: "learner".to_owned(), ..down("n4") };
        assert_eq!(advice(&[member("n1"), learner]), None, "a learner has no vote");
    }

    #[test]
    fn member_row_shows_a_broken_link_between_others() {
        let broken = Member { broken_links: vec!["n3".to_owned()], ..member("n1") };
        let own = Member { is_self: true, ..broken.clone() };
        let unlinked = Member { linked: false, ..broken.clone() };
        let shown = [broken, own, unlinked, member("n2")].map(|member| links(&member));
        assert_eq!(shown, ["down to n3", "self", "down", "up"]);
    }

    #[test]
    fn member_row_shows_link_and_leadership() {
        let (one, two, three) = (member("n1"), member("n2"), member("n3"));
        let one = Member { is_self: true, leader: true, ..one };
        let two = Member { lag_ms: Some(12), log_behind: Some(3), ..two };
        let three = Member { linked: false, ..three };
        let shown = [&one, &two, &three]
            .map(|m| format!("{} {} {} {}", role(m), link(m), lag(m), behind(m)));
        assert_eq!(shown, ["voter, leader self - -", "voter up 12 ms 3", "voter down - -"]);
    }
}
