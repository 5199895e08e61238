//! `trine cluster members`, and the columns that other tables of members share.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Cluster, Member};

pub(super) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let cluster: Cluster =
        client.call(Call::get(&["v1", "cluster", "members"]).with("clients", Some(true))).await?;
    output::write(format, &cluster, || member_rows(&cluster.members));
    if cluster.id.is_none() {
        output::message("note: this node belongs to no cluster yet");
    }
    if let Some(advice) = advice(&cluster.members) {
        output::message(&advice);
    }
    Ok(())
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

/// Role of a member, and whether the member is the leader or runs the cache.
pub(crate) fn role(member: &Member) -> String {
    let leader = if member.leader { ", leader" } else { "" };
    let cache = if member.cache { ", cache" } else { "" };
    let never_votes = if member.never_votes { ", never votes" } else { "" };
    format!("{}{never_votes}{leader}{cache}", member.role)
}

/// State of the link between the server and this member.
pub(crate) fn link(member: &Member) -> &'static str {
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
pub(crate) fn lag(member: &Member) -> String {
    member.lag_ms.map_or_else(|| "-".to_owned(), |ms| format!("{ms} ms"))
}

/// Number of log entries that the member is missing.
pub(crate) fn behind(member: &Member) -> String {
    member.log_behind.map_or_else(|| "-".to_owned(), |entries| entries.to_string())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn member(node: &str) -> Member {
        Member {
            node: node.to_owned(),
            id: node.to_owned(),
            state: "alive".to_owned(),
            role: "voter".to_owned(),
            never_votes: false,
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
