//! The sandbox: replay, fields, dropped messages, forced timeouts, and hostile links.

use lab::{
    Action, Session, Story, Trace,
    trace::{Event, EventKind, Fate, Field, Message, Variables},
};

fn session(protocol: &str, actions: &[(u32, &str)], until: u32) -> Session {
    let action = |(at, line): &(u32, &str)| Action { at: f64::from(*at), line: (*line).to_owned() };
    Session {
        protocol: protocol.to_owned(),
        nodes: if ["slots", "auto"].contains(&protocol) { 6 } else { 3 },
        seed: 1,
        actions: actions.iter().map(action).collect(),
        until: f64::from(until),
    }
}

fn play(protocol: &str, actions: &[(u32, &str)], until: u32) -> Trace {
    let trace = session(protocol, actions, until).play_while(&|| true).expect(protocol);
    assert_eq!(trace.failures, [""; 0], "{protocol}");
    trace
}

fn messages(trace: &Trace) -> impl Iterator<Item = (u32, &Message)> {
    trace.events.iter().filter_map(|event| match &event.kind {
        EventKind::Message(message) => Some((event.at.0.as_millis() as u32, message)),
        _ => None,
    })
}

fn first_message<'a>(trace: &'a Trace, name: &str) -> (u32, &'a Message) {
    messages(trace).find(|(_, message)| message.name == name).expect(name)
}

fn events_of<'a>(trace: &'a Trace, node: &str) -> impl Iterator<Item = &'a Event> {
    trace.events.iter().filter(move |event| event.node.is_some_and(|it| it.to_string() == node))
}

fn variables<'a>(trace: &'a Trace, node: &str, at_ms: u128) -> &'a Variables {
    let past = events_of(trace, node).take_while(|event| event.at.0.as_millis() <= at_ms);
    let all = past.filter_map(|event| match &event.kind {
        EventKind::Variables(variables) => Some(variables),
        _ => None,
    });
    all.last().expect("each node has variables")
}

fn field<'a>(fields: &'a [Field], name: &str) -> &'a str {
    &fields.iter().find(|(known, _)| *known == name).expect(name).1
}

fn number(fields: &[Field], name: &str) -> u64 {
    field(fields, name).parse().expect(name)
}

#[test]
fn raft_fields_follow_a_write() {
    let trace = play("raft", &[(0, "write n1 tom")], 100);
    let last = number(&variables(&trace, "n2", 0).fields, "lastLogIndex");
    let term = number(&variables(&trace, "n2", 0).fields, "currentTerm");
    let (_, append) = first_message(&trace, "AppendEntries");
    assert_eq!(number(&append.handling.fields, "prevLogIndex"), last);
    assert_eq!(field(&append.handling.fields, "entry"), format!("#{} tom, term {term}", last + 1));
    let progress = |at_ms| {
        let fields = &variables(&trace, "n1", at_ms).peers[&append.to];
        [number(fields, "nextIndex"), number(fields, "matchIndex")]
    };
    assert_eq!(progress(10), [last + 2, last]);
    assert_eq!(progress(100), [last + 2, last + 1]);
    assert_eq!(field(&variables(&trace, "n2", 100).fields, "leader"), "n1");
}

#[test]
fn each_protocol_has_fields_and_droppable_messages() {
    for (protocol, action, message, of_message, of_node) in [
        ("paxos", "write n1", "Accept", "ballot", "promisedBallot"),
        ("zab", "write n1", "PROPOSAL", "prevZxid", "lastZxid"),
        ("distro", "write n1", "Delta", "version", "records"),
        ("gossip", "announce n1", "Gossip", "report", "incarnation"),
        ("slots", "write n1", "Ping", "configEpoch", "slots"),
        ("auto", "write n1", "Renew", "epoch", "mapVersion"),
        ("linearizable", "write n1", "Renew", "epoch", "mapVersion"),
    ] {
        let trace = play(protocol, &[(0, action)], 800);
        let (at, sent) = first_message(&trace, message);
        assert_ne!(field(&sent.handling.fields, of_message), "");
        assert_ne!(field(&variables(&trace, "n1", 0).fields, of_node), "");

        let drop = format!("drop {} {} {message}", sent.from, sent.to);
        let changed = play(protocol, &[(0, action), (at + 1, &drop)], 800);
        assert_eq!(first_message(&changed, message).1.fate, Fate::Lost, "{protocol}");
    }
}

#[test]
fn dropped_entry_arrives_only_when_it_is_sent_again() {
    for (protocol, message) in [("raft", "AppendEntries"), ("paxos", "Accept"), ("zab", "PROPOSAL")]
    {
        let trace =
            play(protocol, &[(0, "write n1 tom"), (10, &format!("drop n1 n2 {message}"))], 1000);
        let stored_ms = |node| {
            let stores = |event: &&Event| matches!(&event.kind, EventKind::Append(entry) if entry.value.is_some());
            events_of(&trace, node).find(stores).expect(protocol).at.0.as_millis()
        };
        assert!(stored_ms("n3") < 30, "{protocol}");
        assert!(stored_ms("n2") > 60, "{protocol}");
    }
}

