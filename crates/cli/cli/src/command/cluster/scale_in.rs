//! `trine cluster scale-in`: drains and removes the surplus nodes of a numbered set. It can be
//! repeated.

use super::remove;
use crate::{
    client::{Call, Client},
    command::cache::moves,
    output,
    problem::{Exit, Failure},
};
use api_types::{Cluster, Member};
use std::time::Duration;

/// A removal is rejected for some seconds after the previous one, until the leader and the cache's
/// voters have settled.
const ATTEMPTS_MAX: u32 = 30;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Name of the set, whose nodes are called NAME-0, NAME-1 and so on
    name: String,
    /// Number of nodes that remain
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    to: u32,
}

pub(crate) async fn run(client: &Client, args: &Args) -> Result<(), Failure> {
    let leaving = surplus(&members(client).await?, args)?;
    // A drain can be undone and a removal cannot, so all drains come first.
    drain_all(client, &leaving).await?;
    for member in &leaving {
        remove(client, member).await?;
        output::message(&format!("removed {}", member.node));
    }
    if let Some(member) = surplus(&members(client).await?, args)?.first() {
        return Err(incomplete(format!("{} has joined in the meantime", member.node)));
    }
    let removed: Vec<&str> = leaving.iter().map(|member| &*member.node).collect();
    let text = format!("{} can be scaled in to {}", args.name, args.to);
    output::result(&serde_json::json!({ "removed": removed }), &text);
    Ok(())
}

async fn members(client: &Client) -> Result<Vec<Member>, Failure> {
    let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
    Ok(cluster.members)
}

/// The members to remove. If there are any, all remaining nodes must be alive.
fn surplus(members: &[Member], args: &Args) -> Result<Vec<Member>, Failure> {
    // The address identifies a node that has no name yet, or one with a suffix.
    let number_of = |member: &Member| {
        let host = member.peer.as_deref().and_then(|peer| peer.split(['.', ':']).next());
        number(&args.name, &member.node).or_else(|| number(&args.name, host?))
    };
    if !members.iter().any(|member| number_of(member).is_some()) {
        return Err(incomplete(format!("no member has a name such as {}-0", args.name)));
    }
    let is_surplus = |member: &&Member| number_of(member).is_some_and(|number| number >= args.to);
    let surplus: Vec<Member> = members.iter().filter(is_surplus).cloned().collect();
    let is_alive =
        |number| members.iter().any(|it| number_of(it) == Some(number) && it.state == "alive");
    match (0..args.to).find(|number| !is_alive(*number)) {
        Some(down) if !surplus.is_empty() => {
            Err(incomplete(format!("{}-{down} would remain, and is not alive", args.name)))
        }
        Some(_) | None => Ok(surplus),
    }
}

fn number(set: &str, node: &str) -> Option<u32> {
    node.strip_prefix(set)?.strip_prefix('-')?.parse().ok()
}

/// Drains the running members. If one cannot be drained, cancels the drains so far.
async fn drain_all(client: &Client, members: &[Member]) -> Result<(), Failure> {
    let mut draining = Vec::new();
    for member in members.iter().filter(|member| member.state == "alive") {
        draining.push(&member.node);
        match moves::drain(client, &member.node, true).await {
            Ok(_) => output::message(&format!("drained {}", member.node)),
            Err(failure) if failure.code() == "not-auto" => return Ok(()),
            Err(failure) => {
                for node in draining {
                    if moves::drain(client, node, false).await.is_err() {
                        output::message(&format!("note: run `trine cache drain {node} --cancel`"));
                    }
                }
                return Err(failure);
            }
        }
    }
    Ok(())
}

/// Removes a member, and waits until it has lost its vote. Until then, the quorum may depend on it.
async fn remove(client: &Client, member: &Member) -> Result<(), Failure> {
    let mut rejection = None;
    for _ in 0..ATTEMPTS_MAX {
        rejection = remove::run(client, &member.id, false, false).await.err();
        tokio::time::sleep(RETRY_INTERVAL).await;
        if members(client).await?.iter().all(|other| other.id != member.id) {
            return Ok(());
        }
    }
    Err(rejection.unwrap_or_else(|| incomplete(format!("{} is still a member", member.node))))
}

fn incomplete(why: String) -> Failure {
    let next = "check `trine cluster members`, then run the command again";
    Failure::new(Exit::Conflict, "conflict", "the cluster was not scaled in", why, next)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::cluster::members::tests::member;

    #[test]
    fn only_high_numbers_of_the_set_are_surplus() {
        let members = [
            member("db-0"),
            Member { state: "down".into(), ..member("db-1") },
            Member { peer: Some("db-10.nodes:7848".into()), ..member("n77") },
            member("db-other-5"),
        ];
        let names = |name: &str, to| {
            let surplus = surplus(&members, &Args { name: name.into(), to }).ok()?;
            Some(surplus.into_iter().map(|member| member.node).collect::<Vec<_>>().join(" "))
        };
        assert_eq!(names("db", 1).as_deref(), Some("db-1 n77"));
        assert_eq!(names("db", 2), None, "a remaining node is down");
        assert_eq!(names("db", 11).as_deref(), Some(""));
        assert_eq!(names("web", 1), None);
    }
}
