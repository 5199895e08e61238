//! Recorded encodings. Commands and messages have the version byte of the node's envelope,
//! announcements have none.

use crate::{Command, Map, Message, Shard, announcement::Announcement};
use base::LogIndex;
use serde::{Serialize, de::DeserializeOwned};
use std::{fmt::Debug, sync::Arc};
use testkit::{Format, decode_row, encode_row, samples};

const DIRECTORY: &str = env!("CARGO_MANIFEST_DIR");
/// The position of a version byte that does not exist. So no change of the bytes is allowed.
const UNVERSIONED: usize = usize::MAX;

fn check_plain<T: Debug + Serialize + DeserializeOwned>(name: &'static str) {
    let format: Format<T> = Format {
        name,
        version_at: UNVERSIONED,
        encode: |value| postcard::to_extend(value, Vec::new()).unwrap(),
        decode: |bytes| postcard::from_bytes(bytes).map_err(|error| error.to_string()),
    };
    format.check(DIRECTORY, &samples());
}

#[test]
fn commands_keep_their_encoding() {
    check_plain::<Command>("commands");
}

#[test]
fn messages_keep_their_encoding() {
    check_plain::<Message>("messages");
}

#[test]
fn announcements_keep_their_encoding() {
    let format = Format {
        name: "announcements",
        version_at: UNVERSIONED,
        encode: Announcement::encode,
        decode: |bytes| Ok(Announcement::decode(bytes)),
    };
    let all: Vec<Announcement> = samples();
    for sample in &all {
        let sample = Announcement { short_of_room: [1].into_iter().collect(), ..sample.clone() };
        let of_later_release = [sample.encode(), vec![1, 2, 3]].concat();
        assert_eq!(Announcement::decode(&of_later_release), sample);
    }
    format.check(DIRECTORY, &all);
}

/// Each value is a map that consists of one row: the head, a shard, or the switches.
#[test]
fn rows_keep_their_encoding() {
    let format: Format<Map> = Format {
        name: "rows",
        version_at: 0,
        encode: |map| {
            let index = map.shards.values().next().map_or(LogIndex(0), |shard| shard.version);
            encode_row(map.rows_of(index, &[]).pop().unwrap())
        },
        decode: |bytes| {
            let mut map = Map::default();
            map.restore(&decode_row(bytes)).map(|()| map)
        },
    };
    let head = |(version, voters, caches, moves, goals, losses)| Map {
        version,
        voters,
        caches,
        moves,
        goals,
        losses,
        ..Map::default()
    };
    let shard = |it: Shard| Map { shards: [(300, Arc::new(it))].into(), ..Map::default() };
    let switches = |switches| Map { switches, ..Map::default() };
    let all = samples().into_iter().map(head).chain(samples().into_iter().map(shard));
    let all =
        all.chain(samples().into_iter().map(switches).filter(|it| it.switches.last.is_some()));
    format.check(DIRECTORY, &all.collect::<Vec<_>>());
}
