//! Test harness for a session: simulated views and replies, script parsing, and transcripts.

mod replies;
mod transcript;
mod values;
mod views;

pub(super) use {replies::*, transcript::*, values::*, views::*};
