//! Requests to the config center: see [`config::Request`].

use super::{Failure, unavailable, wrong_reply};
use crate::Request::Config as wrap;
use base::Revision;
use config::{
    Action, Audience, Author, Change, ChangeRequest, ConfigKey, Conflict, Content, Details,
    DetailsPatch, GrayName, GrayPatch, HistoryRow, KeyListener, Outcome, PastVersion, Patch, Reply,
    Request, ReviewRequest, Rollout, RolloutPlan, RolloutRefusal,
};
use std::sync::Arc;

/// Outcome of a publish: its revision, or `None` if everything already was as requested.
pub type Published = Result<Option<Revision>, NotPublished>;

/// Reason why the log has refused a publish: see [`Outcome`].
#[derive(Clone, Debug)]
#[allow(missing_docs)]
pub enum NotPublished {
    Missing,
    Conflicts(Vec<Conflict>),
    KeyMissing(ConfigKey),
    QuotaExceeded { bytes_max: u64 },
    TooManyVersions { limit: usize },
    RolloutRefused(RolloutRefusal),
}

requests! {
    Publish { key: ConfigKey, content: Content, cas_md5: Option<Arc<str>>, details: DetailsPatch, author: Author }
        [Request::write(Action::publish(key, content, cas_md5, details), author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    PublishMany { changes: Vec<Change>, author: Author } [Request::write(Action::replace_all(changes), author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    PatchMany { patches: Vec<Patch>, author: Author } [Request::write(Action::patch_all(patches), author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    CheckMany { patches: Vec<Patch> } -> Option<NotPublished>
        { Reply::Checked(outcome) => outcome.and_then(|outcome| published(outcome).err()) }
    Describe { key: ConfigKey, details: Box<DetailsPatch>, author: Author }
        [Request::write(Action::Describe { key, details }, author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    PublishGray {
        key: ConfigKey, rule: config::GrayRule, content: Content, cas_md5: Option<Arc<str>>, details: Details,
        author: Author,
    } [Request::write(Action::publish_gray(key, rule, content, cas_md5, details), author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    PatchGray { patch: GrayPatch<Content>, author: Author } [Request::write(Action::patch_gray(patch), author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    PromoteGray { key: ConfigKey, name: GrayName, cas_md5: Option<Arc<str>>, author: Author }
        [Request::write(Action::PromoteGray { key, name, cas_md5 }, author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    RecordPast { versions: Vec<PastVersion> } [Request::write(Action::record_past(versions), Author::default())]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    /// The answer tells whether the config existed.
    Remove { key: ConfigKey, author: Author } [Request::write(Action::Remove { key }, author)]
        -> bool { Reply::Outcome(Outcome::Removed { existed }) => existed }
    /// The answer tells whether the config existed.
    RemoveWithGrays { key: ConfigKey, author: Author } [Request::write(Action::RemoveWithGrays { key }, author)]
        -> bool { Reply::Outcome(Outcome::Removed { existed }) => existed }
    /// The answer tells whether the version existed.
    RemoveGray { key: ConfigKey, name: GrayName, author: Author }
        [Request::write(Action::RemoveGray { key, name }, author)]
        -> bool { Reply::Outcome(Outcome::Removed { existed }) => existed }
    StartRollout {
        key: ConfigKey, content: Content, encrypted_data_key: Option<Arc<str>>, cas_md5: Option<Arc<str>>,
        plan: Box<RolloutPlan>, author: Author,
    } [Request::write(Action::start_rollout(key, content, encrypted_data_key, cas_md5, plan), author)]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    /// The answer tells whether a rollout was running.
    StopRollout { key: ConfigKey, author: Author } [Request::write(Action::StopRollout { key }, author)]
        -> bool { Reply::Outcome(Outcome::Removed { existed }) => existed }
    ReadRollout { key: ConfigKey } -> Option<Arc<Rollout>> { Reply::Rollout(rollout) => rollout }
    Listen { listener: u64, items: Vec<(ConfigKey, Arc<str>)>, audience: Audience, is_confirmed: bool }
        -> Vec<ConfigKey> { Reply::Listening(changed) => changed }
    Listeners { key: ConfigKey } -> Vec<KeyListener> { Reply::Listeners(listeners) => listeners }
    Deleted { after: ConfigKey } -> Vec<config::Deletion> { Reply::Deleted(deletions) => deletions }
    Changes { query: config::ChangeQuery } -> config::ChangePage { Reply::Changes(page) => *page }
    Revert { former: Vec<(config::Undo, Option<config::Entry>)>, author: Author }
        [Request::Write(Box::new(config::Write::revert(former, author)))]
        -> Published { Reply::Outcome(outcome) => published(outcome) }
    History { key: ConfigKey, before: Option<Revision>, limit: usize } -> Vec<HistoryRow> { Reply::History(rows) => rows }
    Unlisten { listener: u64, keys: Vec<ConfigKey> } -> () { Reply::Listening(_) => () }
    /// Finds the number of all rows, and the rows of the page.
    HistoryPage { key: ConfigKey, offset: usize, limit: usize } -> (usize, Vec<HistoryRow>)
        { Reply::HistoryPage { count, rows } => (count, rows) }
    /// The answer is the number of dropped versions.
    Purge { key: ConfigKey } [Request::write(Action::Purge { key }, Author::default())]
        -> usize { Reply::Outcome(Outcome::Purged { versions }) => versions }
    SetRetention { patch: config::RetentionPatch } -> Published { Reply::Outcome(outcome) => published(outcome) }
    Decide { id: u64, verdict: config::Verdict, comment: Arc<str>, author: Author }
        [Request::Review(ReviewRequest::Decide { id, verdict, comment, author })] -> Result<Arc<ChangeRequest>, NotPublished>
        { Reply::Outcome(outcome) => decided(outcome) }
    ReadChangeRequests { id: Option<u64> } [Request::Review(ReviewRequest::Read { id })] -> Vec<Arc<ChangeRequest>>
        { Reply::ChangeRequests(requests) => requests }
    Watch { pattern: config::Pattern } -> () { Reply::Watching => () }
    Unwatch { pattern: config::Pattern } -> () { Reply::Watching => () }
    ListenersAt { address: Arc<str> } -> Vec<(ConfigKey, Arc<str>)> { Reply::ListenersAt(md5s) => Vec::from_iter(md5s) }
}

fn decided(outcome: Outcome) -> Result<Arc<ChangeRequest>, NotPublished> {
    match outcome {
        Outcome::ChangeRequest(request) => Ok(request),
        other => wrong_reply(&published(other)?),
    }
}

/// A write with the author's note for the history. It has the answer of that write.
#[derive(Clone, Debug)]
pub struct WithNote<W> {
    /// A request of this module that changes configs.
    pub write: W,
    /// `None` sends the write as it is.
    pub note: Option<Arc<str>>,
}

impl<W: super::Ask> super::Ask for WithNote<W> {
    type Answer = W::Answer;

    fn into_request(self) -> crate::Request {
        let mut request = self.write.into_request();
        let crate::Request::Config(Request::Write(write)) = &mut request else {
            panic!("only writes of configs have notes")
        };
        write.note = self.note.unwrap_or_default();
        request
    }

    fn answer(reply: crate::Reply) -> Result<W::Answer, Failure> {
        W::answer(reply)
    }
}

fn published(outcome: Outcome) -> Published {
    Err(match outcome {
        Outcome::Published(revision) => return Ok(Some(revision)),
        Outcome::Unchanged => return Ok(None),
        Outcome::Missing => NotPublished::Missing,
        Outcome::Conflicts(conflicts) => NotPublished::Conflicts(conflicts),
        Outcome::KeyMissing(key) => NotPublished::KeyMissing(key),
        Outcome::QuotaExceeded { bytes_max } => NotPublished::QuotaExceeded { bytes_max },
        Outcome::TooManyVersions { limit } => NotPublished::TooManyVersions { limit },
        Outcome::RolloutRefused(why) => NotPublished::RolloutRefused(why),
        Outcome::Removed { .. }
        | Outcome::Purged { .. }
        | Outcome::ChangeRequest(_)
        | Outcome::ReviewRefused(_) => wrong_reply(&outcome),
    })
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Config(reply) = reply else { return Err(unavailable(reply)) };
    match reply {
        Reply::Refused(why) => Err(Failure::Config(why)),
        Reply::Outcome(Outcome::ReviewRefused(why)) => Err(Failure::Config(why.into())),
        reply => Ok(answer(reply)),
    }
}
