//! Limits, and work that is split into pieces.

use super::scripts::{Conversation, instance, service};
use crate::*;
use base::{ConnectionId, Duration, HybridClock, NodeId, Now, RequestId};
use plane::WORK_PER_WAKE;
use std::{collections::BTreeMap, sync::Arc};

pub(super) fn request(
    conversation: &mut Conversation,
    from: ConnectionId,
    request: Request,
) -> Reply {
    let id = RequestId(0);
    conversation.naming.step(conversation.now, Input::Request { from, id, request });
    let mut answer = None;
    while let Some(output) = conversation.naming.poll() {
        if let Output::Reply { reply, .. } = output {
            assert!(answer.replace(reply).is_none(), "one request has one reply");
        }
    }
    answer.expect("every request is answered")
}

fn batch(conversation: &Conversation, name: &str, count: usize) -> Request {
    let client = ClientId::Connection(conversation.connection(name));
    let instances =
        (0..count).map(|n| instance(&[&format!("10.0.{}.{}:80", n / 250, n % 250)])).collect();
    Request::RegisterBatch { client, service: service("web"), instances }
}

fn published(conversation: &Conversation) -> usize {
    conversation.naming.counts().instances
}

#[test]
fn instances_over_limit_of_connection_are_refused() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    let c1 = conversation.connection("c1");
    let full = batch(&conversation, "c1", INSTANCES_PER_CONNECTION_MAX);
    assert_eq!(request(&mut conversation, c1, full.clone()), Reply::Done);
    // Existing instances can be registered again, or replaced by fewer.
    assert_eq!(request(&mut conversation, c1, full), Reply::Done);
    let said = conversation.command("register c1 other 10.9.9.9:1");
    assert_eq!(
        said,
        "refused: this connection already has 10000 instances: use a second connection or raise the limit\n"
    );
    assert_eq!(published(&conversation), INSTANCES_PER_CONNECTION_MAX);
    let fewer = batch(&conversation, "c1", 3);
    assert_eq!(request(&mut conversation, c1, fewer), Reply::Done);
    assert!(conversation.command("register c1 other 10.9.9.9:1").ends_with("done\n"));
}

#[test]
fn subscriptions_over_limit_of_connection_are_refused() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    for n in 0..SUBSCRIPTIONS_PER_CONNECTION_MAX {
        assert_eq!(conversation.command(&format!("subscribe c1 web{n}")), "done\n");
    }
    assert!(conversation.command("subscribe c1 one-more").starts_with("refused: this connection"));
    assert_eq!(conversation.command("subscribe c1 web7"), "done\n");
    conversation.command("unsubscribe c1 web7");
    assert_eq!(conversation.command("subscribe c1 one-more"), "done\n");
    conversation.command("close c1");
    conversation.command("+1s");
    assert_eq!(conversation.naming.counts(), Counts::default());
    assert!(conversation.naming.views.after(None).next().is_none());
}

#[test]
fn closed_connection_is_removed_in_pieces() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    let c1 = conversation.connection("c1");
    let many = batch(&conversation, "c1", 2 * WORK_PER_WAKE + 1);
    request(&mut conversation, c1, many);
    // Without this instance, the others would be the last usable ones and stay listed for a while.
    conversation.command("open c2");
    conversation.command("register c2 web 1.1.1.1:80");
    conversation.command("close c1");
    assert_eq!(published(&conversation), WORK_PER_WAKE + 2);
    assert_eq!(conversation.naming.deadline(), Some(conversation.now.instant));
    // New requests of the connection are already refused, although its instances are not all
    // removed yet.
    assert_eq!(
        conversation.command("register c1 web 10.0.0.1:80"),
        "refused: the connection is closed: connect again\n"
    );
    conversation.command("wake");
    assert_eq!(published(&conversation), 2);
    conversation.command("wake");
    assert_eq!(published(&conversation), 1);
    assert_ne!(conversation.naming.deadline(), Some(conversation.now.instant));
}

