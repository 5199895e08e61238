//! Estimates the work of `apply`, so that the node can pace expensive commands.

use crate::{
    Action, Command, Config, ConfigKey, Entry, GrayName, Review, RolloutCommand, Verdict,
    config::weight_of, many::bytes_of,
};

/// One row is for the current version, and one for the history.
const ROWS_PER_VERSION: u64 = 2;

impl Config {
    /// Estimated size of the stored data that `apply` would copy into rows, in bytes.
    #[must_use]
    pub fn copied_bytes(&self, command: &Command) -> u64 {
        match command {
            Command::Write { write, .. } if matches!(write.review, Review::Request(_)) => {
                write.keys().filter_map(|key| self.entry(&key)).map(|it| weight_of(it)).sum()
            }
            Command::Write { write, .. } => ROWS_PER_VERSION * self.copied_by(&write.action),
            Command::Decide { id, verdict: Verdict::Approve, .. } => {
                self.change_requests.pending_bytes(*id)
            }
            Command::Rollout(
                RolloutCommand::Continue { key, .. } | RolloutCommand::Unhealthy { key, .. },
            ) => ROWS_PER_VERSION * self.copied_of_gray(key, &GrayName::Rollout),
            Command::Decide { .. } | Command::History(_) => 0,
        }
    }

    fn copied_by(&self, action: &Action) -> u64 {
        let formal = |key| self.entry(key).map_or(0, |entry| self.copied_of(entry));
        let details = |key| self.entry(key).map_or(0, |entry| bytes_of(&entry.details) as u64);
        match action {
            Action::Publish(changes) => changes
                .iter()
                .map(|it| if it.to.is_some() { details(&it.key) } else { formal(&it.key) })
                .sum(),
            Action::Remove { key }
            | Action::RemoveWithGrays { key }
            | Action::Describe { key, .. } => formal(key),
            Action::RemoveGray { key, name } | Action::PromoteGray { key, name, .. } => {
                self.copied_of_gray(key, name)
            }
            Action::PatchGray { patch, .. } => {
                details(&patch.key) + self.copied_of_gray(&patch.key, &patch.name)
            }
            Action::StartRollout(start) => details(&start.key),
            Action::StopRollout { key } => self.copied_of_gray(key, &GrayName::Rollout),
            Action::PublishGray { .. } | Action::RecordPast(_) | Action::Purge { .. } => 0,
        }
    }

    fn copied_of_gray(&self, key: &ConfigKey, name: &GrayName) -> u64 {
        self.gray(key, name).map_or(0, |it| self.copied_of(&it.entry) + it.rule.text().len() as u64)
    }

    fn copied_of(&self, entry: &Entry) -> u64 {
        let is_inline = self.history.content_row(entry).is_none();
        let content_bytes = if is_inline { entry.content.len() } else { 0 };
        (content_bytes + bytes_of(&entry.details)) as u64
    }
}
