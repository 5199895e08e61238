//! The stories that come with Trine. `tests/stories.rs` plays them all.

use crate::{Story, story::nearest, trace::Text};

#[derive(Clone, Copy, Debug)]
pub struct StoryFile {
    pub name: &'static str,
    /// `raft`, `paxos`, `zab`, `distro`, `gossip`, `auto` or `choosing`.
    pub group: &'static str,
    pub text: &'static str,
}

macro_rules! stories {
    ($($group:literal: $($name:literal)+;)+) => {
        &[$($(StoryFile { name: $name, group: $group, text: include_str!(concat!("../stories/", $name, ".txt")) }),+),+]
    };
}

/// In the order in which to watch them.
pub const STORIES: &[StoryFile] = stories! {
    "raft": "election" "sally" "bob-and-tom" "old-log-cannot-lead" "batching" "transfer" "star";
    "paxos": "paxos-two-phases" "paxos-duel" "paxos-recovery" "paxos-star";
    "zab": "zab-broadcast" "zab-recovery" "zab-star";
    "distro": "responsible-node" "new-node" "verify-and-repair" "node-dies" "two-plus-one";
    "gossip": "rumour" "moved" "failover" "three-plus-three";
    "auto": "auto-failover" "slot-move" "hot-shard";
    "choosing": "strong-or-eventual" "stale-list" "adaptive-reads";
};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no story `{name}`: did you mean `{nearest}`?")]
pub struct UnknownStory {
    pub name: String,
    pub nearest: &'static str,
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
    let unknown = || UnknownStory {
        name: name.to_owned(),
        nearest: nearest(name, STORIES.iter().map(|it| it.name)),
    };
    STORIES.iter().find(|story| story.name == name).map(StoryFile::parse).ok_or_else(unknown)
}