#[test]
fn nothing_is_pushed_while_large_snapshot_is_restored() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    let c1 = conversation.connection("c1");
    let count = 2 * WORK_PER_WAKE + 1;
    let many = batch(&conversation, "c1", count);
    request(&mut conversation, c1, many);
    assert!(conversation.command("+6s").ends_with("snapshot\n"));
    conversation.command("restart");
    assert!(conversation.naming.is_restoring());
    conversation.command("open c1");
    conversation.command("subscribe c1 a-service-that-may-be-in-the-rest");
    conversation.now = conversation.now.after(Duration::from_secs(1));
    assert_eq!(conversation.naming.deadline().map(|at| at < conversation.now.instant), Some(true));
    let said = conversation.command("wake");
    assert!(conversation.naming.is_restoring() && !said.contains("push"), "{said}");
    conversation.command("wake");
    assert!(!conversation.naming.is_restoring());
    assert!(conversation.command("wake").contains("push"));
    assert_eq!(published(&conversation), count);
}

/// Pieces of the warm-start snapshot, until there is nothing left to write.
fn snapshot_pieces(conversation: &mut Conversation) -> Vec<WarmStartPiece> {
    let mut pieces = Vec::new();
    while let Some(due) = conversation.naming.warm_start.write_due() {
        conversation.now = conversation.now.after(due.since(conversation.now.instant));
        while conversation.naming.deadline().is_some_and(|at| at <= conversation.now.instant) {
            conversation.input(Input::Wake);
            while let Some(output) = conversation.naming.poll() {
                if let Output::Effect(Effect::WarmStart(piece)) = output {
                    pieces.push(piece);
                }
            }
        }
    }
    pieces
}

#[test]
fn changed_service_is_appended_to_snapshot() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    let c1 = conversation.connection("c1");
    let many = batch(&conversation, "c1", 2 * WORK_PER_WAKE + 1);
    request(&mut conversation, c1, many);
    let all = snapshot_pieces(&mut conversation);
    assert_eq!(all.len(), 6, "three pieces, each with its annex");
    assert!(all[0].begins && all[5].completes);
    assert!(all[1..5].iter().all(|piece| !piece.begins && !piece.completes));

    conversation.command("register http db 10.0.0.1:80");
    let change = snapshot_pieces(&mut conversation);
    assert!(
        matches!(&change[..], [piece, annex] if piece.bytes.len() + annex.bytes.len() < 200 && !piece.begins)
    );
    conversation.command("deregister http db 10.0.0.1:80");
    let mut pieces = [all, change, snapshot_pieces(&mut conversation)].concat();
    assert_eq!(pieces.len(), 10);

    let (mut written, mut rounds) = (0, 0);
    while pieces.iter().filter(|piece| piece.begins).count() < 2 {
        let many = batch(&conversation, "c1", 2000 - rounds);
        request(&mut conversation, c1, many);
        let more = snapshot_pieces(&mut conversation);
        written += more.iter().map(|piece| piece.bytes.len()).sum::<usize>();
        pieces.extend(more);
        rounds += 1;
    }
    assert!((1 << 20..2 << 20).contains(&written), "{written} bytes in {rounds} rounds");
}

/// Empty services fill the piece up to its last place.
#[test]
fn service_at_the_end_of_a_piece_is_restored() {
    for empty_count in [31, WORK_PER_WAKE - 1] {
        let mut conversation = Conversation::new();
        conversation.command("open c1");
        for n in 0..empty_count {
            conversation.command(&format!("subscribe c1 empty{n}"));
        }
        conversation.command("register c1 web 10.0.0.1:80");
        conversation.command("+6s");
        conversation.command("restart");
        assert_eq!(published(&conversation), 1);
    }
}

