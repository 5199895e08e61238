//! Searches for changes, and the conditions of a revert.

use super::{
    laws::{proposed, stored_history},
    retention::Node,
    scripts::{key, publish, start_rollout},
    writes::batch,
};
use crate::{
    Action, Author, Baseline, CHANGES_MAX, ChangePage, ChangeQuery, Command, ConfigKey,
    DetailsPatch, Outcome, Reply, Request, RevertRefusal, RolloutCommand, Write, is_as_left_by,
    plan_revert,
};
use base::{Now, Revision};

const RELEASE: Revision = Revision(2);

/// A node whose last command has updated `a`, removed `b` and created `c`.
fn released() -> Node {
    let mut node = Node::new();
    node.run(batch(&[("a", Some("a1")), ("b", Some("b1")), ("same", Some("s"))]));
    let release = batch(&[
        ("a", Some("a2")),
        ("b", None),
        ("c", Some("c2")),
        ("same", Some("s")),
        ("absent", None),
    ]);
    let command = proposed(&mut node.config, Now::START, release);
    node.apply(command.into_logged());
    assert_eq!(node.restart(), None);
    node
}

fn page(node: &Node, query: ChangeQuery) -> ChangePage {
    let Ok(Reply::Changes(page)) = node.config.changes(query) else { panic!("no page") };
    *page
}

fn revert(node: &mut Node) -> Result<Command, RevertRefusal> {
    let changes = page(node, ChangeQuery::of(RELEASE)).changes;
    let plan = plan_revert(&changes, |key| node.config.running_rollout(key).is_some())?;
    let rows = stored_history(&node.config, &node.tables);
    let row = |key: &ConfigKey, revision| {
        rows.iter().find(|it| it.entry.key == *key && Some(it.revision) == revision)
    };
    let mut former = Vec::new();
    for undo in plan {
        let current = node.config.entry(&undo.key).map(AsRef::as_ref);
        if !is_as_left_by(row(&undo.key, Some(RELEASE)).expect("a row"), current) {
            return Err(RevertRefusal::Changed(undo.key));
        }
        let entry = row(&undo.key, undo.restores).map(|row| row.entry.clone());
        former.push((undo, entry));
    }
    let write = Write::revert(former, Author::default());
    Ok(proposed(&mut node.config, Now::START, Request::Write(Box::new(write))).into_logged())
}

#[test]
fn revert_undoes_updates_removals_and_creations_once() {
    let mut node = released();
    let command = revert(&mut node).expect("nothing has changed");
    assert_eq!(node.apply(command.clone()), Outcome::Published(Revision(3)));
    let contents: Vec<&str> = node.config.entries.values().map(|it| &*it.content).collect();
    assert_eq!(contents, ["a1", "b1", "s"]);
    assert!(matches!(node.apply(command), Outcome::Conflicts(_)));
}

#[test]
fn change_with_the_same_md5_stops_a_proposed_revert() {
    let details = Box::new(DetailsPatch::of_key(Some("k".into())));
    let add_key = Request::write(Action::Describe { key: key("a"), details }, Author::default());
    for (requests, refusal) in [
        (vec![add_key], RevertRefusal::Changed(key("a"))),
        (vec![publish("b", "x", None)], RevertRefusal::Changed(key("b"))),
        (vec![start_rollout("c", "x", &[100], None)], RevertRefusal::RolloutRunning(key("c"))),
    ] {
        let mut node = released();
        let late = revert(&mut node).expect("nothing has changed");
        for request in requests {
            node.run(request);
        }
        let before = node.config.entries.clone();
        assert!(matches!(node.apply(late), Outcome::Conflicts(_)));
        assert_eq!(node.config.entries, before);
        assert_eq!(revert(&mut node), Err(refusal));
    }
}

#[test]
fn revert_over_different_revisions_needs_protocol_6() {
    let mut node = released();
    let stale = revert(&mut node).expect("nothing has changed");
    assert_eq!(stale.protocol(), 5);
    node.run(batch(&[("a", Some("x")), ("b", Some("x"))]));
    node.run(batch(&[("a", Some("a2")), ("b", None)]));
    assert!(matches!(node.apply(stale), Outcome::Conflicts(_)));
    let command = revert(&mut node).expect("all is as the release has left it");
    assert_eq!(command.protocol(), 6);
    assert!(matches!(node.apply(command.clone()), Outcome::Published(_)));
    assert!(matches!(node.apply(command), Outcome::Conflicts(_)));
}

#[test]
fn revert_needs_proof_that_the_history_is_complete() {
    let mut old_rows = page(&released(), ChangeQuery::of(RELEASE)).changes;
    for change in &mut old_rows {
        change.batch_size = None;
    }
    assert_eq!(plan_revert(&old_rows, |_| false), Err(RevertRefusal::Uncounted));
    for purged in ["a", "b"] {
        let mut node = released();
        node.run(Request::write(Action::Purge { key: key(purged) }, Author::default()));
        assert_eq!(revert(&mut node), Err(RevertRefusal::Incomplete));
    }
}

#[test]
fn completed_rollout_can_be_reverted() {
    let mut node = Node::new();
    node.run(publish("a", "1", None));
    node.run(start_rollout("a", "2", &[100], None));
    for step in 0..2 {
        node.apply(Command::Rollout(RolloutCommand::Continue {
            key: key("a"),
            started: Revision(2),
            step,
            below: 0,
            baseline: Baseline::default(),
            at_ms: 7,
        }));
    }
    let changes = page(&node, ChangeQuery::of(Revision(4))).changes;
    assert_eq!(plan_revert(&changes, |_| false).err(), None);
}

#[test]
fn long_search_ignores_commands_between_its_steps() {
    const ROUNDS: usize = 20;
    let mut node = Node::new();
    let names: Vec<String> = (0..CHANGES_MAX).map(|number| number.to_string()).collect();
    let publish_all =
        |content: &str| batch(&Vec::from_iter(names.iter().map(|it| (it.as_str(), Some(content)))));
    for round in 0..ROUNDS {
        node.run(publish_all(&round.to_string()));
    }
    let first = page(&node, ChangeQuery::since("public".into(), 0, None));
    node.run(publish_all("late"));
    let second = page(&node, first.next.expect("a step is short"));
    assert_eq!(second.next, None);
    assert_eq!(first.changes.len() + second.changes.len(), ROUNDS * CHANGES_MAX);
    assert_eq!(page(&node, ChangeQuery::since("public".into(), u64::MAX, None)).changes, []);
    assert_eq!(page(&node, ChangeQuery::since("dev".into(), 0, None)).changes, []);
}
