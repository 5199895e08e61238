//! Applies the commands of the review, after `Config::admit` has let them pass.

use super::{
    ChangeRequest, Decision, Person, RequestState, RequestedChange, ReviewRefusal, Reviewable,
    Reviewed, Verdict,
};
use crate::{
    Action, Applied, Config, Outcome, RolloutRefusal, RolloutStart, StampedChange, StampedContent,
    apply::Publication, patch::without_effect,
};
use base::Revision;
use std::sync::Arc;

impl From<ReviewRefusal> for Outcome {
    fn from(why: ReviewRefusal) -> Self {
        Self::ReviewRefused(why)
    }
}

impl Config {
    pub(crate) fn apply_submit(
        &mut self,
        action: Action,
        person: Person,
        by: Publication,
    ) -> Result<Applied, Outcome> {
        let Reviewable { mut changes, rollout } = action.try_into()?;
        let Publication { revision, at_ms, author, note, .. } = by;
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
        Ok(Applied::new(Outcome::ChangeRequest(request), rows))
    }

    pub(crate) fn apply_decision(
        &mut self,
        revision: Revision,
        id: u64,
        verdict: Verdict,
        decision: Decision,
    ) -> Result<Applied, Outcome> {
        let mut request = ChangeRequest::clone(self.change_requests.pending(id)?);
        let mut applied = without_effect(Outcome::Unchanged);
        if verdict == Verdict::Approve {
            self.check_bases(&request)?;
            let approver = Arc::clone(&decision.user);
            let by = Publication {
                revision,
                at_ms: decision.at_ms,
                author: request.author.clone(),
                note: Arc::clone(&request.note),
                review: Some(Reviewed::Approved { request: id, approver }),
                batch_size: Some(1),
            };
            applied = self.apply_action(request.action(), &by);
            if !matches!(applied.outcome, Outcome::Published(_) | Outcome::Unchanged) {
                return Ok(applied);
            }
        }
        request.state = RequestState::Decided { verdict, decision, revision };
        let request = Arc::new(request);
        applied.rows.push(self.change_requests.update(&request));
        applied.outcome = Outcome::ChangeRequest(request);
        Ok(applied)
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
}

impl ChangeRequest {
    /// What an approval does.
    fn action(&self) -> Action {
        if let Some(plan) = &self.rollout {
            let version = self.after[0].clone().expect("a rollout has a content");
            return Action::StartRollout(RolloutStart {
                key: self.changes[0].key.clone(),
                content: version.content,
                md5: version.md5,
                encrypted_data_key: Some(version.details.encrypted_data_key),
                cas_md5: None,
                plan: Box::new(plan.clone()),
            });
        }
        let versions = self.keys().zip(self.after.iter());
        let changes = versions.map(|(key, to)| StampedChange::exact(key.clone(), to.clone()));
        Action::Publish(changes.collect())
    }
}
