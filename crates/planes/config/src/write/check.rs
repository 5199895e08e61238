//! Validates a write before it is proposed, and normalizes its content types.

use crate::{
    Action, Command, Config, ConfigKey, Refusal, Review, StampedChange, StampedContent,
    StampedPastVersion, Write, check, many::BatchLimits, review::Reviewable,
};

impl Config {
    pub(crate) fn command_for(
        &self,
        mut write: Box<Write>,
        at_ms: u64,
    ) -> Result<Command, Refusal> {
        self.protect_data_key(&mut write.action);
        let Write { action, author, note, review, reverts: _ } = &mut *write;
        self.check_action(action, at_ms)?;
        check::author(author)?;
        check::note(note)?;
        match review {
            Review::Direct => {}
            Review::Request(_) => {
                check::explanation("note", note)?;
                Reviewable::try_from(action.clone())?;
            }
            Review::Bypass { reason } => check::explanation("reason", reason)?,
        }
        Ok(Command::Write { write, at_ms })
    }

    fn check_action(&self, action: &mut Action, now_ms: u64) -> Result<(), Refusal> {
        match action {
            Action::Publish(changes) => self.check_changes(changes),
            Action::Remove { key }
            | Action::RemoveWithGrays { key }
            | Action::StopRollout { key }
            | Action::Purge { key } => check::key(key),
            Action::Describe { key, details } => {
                check::key(key)?;
                details.normalize()
            }
            Action::PublishGray { key, rule, to, cas_md5 } => {
                self.check_version(key, to)?;
                check::gray_rule(rule)?;
                check::condition(cas_md5.as_deref())
            }
            Action::PatchGray { patch, .. } => {
                self.check_version(&patch.key, &mut patch.content)?;
                check::gray_name(&patch.name)?;
                patch.rule.as_ref().map_or(Ok(()), check::gray_rule)?;
                check::condition(patch.cas_md5.as_deref())
            }
            Action::RemoveGray { key, name } => {
                check::key(key)?;
                check::gray_name(name)
            }
            Action::PromoteGray { key, name, cas_md5 } => {
                check::key(key)?;
                check::gray_name(name)?;
                self.check_promoted_key(key, name)?;
                check::condition(cas_md5.as_deref())
            }
            Action::StartRollout(start) => {
                self.check_content(&start.key, &start.content)?;
                start.encrypted_data_key.as_deref().map_or(Ok(()), check::encrypted_data_key)?;
                check::rollout_plan(&start.plan)?;
                check::condition(start.cas_md5.as_deref())
            }
            Action::RecordPast(versions) => self.check_past(versions, now_ms),
        }
    }

    pub(crate) fn check_changes(&self, changes: &mut [StampedChange]) -> Result<(), Refusal> {
        let mut limits = BatchLimits::new(changes.len())?;
        for StampedChange { key, cas_md5, to, patch, .. } in changes {
            match to {
                Some(to) => self.check_version(key, to)?,
                None => check::key(key)?,
            }
            if let Some(patch) = patch {
                patch.normalize()?;
                limits.add_condition_of(patch);
            }
            check::condition(cas_md5.as_deref())?;
            limits.add(key, cas_md5.as_deref(), to.as_ref())?;
        }
        limits.check(self.settings.content_bytes_max)
    }

    fn check_past(&self, versions: &mut [StampedPastVersion], now_ms: u64) -> Result<(), Refusal> {
        let mut limits = BatchLimits::new(versions.len())?;
        for StampedPastVersion { key, content: version, author, at_ms, .. } in versions {
            check::key(key)?;
            check::author(author)?;
            if *at_ms > now_ms {
                return Err(Refusal::FutureVersion { key: key.clone() });
            }
            check::content(&version.content, self.settings.content_bytes_max)?;
            check::details(&mut version.details)?;
            limits.add(key, None, Some(version))?;
        }
        limits.check(self.settings.content_bytes_max)
    }

    fn check_version(&self, key: &ConfigKey, version: &mut StampedContent) -> Result<(), Refusal> {
        self.check_content(key, &version.content)?;
        check::details(&mut version.details)
    }

    fn check_content(&self, key: &ConfigKey, content: &str) -> Result<(), Refusal> {
        check::key(key)?;
        check::no_dot_names(key)?;
        check::content(content, self.settings.content_bytes_max)
    }
}