#[test]
fn client_back_before_restore_removes_its_orphan() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    let c1 = conversation.connection("c1");
    let many = batch(&conversation, "c1", WORK_PER_WAKE + 10);
    request(&mut conversation, c1, many);
    conversation.command("+6s");
    conversation.command("restart");
    conversation.command("open c1");
    // This address sorts last among the instances of the service.
    let last = "10.0.1.9:80";
    conversation.command(&format!("register c1 web {last}"));
    conversation.command("wake");
    conversation.command(&format!("deregister c2 web {last}"));
    conversation.command(&format!("deregister c1 web {last}"));
    let address = Arc::new(InstanceAddress::of(&instance(&[last])));
    let shared = service("web").into();
    assert_eq!(conversation.naming.ephemeral.at_address(&shared, &address).count(), 0);

    conversation.command("restart");
    conversation.command("open c1");
    conversation.command(&format!("register c1 web {last}"));
    assert_eq!(conversation.naming.ephemeral.at_address(&shared, &address).count(), 1);
    conversation.command("wake");
    assert_eq!(
        conversation.naming.ephemeral.at_address(&shared, &address).count(),
        1,
        "its orphan ended"
    );
    assert!(!conversation.naming.is_restoring());
}

#[test]
fn damaged_snapshot_is_ignored() {
    let mut conversation = Conversation::new();
    conversation.command("register http web 10.0.0.1:80");
    let mut snapshot = None;
    conversation.now = conversation.now.after(Duration::from_secs(5));
    conversation.input(Input::Wake);
    while let Some(output) = conversation.naming.poll() {
        if let Output::Effect(Effect::WarmStart(piece)) = output {
            snapshot = Some(piece.bytes);
        }
    }
    let snapshot = snapshot.expect("a snapshot is written after 5 s");
    for position in 0..snapshot.len() {
        let mut torn = snapshot.clone();
        torn[position] ^= 0x10;
        for junk in [torn, snapshot[..position].to_vec()] {
            let mut naming =
                Naming::new(Settings::default(), Now::START, NodeId(1), HybridClock::default());
            assert_eq!(warm_start_high_water(std::slice::from_ref(&junk)), None);
            naming.step(Now::START, Input::WarmStart(vec![junk]));
            assert_eq!(naming.poll(), None);
            assert!(!naming.is_restoring());
        }
    }
    assert!(warm_start_high_water(&[snapshot]).is_some());
}

#[test]
fn push_in_pieces_ends_with_newest_view_for_all() {
    let mut conversation = Conversation::new();
    let count = 2 * WORK_PER_WAKE + 1;
    for n in 1..=count {
        conversation.command(&format!("open c{n}"));
        conversation.command(&format!("subscribe c{n} web"));
    }
    conversation.command("+10s");
    conversation.command("register c1 web 10.0.0.1:80");
    conversation.command("freeze 20ms");
    let pushes = |said: String| said.matches("push").count();
    assert_eq!(pushes(conversation.command("wake")), WORK_PER_WAKE);
    // The service changes during the push, so subscribers with the old view get another push.
    conversation.command("register c2 web 10.0.0.2:80");
    assert_eq!(pushes(conversation.command("wake")), WORK_PER_WAKE);
    conversation.command("+1s");
    let newest = &conversation.views[&service("web")];
    for pushed in conversation.pushed.values() {
        assert!(Arc::ptr_eq(pushed.last().expect("never empty"), newest));
    }
    assert_eq!(conversation.pushed.len(), count);
}

#[test]
fn missed_beats_are_checked_in_pieces() {
    let mut conversation = Conversation::new();
    let count = WORK_PER_WAKE + 1;
    for n in 0..count {
        conversation.command(&format!("register http web 10.0.{}.{}:80", n / 250, n % 250));
    }
    conversation.command("+14s");
    conversation.command("freeze 1s");
    conversation.command("wake");
    let unhealthy = |conversation: &Conversation| {
        let view = &conversation.views[&service("web")];
        view.instances.iter().filter(|instance| !instance.healthy).count()
    };
    assert_eq!(unhealthy(&conversation), WORK_PER_WAKE);
    conversation.command("wake");
    assert_eq!(unhealthy(&conversation), count);
}

