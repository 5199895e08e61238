//! A single voter, without a simulated cluster: its vote must be durable before it is sent.

use base::{Duration, Now, Rng};
use slots::{
    Body, Bus, Header, Message, MessageFlags, NodeAddress, NodeFlags, NodesFile, Output, Settings,
    SlotSet, StoreId,
};

const ME: &str = "0000000000000000000000000000000000000001";
const PRIMARIES: [&str; 2] =
    ["000000000000000000000000000000000000000a", "000000000000000000000000000000000000000b"];
const CANDIDATES: [&str; 2] =
    ["00000000000000000000000000000000000000aa", "00000000000000000000000000000000000000bb"];

/// Three primaries with one slot each. Two of them have a replica.
fn first_file() -> String {
    let [a, b] = PRIMARIES;
    let [c, d] = CANDIDATES;
    format!(
        "{ME} 10.0.0.1:1@2 myself,master - 0 0 1 connected 1\n\
         {a} 10.0.0.2:1@2 master - 0 0 2 connected 2\n{b} 10.0.0.3:1@2 master - 0 0 3 connected 3\n\
         {c} 10.0.0.4:1@2 slave {a} 0 0 2 connected\n{d} 10.0.0.5:1@2 slave {b} 0 0 3 connected\n\
         vars currentEpoch 3 lastVoteEpoch 0\n"
    )
}

fn id(text: &str) -> StoreId {
    text.parse().unwrap()
}

fn primary_header(primary: usize) -> Header {
    Header {
        current_epoch: 3,
        config_epoch: 2 + primary as u64,
        offset: 1,
        sender: id(PRIMARIES[primary]),
        slots: SlotSet::from_iter([2 + primary as u16]),
        primary: None,
        address: NodeAddress::default(),
        flags: NodeFlags::PRIMARY,
        cluster_ok: false,
        message_flags: MessageFlags::default(),
    }
}

/// Opens the connections of a voter.
fn connect(bus: &mut Bus, now: Now) {
    let outputs: Vec<_> = std::iter::from_fn(|| bus.poll()).collect();
    let links = outputs.iter().filter_map(|output| match output {
        Output::Connect { link, .. } => Some(*link),
        _ => None,
    });
    links.for_each(|link| bus.link_opened(now, link));
    while bus.poll().is_some() {}
}

/// Starts a voter with a nodes file, and passes it the request of a candidate for epoch 4. Returns
/// its outputs.
fn request_vote(file: &str, candidate: usize) -> Vec<Output> {
    let file = NodesFile::parse(file.as_bytes()).unwrap();
    let settings = Settings::new(NodeAddress { ip: None, port: 1, plain_port: 0, bus_port: 2 });
    let mut bus = Bus::new(settings, Some(&file), Now::START, Rng::from_seed([0; 32]));
    let now = Now::START.after(Duration::from_millis(100));
    bus.tick(now);
    connect(&mut bus, now);

    let header = Header {
        current_epoch: 4,
        sender: id(CANDIDATES[candidate]),
        primary: Some(id(PRIMARIES[candidate])),
        flags: NodeFlags::REPLICA,
        message_flags: MessageFlags::FORCE_ACK,
        ..primary_header(candidate)
    };
    let ip = [10, 0, 0, 9].into();
    let link = bus.link_accepted(now, ip, ip);
    bus.receive(now, link, Message { header, body: Body::FailoverAuthRequest });
    std::iter::from_fn(|| bus.poll()).collect()
}

fn is_vote(output: &Output) -> bool {
    let Output::Send { frame, .. } = output else { return false };
    Message::decode(frame).unwrap().body == Body::FailoverAuthAck
}

#[test]
fn vote_is_durable_before_it_is_sent() {
    let outputs = request_vote(&first_file(), 0);
    let vote = outputs.iter().position(is_vote).expect("the first candidate gets the vote");
    let saved = outputs[..vote].iter().rev().find_map(|output| match output {
        Output::Save { text, sync: true } => Some(text),
        _ => None,
    });
    // After a restart with this file, the voter refuses the other candidate of the epoch.
    assert!(!request_vote(saved.expect("the vote is saved first"), 1).iter().any(is_vote));
    assert!(request_vote(&first_file(), 1).iter().any(is_vote), "it would have got the vote");
}
