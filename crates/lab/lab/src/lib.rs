//! The lab: plays stories about Raft, Multi-Paxos, ZAB, Distro and gossip on the code that ships,
//! in the simulator.
//!
//! A *story* is a text file: steps, their recorded outputs, and captions. Playing it gives a
//! *trace*: the events of the run in virtual time, which the page of the lab draws. The same text,
//! seed and build always give the same trace.
//!
//! ```
//! let story = lab::Story::parse("two", "> cluster raft 3\n> write n2 tom\n> until answer\nn2 ok\n")?;
//! assert!(story.play().failures.is_empty());
//! # Ok::<(), lab::StoryError>(())
//! ```
//!
//! # Parts
//!
//! ```text
//! story      parses the text. All mistakes of a user are found here, before anything runs
//! play       runs the steps, compares their outputs with the recorded ones, and cuts the run into captioned steps
//! scene      what runs: a `sim::World` with nodes or stores, or bare `gossip` cores. It reads their state through
//!            `inspect`, and their messages through the tap of the world. No protocol knows the lab
//! recorder   collects the events, and drops those that change nothing
//! session    turns the timed actions of the sandbox into a story, and plays it with the fields of all nodes and messages
//! compare    writes a story for each protocol and fault, plays it with several seeds, and measures the traces.
//!            It also measures the traffic of idle clusters by their size
//! ```
//!
//! `docs/protocols/stories.md` describes the steps.
//!
//! # Checks
//!
//! A run fails if an output differs from the recorded one, if an `until` waits in vain, or if a
//! safety checker of `sim` reports a violation. Clients are part of the lab, not of Trine: they
//! send the requests of an SDK or a Redis client.
//!
//! # Limits
//!
//! [`TEXT_BYTES_MAX`], [`TIME_MAX`], [`EVENTS_MAX`], and the numbers of nodes in `story/setup.rs`.
#![forbid(unsafe_code)]
// In this crate, a public item with a clear name needs no comment.
#![allow(missing_docs)]

mod compare;
mod play;
mod recorder;
mod recording;
mod scene;
mod session;
mod state;
mod stories;
mod story;
pub mod trace;

pub use compare::{
    Cell, Column, Comparison, Costs, Effects, Network, Progress, Rate, Results, Row, Side, Span,
    Spread, Traffic, Trouble,
};
pub use play::{EVENTS_MAX, TIME_MAX};
pub use recording::recorded_trace;
pub use session::{Action, Session};
pub use stories::{STORIES, StoryFile, StorySummary, UnknownStory, find_story};
pub use story::{Story, StoryError, TEXT_BYTES_MAX};
pub use trace::Trace;