#[test]
fn drop_with_a_position_spares_the_older_message() {
    let actions = [(0, "write n1 a"), (5, "write n1 b"), (12, "drop n1 n2 AppendEntries 2")];
    let trace = play("raft", &actions, 50);
    let lost = messages(&trace).filter(|(_, message)| message.fate == Fate::Lost);
    assert_eq!(lost.map(|(_, message)| message.value.as_deref()).collect::<Vec<_>>(), [Some("b")]);
}

#[test]
fn one_timeout_asks_for_votes_but_the_leader_stays() {
    for (protocol, request) in [("raft", "PreVote"), ("paxos", "PreVote"), ("zab", "LOOKING")] {
        let trace = play(protocol, &[(10, "timeout n2")], 600);
        let (at, message) = first_message(&trace, request);
        assert_eq!((at, message.from.to_string().as_str()), (10, "n2"), "{protocol}");
        assert_eq!(field(&variables(&trace, "n2", 600).fields, "leader"), "n1", "{protocol}");
    }
}

#[test]
fn timeouts_of_a_majority_elect_a_leader_early() {
    for protocol in ["raft", "paxos", "zab"] {
        let actions = [(0, "split n1"), (10, "timeout n2"), (60, "timeout n3")];
        let trace = play(protocol, &actions, 800);
        let leader = field(&variables(&trace, "n2", 800).fields, "leader");
        assert!(["n2", "n3"].contains(&leader), "{protocol}: {leader}");
    }
}

#[test]
fn action_keeps_the_past_and_the_text_replays_the_run() {
    let sent = |trace: &Trace, until| -> Vec<_> {
        let past = messages(trace).take_while(|(at, _)| *at < until);
        past.map(|(_, it)| (it.from, it.to, it.name, it.end)).collect()
    };
    let before = play("raft", &[(0, "write n2")], 300);
    let after = play("raft", &[(0, "write n2"), (200, "timeout n3")], 400);
    assert_eq!(sent(&before, 200), sent(&after, 200));
    assert_ne!(sent(&before, 300), sent(&after, 300));
    let saved = Story::parse("saved", &after.text).expect("it is a story").play();
    assert_eq!(sent(&saved, 400), sent(&after, 400));
}

#[test]
fn impossible_action_is_an_error() {
    for (line, why) in
        [("timeout n1", "no running election timer"), ("drop n2 n3 Vote", "no such message")]
    {
        let error = session("raft", &[(0, line)], 10).play_while(&|| true).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn hostile_session_is_rejected_before_it_runs() {
    let with = |protocol, line| session(protocol, &[(0, line)], 10);
    for (session, why) in [
        (with("gossip", "sweep 1000"), "not an action"),
        (with("raft", "every 20ms write n1"), "not an action"),
        (with("raft", "+300s"), "not an action"),
        (with("auto", "load key 100%"), "not an action"),
        (with("raft", "heal\n> +300s"), "one line"),
        (with("raft", &format!("timeout{}", " n2".repeat(30))), "80 bytes"),
        (with("raft", "write n1 other value"), "only one config"),
        (with("distro", "timeout n2"), "not a step of this cluster"),
        (with("raft", "drop n1 n2 Ack 0"), "not a position"),
        (with("gossip 100\n#", "heal"), "no such cluster"),
        (Session { nodes: 100, ..with("gossip", "heal") }, "no such cluster"),
        (Session { until: f64::NAN, ..with("raft", "heal") }, "lasts from 0"),
        (session("raft", &[], 120_001), "lasts from 0"),
        (session("raft", &[(200_000, "heal")], 10), "must be from 0 to 10"),
        (session("raft", &[(5, "heal"), (4, "heal")], 10), "must be from 5"),
        (session("raft", &[(0, "heal"); 101], 10), "at most 100 actions"),
    ] {
        let error = session.play_while(&|| panic!("it runs: {session:?}")).unwrap_err();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn killed_leader_is_replaced_sooner_than_a_dead_host() {
    let has_successor = |fault, until| {
        let trace = play("raft", &[(0, fault)], until);
        let mut events = events_of(&trace, "n2").chain(events_of(&trace, "n3"));
        events.any(|event| matches!(&event.kind, EventKind::Role(it) if it.role == "leader"))
    };
    assert!(has_successor("kill n1", 800));
    assert!(!has_successor("power-off n1", 800));
    assert!(has_successor("power-off n1", 4000));
}
