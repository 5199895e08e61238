//! Applies the commands of the review, after `Config::admit` has let them pass.

use super::{
    ChangeRequest, Decision, RequestState, RequestedChange, ReviewCommand, ReviewRefusal,
    Submission, Verdict, store::bytes_of,
};
use crate::{
    Applied, Config, Outcome, RolloutCommand, RolloutRefusal, StampedChange, StampedContent,
    apply::Publication, config::weight_of, patch::without_effect,
};
use base::{LogIndex, Revision};
use std::sync::Arc;

impl From<ReviewRefusal> for Outcome {
    fn from(why: ReviewRefusal) -> Self {
        Self::ReviewRefused(why)
    }
}

impl Config {
    pub(crate) fn apply_review(&mut self, index: LogIndex, command: ReviewCommand) -> Applied {
        let applied = match command {
            ReviewCommand::Submit(submission) => self.apply_submit(index.into(), *submission),
            ReviewCommand::Decide { id, verdict, decision } => {
                self.apply_decision(index.into(), id, verdict, decision)
            }
            ReviewCommand::Bypass(write) => Ok(self.apply_command(index, *write)),
        };
        applied.unwrap_or_else(without_effect)
    }

    /// See [`Config::copied_bytes`].
    pub(crate) fn copied_by_review(&self, command: &ReviewCommand) -> u64 {
        match command {
            ReviewCommand::Submit(submission) => {
                let replaced = submission.changes.iter().filter_map(|it| self.entry(&it.key));
                replaced.map(|entry| weight_of(entry)).sum()
            }
            ReviewCommand::Decide { id, verdict: Verdict::Approve, .. } => {
                self.change_requests.pending(*id).map_or(0, |request| bytes_of(request))
            }
            ReviewCommand::Decide { .. } => 0,
            ReviewCommand::Bypass(write) => self.copied_bytes(write),
        }
    }

    fn apply_submit(
        &mut self,
        revision: Revision,
        submission: Submission,
    ) -> Result<Applied, Outcome> {
        let Submission { mut changes, rollout, note, author, person, at_ms } = submission;
        if rollout.is_some() && self.entry(&changes[0].key).is_none() {
            return Err(Outcome::RolloutRefused(RolloutRefusal::NoConfig));
        }
        self.complete_and_check(&mut changes)?;
        let current =
            |it: &StampedChange| self.entry(&it.key).map(|entry| StampedContent::of(entry));
        // Reviewers should not have to search for the configs that differ.
        changes.retain(|change| change.to != current(change));
        if changes.is_empty() {
            return Err(Outcome::Unchanged);
        }
        let requested = |change: &StampedChange| RequestedChange {
            key: change.key.clone(),
            base: self.entry(&change.key).map(|entry| entry.revision),
            is_removal: change.to.is_none(),
        };
        let request = Arc::new(ChangeRequest {
            id: self.change_requests.next_id(),
            changes: changes.iter().map(requested).collect(),
            rollout,
            note,
            author,
            person,
            created: revision,
            created_ms: at_ms,
            state: RequestState::Pending,
            before: changes.iter().map(current).collect(),
            after: changes.into_iter().map(|change| change.to).collect(),
        });
        let rows = self.change_requests.add(&request)?;
        Ok(Applied { outcome: Outcome::ChangeRequest(request), rows })
    }

    fn apply_decision(
        &mut self,
        revision: Revision,
        id: u64,
        verdict: Verdict,
        decision: Decision,
    ) -> Result<Applied, Outcome> {
        let mut request = ChangeRequest::clone(self.change_requests.pending(id)?);
        let mut rows = Vec::new();
        if verdict == Verdict::Approve {
            self.check_bases(&request)?;
            let note =
                format!("{} (change request {id}, approved by {})", request.note, decision.user);
            let applied = self.with_note(note.into(), |config| {
                config.apply_approved(revision, &request, &decision)
            });
            if !matches!(applied.outcome, Outcome::Published(_) | Outcome::Unchanged) {
                return Ok(applied);
            }
            rows = applied.rows;
        }
        request.state = RequestState::Decided { verdict, decision, revision };
        let request = Arc::new(request);
        rows.push(self.change_requests.update(&request));
        Ok(Applied { outcome: Outcome::ChangeRequest(request), rows })
    }

    fn check_bases(&self, request: &ChangeRequest) -> Result<(), ReviewRefusal> {
        for change in &request.changes {
            let entry = self.entry(&change.key).map(AsRef::as_ref);
            let grays = self.grays.get(&change.key).map(AsRef::as_ref);
            if request.is_outdated(change, entry, grays) {
                return Err(ReviewRefusal::Outdated(change.key.clone()));
            }
            if self.running_rollout(&change.key).is_some() {
                return Err(ReviewRefusal::RolloutRunning(change.key.clone()));
            }
        }
        Ok(())
    }

    /// Publishes the versions of a request, or starts its rollout.
    fn apply_approved(
        &mut self,
        revision: Revision,
        request: &ChangeRequest,
        decision: &Decision,
    ) -> Applied {
        let author = request.author.clone();
        let at_ms = decision.at_ms;
        if let Some(plan) = &request.rollout {
            let version = request.after[0].clone().expect("a rollout has a content");
            let start = RolloutCommand::Start {
                key: request.changes[0].key.clone(),
                content: version.content,
                md5: version.md5,
                encrypted_data_key: Some(version.details.encrypted_data_key),
                cas_md5: None,
                plan: Box::new(plan.clone()),
                author,
                at_ms,
            };
            return self.apply_rollout(revision, start);
        }
        let versions = request.keys().zip(request.after.iter());
        let changes = versions.map(|(key, to)| StampedChange::new(key.clone(), None, to.clone()));
        self.apply_changes(
            changes.collect(),
            &Publication { revision, at_ms, author },
            &Arc::default(),
        )
    }
}
