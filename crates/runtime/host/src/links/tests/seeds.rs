//! Seeds of the fuzz target `peer`: one real frame of each kind of message. They are created here
//! because these tests run real nodes. `UPDATE_SEEDS=1` writes them again after a change of the
//! format.

use super::net::Net;
use crate::links::frame::{self, Frame};
use base::{Duration, Lane};
use bytes::Bytes;
use node::PeerPayload;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

/// Maximum length of the frame in a seed. The limit leaves room in a fuzz input for the header of
/// the frame and for further frames.
const FRAME_BYTES_MAX: usize = 2048;
const PREFIX: &str = "message-";

/// Kind of a message, usable as a file name.
fn kind(message: &PeerPayload) -> String {
    let text = format!("{message:?}");
    let output = match message {
        PeerPayload::Consensus(message) => {
            let kind = message.clone().as_raft_mut().expect("the group runs Raft").kind();
            return format!("consensus-{kind:?}");
        }
        PeerPayload::Cluster(_) | PeerPayload::Shards(_) => {
            text.split_once("body: ").expect("it has one").1
        }
        PeerPayload::Naming(_) | PeerPayload::Query(_) | PeerPayload::Proposal(_) => &text,
    };
    let words = output.split(|c: char| !c.is_ascii_alphanumeric());
    let names = words.filter(|word| word.starts_with(|c: char| c.is_ascii_uppercase()));
    let names: Vec<&str> = names.filter(|name| *name != "PeerMessage").take(3).collect();
    match message {
        PeerPayload::Cluster(_) => format!("cluster-{}", names[..names.len().min(2)].join("-")),
        PeerPayload::Shards(_) => format!("shards-{}", names[0]),
        PeerPayload::Query(_) | PeerPayload::Proposal(_) => names[..2].join("-"),
        PeerPayload::Naming(_) | PeerPayload::Consensus(_) => names.join("-"),
    }
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/fuzz/corpus/peer")
}

/// All frames that three nodes exchange, starting with bootstrap.
fn conversation() -> Vec<Bytes> {
    let mut net = Net::fresh(3);
    net.kept = Some(Vec::new());
    net.run_until_ready();
    let register = |net: &mut Net, machine, n: usize| {
        let uri = format!("/nacos/v1/ns/instance?serviceName=s{n}&ip=10.1.1.{n}&port=80");
        net.ask(machine, "POST", &uri);
    };
    for n in 0..6 {
        net.publish(n % 3, &format!("d{n}"), "content");
        register(&mut net, n % 3, n);
        net.ask(
            n % 3,
            "PUT",
            &format!("/nacos/v1/ns/instance/beat?serviceName=s{n}&ip=10.1.1.{n}&port=80"),
        );
    }
    net.ask(0, "GET", "/v1/configs/d0/explain?group=g");
    net.ask(0, "GET", "/v1/cluster/verify");
    net.ask(0, "POST", "/v1/cluster/repair");
    let leader = net.leader().expect("they serve");
    net.isolate(leader);
    net.run(Duration::from_secs(20));
    register(&mut net, (leader + 1) % 3, 7);
    net.heal();
    net.run(Duration::from_secs(20));
    net.kept.take().expect("kept")
}

fn write() {
    let mut seeds: BTreeMap<String, (Lane, Bytes)> = BTreeMap::new();
    for carried in conversation() {
        let Ok(Frame::Message(message)) = frame::decode(&carried) else { continue };
        let plain = frame::of_message(&message);
        let of_kind =
            seeds.entry(kind(&message.payload)).or_insert((message.lane(), plain.clone()));
        // Keeps the longest frame within `FRAME_BYTES_MAX`, because it covers the most of the
        // format.
        if (of_kind.1.len()..=FRAME_BYTES_MAX).contains(&plain.len()) {
            of_kind.1 = plain;
        }
    }
    for (kind, (lane, frame)) in seeds.into_iter().filter(|(_, (_, f))| f.len() <= FRAME_BYTES_MAX)
    {
        let lane = match lane {
            Lane::Urgent => 1,
            Lane::Bulk => 2,
        };
        let len = u16::try_from(frame.len()).expect("short").to_le_bytes();
        let record = [&[lane], &len[..], &frame].concat();
        fs::write(folder().join(format!("{PREFIX}{kind}")), record).expect("the folder is there");
    }
}

#[test]
fn fuzz_seeds_cover_every_message_kind() {
    if std::env::var_os("UPDATE_SEEDS").is_some() {
        write();
    }
    let mut kinds = Vec::new();
    for file in fs::read_dir(folder()).expect("the seeds are checked in") {
        let file = file.expect("it is there");
        let name = file.file_name().into_string().expect("plain text");
        let Some(named) = name.strip_prefix(PREFIX) else { continue };
        let record = fs::read(file.path()).expect("it reads");
        let frame = Bytes::from(record).slice(3..);
        match frame::decode(&frame) {
            Ok(Frame::Message(message)) => assert_eq!(kind(&message.payload), named),
            other => panic!("{name}: {other:?}; UPDATE_SEEDS=1 updates the file"),
        }
        kinds.push(named.to_owned());
    }
    for needed in
        ["consensus-Append", "consensus-Heartbeat", "consensus-Vote", "Naming-Registrations-Delta"]
    {
        assert!(kinds.iter().any(|kind| kind == needed), "{needed} is not among {kinds:?}");
    }
    for needed in ["Naming", "cluster", "Query", "Proposal"] {
        assert!(
            kinds.iter().any(|kind| kind.starts_with(needed)),
            "{needed} is not among {kinds:?}"
        );
    }
    assert!(kinds.len() >= 20, "{kinds:?}");
}
