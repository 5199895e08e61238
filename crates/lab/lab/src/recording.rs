//! The trace of `hot-shard` ships with the program. That story waits three minutes for the planner,
//! and a debug build needs longer to simulate them than the page of the lab waits.
//!
//! This command records it. Without the variable, it checks that the recording is current.
//!
//! ```sh
//! UPDATE_GOLDENFILES=1 cargo xtask sim stories::hot_shard
//! ```

use crate::{STORIES, Trace};
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use serde_json::{Value, json};
use std::io;

const STORY: &str = "hot-shard";
const RECORDING: &[u8] = include_bytes!("../hot-shard.json.gz");

/// The JSON of the [`Trace`] that playing this story would give, if it ships with the program.
#[must_use]
pub fn recorded_trace(name: &str) -> Option<Value> {
    let story = STORIES.iter().find(|story| story.name == name && name == STORY)?;
    let text = io::read_to_string(GzDecoder::new(RECORDING)).expect("a test checks the recording");
    let mut trace: Value = text.parse().expect("a test checks the recording");
    trace["version"] = json!(env!("CARGO_PKG_VERSION"));
    trace["references"] = json!(story.references);
    Some(trace)
}

impl Trace {
    /// The content of a recording. It lacks the version and the references, so that neither a
    /// release nor a change of the manual outdates it.
    #[must_use]
    pub fn into_recording(self) -> Vec<u8> {
        let trace = Self { version: "", references: None, ..self };
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        serde_json::to_writer(&mut encoder, &trace).expect("a trace has text keys");
        encoder.finish().expect("it writes to memory")
    }
}
