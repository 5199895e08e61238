//! The stories that come with Trine. `tests/integration/stories.rs` plays them all.

use crate::{
    Story,
    story::nearest,
    trace::{Document, References, Text},
};

#[derive(Clone, Copy, Debug)]
pub struct StoryFile {
    pub name: &'static str,
    /// `intro`, `raft`, `distro`, `gossip`, `auto`, `paxos`, `zab` or `choosing`.
    pub group: &'static str,
    pub text: &'static str,
    pub references: References,
}

/// A file of the repository, by the parts of its path.
macro_rules! document {
    ($($part:literal),+) => {
        Document { path: concat!($($part),+), text: include_str!(concat!("../../../../", $($part),+)) }
    };
}

macro_rules! stories {
    ($($group:literal, $page:literal { $($name:literal: $source:literal,)+ })+) => {
        &[$($(StoryFile {
            name: $name,
            group: $group,
            text: include_str!(concat!("../stories/", $name, ".txt")),
            references: References {
                en: document!("docs/protocols/", $page),
                zh: document!("docs/zh/protocols/", $page),
                source: document!("crates/", $source),
            },
        }),+),+]
    };
}

/// In the order in which to watch them. Each group names its protocol page, and each story its
/// source file.
pub static STORIES: &[StoryFile] = stories! {
    "intro", "README.md" {
        "introduction": "runtime/node/src/reads.rs",
    }
    "raft", "raft.md" {
        "cold-start": "protocols/consensus/src/raft.rs",
        "election": "protocols/consensus/src/raft.rs",
        "sally": "protocols/consensus/src/raft/ready.rs",
        "bob-and-tom": "protocols/consensus/src/raft.rs",
        "older-term": "protocols/consensus/src/raft.rs",
        "late-answer": "protocols/consensus/src/raft/read_requests.rs",
        "log-matching": "protocols/consensus/src/raft/memory_log.rs",
        "old-log-cannot-lead": "protocols/consensus/src/raft.rs",
        "batching": "protocols/consensus/src/writes.rs",
        "transfer": "runtime/node/src/proposals.rs",
        "star": "protocols/consensus/src/raft.rs",
    }
    "distro", "distro.md" {
        "responsible-node": "protocols/distro/src/responsible.rs",
        "new-node": "protocols/distro/src/exchange.rs",
        "verify-and-repair": "protocols/distro/src/exchange.rs",
        "node-dies": "protocols/distro/src/orphan.rs",
        "two-plus-one": "protocols/distro/src/version.rs",
    }
    "gossip", "gossip.md" {
        "rumour": "protocols/gossip/src/spread.rs",
        "join-and-fail": "protocols/gossip/src/probe.rs",
        "slot-map": "protocols/slots/src/bus/receive.rs",
        "moved": "protocols/slots/src/bus/view/route.rs",
        "failover": "protocols/slots/src/bus/election.rs",
        "three-plus-three": "protocols/slots/src/bus/lease.rs",
    }
    "auto", "gossip.md" {
        "auto-failover": "planes/shards/src/voter.rs",
        "linearizable-cache": "cache/store/src/cluster/linearizable.rs",
        "slot-move": "planes/shards/src/moves.rs",
        "hot-shard": "planes/shards/src/planner/balance.rs",
    }
    "paxos", "paxos.md" {
        "paxos-two-phases": "protocols/consensus/src/paxos/phase2.rs",
        "paxos-duel": "protocols/consensus/src/paxos/phase1.rs",
        "paxos-recovery": "protocols/consensus/src/paxos/learner.rs",
        "paxos-star": "protocols/consensus/src/paxos/phase1.rs",
    }
    "zab", "zab.md" {
        "zab-broadcast": "protocols/consensus/src/zab/broadcast.rs",
        "zab-recovery": "protocols/consensus/src/zab/synchronization.rs",
        "zab-star": "protocols/consensus/src/zab/election.rs",
    }
    "choosing", "README.md" {
        "strong-or-eventual": "runtime/node/src/reads.rs",
        "copies-or-shards": "protocols/slots/src/bus/view/route.rs",
        "stale-list": "protocols/distro/src/orphan.rs",
        "adaptive-reads": "runtime/node/src/reads.rs",
    }
};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownStory {
    #[error("there is no story `{name}`: did you mean `{nearest}`?")]
    Misspelled { name: String, nearest: &'static str },
    #[error("`{name}` is a group of stories: choose one of {}", stories.join(", "))]
    Group { name: String, stories: Vec<&'static str> },
}

/// A story in a list.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct StorySummary {
    pub story: &'static str,
    pub group: &'static str,
    pub title: Text,
    pub topic: Option<Text>,
}

impl StoryFile {
    #[must_use]
    pub fn summary(&self) -> StorySummary {
        let story = self.parse();
        StorySummary {
            story: self.name,
            group: self.group,
            title: story.title(),
            topic: story.topic(),
        }
    }

    fn parse(&self) -> Story {
        Story::parse(self.name, self.text).expect("each story is a test")
    }
}

/// # Errors
/// If no story of [`STORIES`] has this name.
pub fn find_story(name: &str) -> Result<Story, UnknownStory> {
    if let Some(story) = STORIES.iter().find(|story| story.name == name) {
        return Ok(story.parse());
    }
    let group = STORIES.iter().filter(|story| story.group.eq_ignore_ascii_case(name));
    let stories: Vec<_> = group.map(|story| story.name).collect();
    if !stories.is_empty() {
        return Err(UnknownStory::Group { name: name.to_owned(), stories });
    }
    let nearest = nearest(name, STORIES.iter().map(|story| story.name));
    Err(UnknownStory::Misspelled { name: name.to_owned(), nearest })
}