#[test]
fn persistent_instance_in_batch_is_refused() {
    let mut conversation = Conversation::new();
    conversation.command("open c1");
    let c1 = conversation.connection("c1");
    let client = ClientId::Connection(c1);
    let instances = vec![instance(&["10.0.0.1:80"]), instance(&["10.0.0.2:80", "persistent"])];
    let batch = Request::RegisterBatch { client, service: service("web"), instances };
    assert_eq!(request(&mut conversation, c1, batch), Reply::Refused(Refusal::NotEphemeral));
    assert_eq!(published(&conversation), 0);
}

#[test]
fn edits_and_metadata_over_limit_are_refused() {
    let mut conversation = Conversation::new();
    conversation.command("create http web");
    let from = conversation.connection("c0");
    let long: Arc<str> = "x".repeat(METADATA_CHARS_MAX).into();
    let with = |key: &str, value: &Arc<str>| {
        let pair: (Arc<str>, _) = (key.into(), value.clone());
        BTreeMap::from([pair])
    };
    let address = InstanceAddress::of(&instance(&["10.0.0.1:80"]));
    let edit = |count: usize, edit| Request::EditInstances {
        service: service("web"),
        addresses: vec![address.clone(); count],
        edit,
    };
    let too_long = Reply::Refused(Refusal::TooLong { what: LimitedText::Metadata, limit: 16_384 });
    let add = Edit::AddMetadata(with("k", &long));
    assert_eq!(request(&mut conversation, from, edit(1, add)), too_long);
    let limit = INSTANCES_EDITED_MAX;
    let add = Edit::AddMetadata(with("k", &"v".into()));
    assert_eq!(
        request(&mut conversation, from, edit(limit + 1, add)),
        Reply::Refused(Refusal::TooManyEdited { limit })
    );
    // Several small edits cannot exceed the limit either, because `apply` checks the sum.
    let half: Arc<str> = "x".repeat(METADATA_CHARS_MAX / 2).into();
    let applied = [("a", &half), ("b", &half)].map(|(key, value)| {
        let (service, addresses) = (service("web"), vec![address.clone()]);
        let edit = Edit::AddMetadata(with(key, value));
        let command = Command::EditInstances { service, addresses, edit };
        conversation.naming.apply(base::LogIndex(100), command).outcome
    });
    let limit = METADATA_CHARS_MAX;
    let refused = Outcome::Refused(Refusal::TooLong { what: LimitedText::Metadata, limit });
    assert_eq!(applied, [Outcome::Edited(vec![address]), refused]);
    let mut metadata = ServiceMetadata { metadata: with("k", &long), ..Default::default() };
    let update = |metadata: &ServiceMetadata| Request::UpdateService {
        service: service("web"),
        metadata: metadata.clone(),
    };
    assert_eq!(request(&mut conversation, from, update(&metadata)), too_long);
    metadata.metadata.clear();
    metadata.selector.expression = Some("x".repeat(5000).into());
    let what = LimitedText::Selector;
    assert_eq!(
        request(&mut conversation, from, update(&metadata)),
        Reply::Refused(Refusal::TooLong { what, limit: 4096 })
    );
}

#[test]
fn client_returns_to_a_full_namespace() {
    let mut conversation = Conversation::new();
    for command in
        ["open c1", "register c1 web 10.0.0.1:80", "+6s", "restart", "open c1", "open c2"]
    {
        conversation.command(command);
    }
    conversation.naming.context.settings.instances_max = 2;
    assert!(conversation.command("register c1 web 10.0.0.2:80").contains("refused"));
    assert!(!conversation.command("register c1 web 10.0.0.1:80").contains("refused"));
    assert!(conversation.command("register c2 web 10.0.0.1:80").contains("refused"));
}

#[test]
fn expired_orphans_use_no_quota() {
    let mut conversation = Conversation::new();
    for command in ["open c1", "register c1 web 10.0.0.1:80", "+6s", "restart", "+60s", "open c1"] {
        conversation.command(command);
    }
    conversation.naming.context.settings.instances_max = 2;
    assert!(!conversation.command("register c1 web 10.0.0.2:80").contains("refused"));
    conversation.command("+900s");
    assert!(conversation.command("register c1 db 10.0.0.2:80").contains("refused"));
}
