//! The cache with the data and the commands of real applications, beside Valkey.
//!
//! Each scenario starts a new server. Most of them load one data set, measure the resident memory
//! that it adds, and then the CPU time of typical operations on its keys.

mod applications;
mod bitmaps;
pub(crate) mod bounds;
pub(crate) mod commands;
mod data_set;
pub(crate) mod failover;
mod hashes;
mod lists;
mod memory;
pub(super) mod scripts;
mod sets;
mod sorted_sets;
pub(super) mod store;
mod streams;
pub(super) mod strings;
mod values;

use crate::{affinity::SeparateCores, problem::Problem, row::Row, server::ServerSource};
use clap::ValueEnum;
use std::time::Duration;
use store::{Persistence, Store};

/// Categories of rows. Each has its own geometric mean.
const MEMORY: &str = "memory";
const CPU: &str = "CPU";
const SCRIPTS: &str = "CPU of scripts";

/// A part of the workload that runs on its own server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Scenario {
    Counters,
    Strings,
    Pages,
    Aof,
    Profiles,
    Sessions,
    IdHashes,
    LargeHashes,
    Lists,
    IdSets,
    TagSets,
    LargeSets,
    Timelines,
    Leaderboards,
    LargeLeaderboard,
    Places,
    Streams,
    Bitmaps,
    Hyperloglogs,
    Scripts,
    Bullmq,
    Redisson,
    Connections,
    GrowthLru,
    GrowthRandom,
}

impl Scenario {
    /// Whether it works with nothing but this program, and with the default limit of open files.
    pub(crate) fn is_self_contained(self) -> bool {
        !matches!(self, Self::Bullmq | Self::Redisson | Self::Connections)
    }
}

pub(crate) async fn run(
    scenario: Scenario,
    source: &ServerSource,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let persistence =
        if scenario == Scenario::Aof { Persistence::EverySecond } else { Persistence::Never };
    let store = &Store::start(source, persistence).await?;
    let _cores = SeparateCores::new(store.pid())?;
    match scenario {
        Scenario::Counters => strings::COUNTERS.measure(store, length).await,
        Scenario::Strings => strings::OBJECTS.measure(store, length).await,
        Scenario::Pages => strings::PAGES.measure(store, length).await,
        Scenario::Aof => strings::with_aof(store, length).await,
        Scenario::Profiles => hashes::PROFILES.measure(store, length).await,
        Scenario::Sessions => hashes::SESSIONS.measure(store, length).await,
        Scenario::IdHashes => hashes::VIEWS.measure(store, length).await,
        Scenario::LargeHashes => hashes::INVENTORIES.measure(store, length).await,
        Scenario::Lists => lists::QUEUES.measure(store, length).await,
        Scenario::IdSets => sets::FOLLOWERS.measure(store, length).await,
        Scenario::TagSets => sets::TAGS.measure(store, length).await,
        Scenario::LargeSets => sets::TOKENS.measure(store, length).await,
        Scenario::Timelines => sorted_sets::TIMELINES.measure(store, length).await,
        Scenario::Leaderboards => sorted_sets::LEADERBOARDS.measure(store, length).await,
        Scenario::LargeLeaderboard => sorted_sets::large_leaderboard(store, length).await,
        Scenario::Places => sorted_sets::PLACES.measure(store, length).await,
        Scenario::Streams => streams::EVENTS.measure(store, length).await,
        Scenario::Bitmaps => bitmaps::ACTIVE_USERS.measure(store, length).await,
        Scenario::Hyperloglogs => bitmaps::VISITORS.measure(store, length).await,
        Scenario::Scripts => scripts::run(store, length).await,
        Scenario::Bullmq => applications::BULLMQ.measure(store, length).await,
        Scenario::Redisson => applications::REDISSON.measure(store, length).await,
        Scenario::Connections => memory::idle_connections(store, length).await,
        Scenario::GrowthLru => memory::growing_values(store, "allkeys-lru").await,
        Scenario::GrowthRandom => memory::growing_values(store, "allkeys-random").await,
    }
}
