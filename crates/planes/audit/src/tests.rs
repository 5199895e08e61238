//! Retention, batches, searches and encodings.

use crate::{
    rows::{self, Read},
    *,
};
use base::{Duration, HybridTime, Instant, NodeId, Now, RequestId, Row};
use std::{collections::BTreeMap, sync::Arc};
use testkit::{Format, decode_row, encode_row, samples};

fn record(category: Category, actor: &str, number: usize) -> Record {
    let event = Event::new(category, "test.act", number).by(actor, "10.0.0.1");
    Record { at_ms: number as u64, node: NodeId(1), event, outcome: Outcome::Ok, count: 1 }
}

fn empty() -> Audit {
    Audit::new(NodeId(1), HybridTime(100))
}

fn search(audit: &mut Audit, filter: Filter) -> Vec<Arc<Record>> {
    let from = base::ConnectionId { node: NodeId(1), boot: HybridTime(1), counter: 1 };
    let filter = Arc::new(filter);
    let mut found = Vec::new();
    let mut before = None;
    loop {
        let request = Request { filter: Arc::clone(&filter), before, limit: 7 };
        audit.step(Now::START, Input::Request { from, id: RequestId(1), request });
        let Some(Output::Reply { reply, .. }) = audit.poll() else { panic!("no reply") };
        found.extend(reply.records.into_iter().map(|(_, record)| record));
        before = reply.next;
        if before.is_none() {
            return found;
        }
    }
}

fn by(actor: &str) -> Filter {
    Filter { actor: Some(actor.to_owned()), ..Filter::default() }
}

#[test]
fn flood_of_denials_evicts_only_denials() {
    let mut audit = empty();
    audit.append(record(Category::Access, "ann", 0).into());
    for number in 0..10_000 {
        audit.append(record(Category::Denial, "", number).into());
    }
    assert_eq!(search(&mut audit, by("ann")).len(), 1);
    let denials = search(&mut audit, by(""));
    let bytes: usize = denials[1..].iter().map(|record| record.bytes()).sum();
    assert!(bytes <= Category::Denial.bytes_max() && denials.len() > 3_000);
    assert!(denials.iter().zip((0..10_000).rev()).all(|(record, at_ms)| record.at_ms == at_ms));
}

#[test]
fn flood_of_one_actor_leaves_half_to_the_others() {
    let mut audit = empty();
    for actor in ["ann", "eve"] {
        for number in 0..5_000 {
            audit.append(record(Category::Backup, actor, number).into());
        }
    }
    for actor in ["ann", "eve"] {
        let kept = search(&mut audit, by(actor));
        let bytes: usize = kept.iter().map(|record| record.bytes()).sum();
        assert!(bytes.abs_diff(Category::Backup.bytes_max() / 2) < 1_000, "{actor}: {bytes}");
        assert_eq!(kept[0].at_ms, 4_999);
    }
}

#[test]
fn requests_without_effect_evict_no_change() {
    let mut audit = empty();
    audit.append(record(Category::Cluster, "eve", 0).into());
    for outcome in [Outcome::Failed, Outcome::Unchanged, Outcome::Denied] {
        for number in 0..5_000 {
            audit.append(Record { outcome, ..record(Category::Cluster, "eve", number) }.into());
        }
    }
    assert_eq!(search(&mut audit, Filter { outcome: Some(Outcome::Ok), ..by("eve") }).len(), 1);
}

#[test]
fn restored_plane_evicts_the_same_records() {
    let mut audit = empty();
    let mut table: BTreeMap<Vec<u8>, Row> = BTreeMap::new();
    for number in 0..5_000 {
        let rows = audit.append(record(Category::Denial, "", number).into());
        table.extend(rows.into_iter().map(|row| (row.key.clone(), row)));
    }
    let mut restored = empty();
    let rows = table.into_values().filter(|row| row.value.is_some());
    restored.step(Now::START, Input::Restore(rows.collect()));
    let next = Arc::new(record(Category::Denial, "", 5_000));
    assert_eq!(restored.append(Arc::clone(&next)), audit.append(next));
    assert_eq!(search(&mut restored, by("")), search(&mut audit, by("")));
}

#[test]
fn repeated_batch_is_applied_once() {
    let mut audit = empty();
    audit.step(Now::START, Input::Submit(record(Category::Login, "ann", 1).into()));
    let Some(Output::ProposeInternal(command)) = audit.poll() else { panic!("not proposed") };
    let later = Now::START.after(Duration::from_secs(5));
    audit.step(later, Input::Wake);
    assert_eq!(audit.poll(), Some(Output::ProposeInternal(command.clone())));
    let rows = audit.apply(command.clone());
    audit.step(later, Input::Reset);
    audit.step(later, Input::Restore(rows));
    assert!(audit.apply(command).is_empty());
    audit.step(later, Input::Wake);
    assert_eq!(audit.deadline(), None);
    assert_eq!(search(&mut audit, by("ann")).len(), 1);
}

#[test]
fn full_queue_counts_its_losses_and_keeps_other_categories() {
    let mut audit = empty();
    for number in 0..5_000 {
        audit.step(Now::START, Input::Submit(record(Category::Denial, "", number).into()));
    }
    audit.step(Now::START, Input::Submit(record(Category::Cluster, "ann", 0).into()));
    while let Some(Output::ProposeInternal(command)) = audit.poll() {
        audit.apply(command);
        audit.step(Now::START, Input::Wake);
    }
    assert_eq!(search(&mut audit, by("ann")).len(), 1);
    let denials = search(&mut audit, by(""));
    assert!(denials.iter().any(|record| &*record.event.action == DROPPED));
    assert_eq!(denials.iter().map(|record| record.count).sum::<u64>(), 5_000);
}

