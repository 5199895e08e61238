//! Requests to the stores of this node: see [`crate::CacheRequest`].

use super::{Failure, unavailable};
use crate::{
    BatchPiece, BatchResult, CacheReply as Reply, CacheRequest as Request, Database, ExportPart,
    ExportRequest, HostReply, HostRequest, HotKey, KeyOrSlot, KeyRedirect, KeyView, KeyWrite,
    KeyWritten, KeysRefusal, ListedKey, MemoryUsage, MissingKey, Rights, SlotState, StoreOverview,
    ValuePart,
};
use bytes::Bytes;
use std::sync::Arc;

/// One element for each store that has received the request, in order; `None` if that store has not
/// answered.
pub type Answer<T> = Vec<Option<T>>;

requests! {
    Status {} -> Box<StoreOverview> { Reply::Status(overview) => overview }
    Restart { store: usize } -> () { Reply::Status(_) => () }
    /// Finds keys and the next cursor, or `None` if the pattern takes too many steps.
    Keys { store: usize, database: Database, pattern: Bytes, cursor: u64, limit: usize, rights: Arc<Rights> }
        -> Option<(Vec<ListedKey>, Option<u64>)>
        { Reply::Keys(keys, next) => Some((keys, next)), Reply::SlowPattern => None }
    Memory { store: usize, prefix: Bytes, cursor: u64, limit: usize, rights: Arc<Rights> } -> MemoryUsage
        { Reply::Memory(usage) => usage }
    Key { database: Database, key: Bytes, part: ValuePart } -> Result<Result<Box<KeyView>, MissingKey>, KeyRedirect>
        { Reply::Key(found) => Ok(found), Reply::Redirect(redirect) => Err(redirect) }
    Write { database: Database, key: Bytes, write: KeyWrite } -> Result<Result<KeyWritten, String>, KeyRedirect>
        { Reply::Write(result) => Ok(result), Reply::Redirect(redirect) => Err(redirect) }
    Export { store: usize, request: ExportRequest } -> Result<ExportPart, KeysRefusal> { Reply::Export(result) => result }
    Import { store: usize, piece: BatchPiece } -> Result<BatchResult, KeysRefusal> { Reply::Import(result) => result }
    HotKeys { limit: usize, rights: Arc<Rights> } -> (usize, Vec<HotKey>) { Reply::HotKeys(samples, keys) => (samples, keys) }
    Slots { limit: usize } -> (Box<StoreOverview>, Vec<(u16, usize)>) { Reply::Slots(overview, slots) => (overview, slots) }
    Explain { subject: KeyOrSlot } [Request::Explain(subject)] -> Box<SlotState> { Reply::Slot(state) => state }
}

fn wrap(request: Request) -> crate::Request {
    HostRequest::Cache(request).into()
}

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<Answer<T>, Failure> {
    let crate::Reply::Host(HostReply::Cache(replies)) = reply else {
        return Err(unavailable(reply));
    };
    Ok(replies.into_iter().map(|it| (it != Reply::Unavailable).then(|| answer(it))).collect())
}
