//! Options of all commands that publish a content.

use crate::client::Call;

#[derive(clap::Args, Debug)]
pub(crate) struct PublishOptions {
    #[command(flatten)]
    pub(crate) note: NoteOption,
    #[command(flatten)]
    syntax: SyntaxOption,
}

#[derive(clap::Args, Debug)]
pub(crate) struct NoteOption {
    /// Reason for the change, which the history shows
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

#[derive(clap::Args, Debug)]
pub(crate) struct SyntaxOption {
    /// Accept a content that is not valid YAML, JSON, TOML, XML or properties
    #[arg(long)]
    allow_invalid: bool,
}

impl PublishOptions {
    pub(crate) fn add_to(&self, call: Call) -> Call {
        self.note.add_to(self.syntax.add_to(call))
    }
}

impl NoteOption {
    pub(crate) fn add_to(&self, call: Call) -> Call {
        call.with("note", self.note.as_ref())
    }
}

impl SyntaxOption {
    /// A migration copies contents as they are.
    pub(crate) const UNCHECKED: Self = Self { allow_invalid: true };

    pub(crate) fn add_to(&self, call: Call) -> Call {
        call.with("allow_invalid", self.allow_invalid.then_some(true))
    }
}