#[test]
fn each_condition_narrows_a_search() {
    let mut audit = empty();
    for number in 0..20 {
        audit.append(record(Category::Config, "ann", number).into());
    }
    let text = |text: &str| Some(text.to_owned());
    for (filter, expected) in [
        (by("an"), 0),
        (Filter { address: text("10.0.0.1"), action: text("test"), ..by("ann") }, 20),
        (Filter { address: text("10.0.0"), ..by("ann") }, 0),
        (Filter { action: text("act"), ..by("ann") }, 0),
        (Filter { contains: text("7"), ..by("ann") }, 2),
        (Filter { outcome: Some(Outcome::Denied), ..by("ann") }, 0),
        (Filter { since_ms: Some(3), until_ms: Some(5), ..by("ann") }, 3),
    ] {
        assert_eq!(search(&mut audit, filter.clone()).len(), expected, "{filter:?}");
    }
}

#[test]
fn flood_is_counted_and_hides_no_other_user() {
    let mut repeats = Repeats::default();
    let flood = (0..10_000).map(|number| record(Category::Denial, "", number % 5_000));
    let mut written: Vec<_> = flood.filter_map(|it| repeats.admit(Instant::START, it)).collect();
    let of_user = record(Category::Denial, "ann", 0);
    assert_eq!(repeats.admit(Instant::START, of_user.clone()), Some(of_user));
    written.extend(repeats.end_period());
    assert!(written.len() < 100 && repeats.deadline().is_none());
    assert_eq!(written.iter().map(|record| record.count).sum::<u64>(), 10_000);
}

#[test]
fn failed_attempts_do_not_absorb_a_successful_one() {
    let mut repeats = Repeats::default();
    let is_written_at_once = [Outcome::Failed, Outcome::Failed, Outcome::Begun].map(|outcome| {
        let export = Record { outcome, ..record(Category::Export, "ann", 0) };
        repeats.admit(Instant::START, export).is_some()
    });
    assert_eq!(is_written_at_once, [true, false, true]);
}

#[test]
fn time_of_a_record_does_not_reveal_that_a_user_exists() {
    let mut repeats = Repeats::default();
    let is_written_at_once = ["(unknown)", "(unknown)", "ann"].map(|actor| {
        let event = Event::new(Category::Denial, LOGIN, "/v1/login").by(actor, "127.0.0.1");
        let failure = Record { event, ..record(Category::Denial, actor, 0) };
        repeats.admit_guess(Instant::START, failure).is_some()
    });
    assert_eq!(is_written_at_once, [true, false, false]);
    let later = repeats.end_period();
    assert!(later.iter().map(|it| (&*it.event.actor, it.count)).eq([("(unknown)", 1), ("ann", 1)]));
}

#[test]
fn truncated_event_is_incomplete() {
    for padding in ["", "a", "ab", "abc"] {
        let long = format!("{padding}{}", "𠮷".repeat(300_000));
        let event = Event::new(Category::Config, "test.act", "").by(&long, &long).with(&long);
        assert!(!event.is_complete());
        let event = event.summarized();
        assert!(Record { event, ..record(Category::Config, "", 0) }.bytes() < 8 << 10);
    }
    assert!(!Event::new(Category::Config, "", list(0..u64::MAX)).is_complete());
}

#[test]
fn long_list_is_split_between_its_names() {
    let event = Event::new(Category::Registry, "test.act", "web").with(list(0..10_000));
    let parts = event.parts();
    assert!(parts.iter().all(|(resource, detail)| *resource == "web" && detail.len() < 5_000));
    let names = parts.iter().flat_map(|(_, detail)| detail.split_terminator(", "));
    assert!(names.eq((0..10_000).map(|number| number.to_string())));
}

#[test]
fn flood_of_several_actors_evicts_only_their_records() {
    for (actors, padding) in [(2, 0), (50, 0), (5, 1 << 20)] {
        let mut audit = empty();
        for number in 0..30 {
            audit.append(record(Category::Cluster, "ann", number).into());
        }
        for number in 0..(10 << 20) / (1_000 + padding) {
            let mut flood = record(Category::Cluster, &format!("eve{}", number % actors), number);
            flood.event = flood.event.with("x".repeat(padding));
            audit.append(flood.into());
        }
        assert_eq!(search(&mut audit, by("ann")).len(), 30, "{actors} actors");
        let older = search(&mut audit, Filter::default()).split_off(1);
        assert!(older.iter().map(|it| it.bytes()).sum::<usize>() <= Category::Cluster.bytes_max());
    }
}

#[test]
fn full_queue_drops_only_records_of_the_flooding_actor() {
    let mut audit = empty();
    for (actor, count) in [("eve", 5_000), ("ann", 30)] {
        for number in 0..count {
            audit.step(Now::START, Input::Submit(record(Category::Cache, actor, number).into()));
        }
    }
    while let Some(Output::ProposeInternal(command)) = audit.poll() {
        audit.apply(command);
        audit.step(Now::START, Input::Wake);
    }
    assert_eq!(search(&mut audit, by("ann")).len(), 30);
    assert_eq!(search(&mut audit, by("eve")).iter().map(|it| it.count).sum::<u64>(), 5_000);
}

#[test]
fn rows_keep_their_encoding() {
    let format: Format<Read> = Format {
        name: "rows",
        version_at: 0,
        encode: |read| {
            encode_row(match read {
                Read::Record(id, record) => rows::record(*id, record),
                Read::Batch(node, batch) => rows::batch(*node, *batch),
            })
        },
        decode: |bytes| rows::read(&decode_row(bytes)),
    };
    let mut all = vec![Read::Batch(NodeId(1), 2)];
    all.extend(samples().into_iter().map(|(id, record)| Read::Record(id, record)));
    format.check(env!("CARGO_MANIFEST_DIR"), &all);
}
