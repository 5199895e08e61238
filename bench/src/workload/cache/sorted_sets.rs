//! Sorted sets: timelines, leaderboards and geospatial indexes.

use super::{
    data_set::{DataSet, Operation},
    store::Store,
    values::{TIME_MS, scramble, words},
};
use crate::{
    problem::Problem,
    resp::{Expected, Pipeline},
    row::Row,
};
use std::time::Duration;

const PLAYERS: u64 = 2_000;
const MANY_PLAYERS: u64 = 1_000_000;

pub(super) const TIMELINES: DataSet = DataSet {
    name: "sorted sets of 50 IDs, scored by time",
    keys: 20_000,
    create: |out, key| {
        for index in 0..50 {
            let command = format!("ZADD timeline:{key} {} {}", time(index), post(key, index));
            out.push(&command, Expected::integer(1));
        }
    },
    operations: &[
        Operation::pipelined("ZRANGE of 20 by score", |out, key| {
            let command = format!("ZRANGE timeline:{key} {} {} BYSCORE", time(20), time(39));
            out.push(&command, Expected::list((20..40).map(|index| post(key, index))));
        }),
        Operation::pipelined("ZUNIONSTORE of two sets of 50 IDs", |out, key| {
            let command = format!("ZUNIONSTORE merged 2 timeline:{key} timeline:{}", key ^ 1);
            out.push(&command, Expected::integer(100));
        }),
        Operation::pipelined("ZADD, ZREM in 50 IDs", |out, key| {
            let id = post(key, 50);
            out.push(&format!("ZADD timeline:{key} {} {id}", time(50)), Expected::Between(0..=1));
            out.push(&format!("ZREM timeline:{key} {id}"), Expected::Between(0..=1));
        }),
    ],
};

pub(super) const LEADERBOARDS: DataSet = DataSet {
    name: "sorted sets of 2000 players",
    keys: 300,
    create: |out, key| {
        let mut ranks = Vec::from_iter(0..PLAYERS);
        ranks.sort_by_cached_key(|rank| scramble(*rank));
        let pairs = words(ranks.iter().map(|rank| format!("{} player:{rank}", rank * 10)));
        out.push(&format!("ZADD board:{key} {pairs}"), Expected::integer(PLAYERS));
    },
    operations: &[
        Operation::pipelined("ZRANK in 2000 players", |out, key| {
            let rank = scramble(key) % PLAYERS;
            out.push(&format!("ZRANK board:{key} player:{rank}"), Expected::integer(rank));
        }),
        Operation::pipelined("ZRANGE of the top 100 with scores", |out, key| {
            let ranks = (0..PLAYERS).rev().take(100);
            let top = ranks.flat_map(|rank| [format!("player:{rank}"), (rank * 10).to_string()]);
            out.push(&format!("ZRANGE board:{key} 0 99 REV WITHSCORES"), Expected::list(top));
        }),
        Operation::pipelined("ZINCRBY up and down in 2000 players", |out, key| {
            let rank = scramble(key) % PLAYERS;
            for points in [255, -255] {
                let any_score = Expected::StartsWith("$".into());
                out.push(&format!("ZINCRBY board:{key} {points} player:{rank}"), any_score);
            }
        }),
    ],
};

/// The places of a key form a grid of 30 by 30, about 1.1 km apart.
pub(super) const PLACES: DataSet = DataSet {
    name: "geospatial indexes of 900 places",
    keys: 300,
    create: |out, key| {
        let place = |id| format!("103.{:02} 1.{:02} {id}", id / 30, id % 30);
        let places = words((0..900).map(place));
        out.push(&format!("GEOADD shops:{key} {places}"), Expected::integer(900));
    },
    operations: &[Operation::pipelined("GEOSEARCH that finds nine places", |out, key| {
        let command = format!("GEOSEARCH shops:{key} FROMLONLAT 103.15 1.15 BYRADIUS 2 km");
        let near = (14..=16).flat_map(|x| (14..=16).map(move |y| x * 30 + y));
        out.push(&command, Expected::set(near));
    })],
};

/// One leaderboard that exceeds the processor's caches. Many of its players have equal scores.
pub(super) async fn large_leaderboard(
    store: &Store,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let join = |out: &mut Pipeline, player| {
        let points = scramble(player) % 100;
        out.push(&format!("ZADD board {points} player:{player}"), Expected::integer(1));
    };
    store.load(0..MANY_PLAYERS, join).await?;
    let score = Operation::pipelined("ZINCRBY in a million players", |out, player| {
        out.push(&format!("ZINCRBY board 1 player:{player}"), Expected::StartsWith("$".into()));
    });
    Ok(vec![score.measure(store, MANY_PLAYERS, length).await?])
}

fn time(index: u64) -> u64 {
    TIME_MS + index * 61_001
}

/// An ID of eight digits that no other timeline has.
fn post(key: u64, index: u64) -> u64 {
    10_000_000 + index * 1_000_003 + key
}
