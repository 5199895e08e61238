//! `trine cluster verify`: compares the service lists of the nodes.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{Repair, ServiceDifference, Verification};
use http::Method;
use std::{collections::BTreeSet, time::Duration};

/// Time to wait before comparing the nodes again. By then, changes in transit have arrived, and
/// lost changes have been repaired.
const SETTLE_TIME: Duration = Duration::from_secs(5);

/// Maximum number of addresses shown for a service that differs.
const ADDRESSES_SHOWN: usize = 3;

/// Compares the service lists of the nodes. If they differ, compares again after `SETTLE_TIME`,
/// because most differences are only changes in transit.
pub(super) async fn run(client: &Client, format: Format, fix: bool) -> Result<(), Failure> {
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

#[cfg(test)]
mod tests {
    use super::*;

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
}
