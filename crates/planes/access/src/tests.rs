//! Scripts, tables of cases and property tests.

mod backup;
mod check;
mod formats;
mod laws;
mod origins;
mod readable;
mod roles;
mod scripts;
mod sessions;
mod token;
mod token_key;

use crate::{
    Access, Applied, Change, Command, Input, Namespace, Output, Permission, Request, Secret, View,
};
use base::{ConnectionId, HybridTime, LogIndex, NodeId, Now, RequestId};
use std::sync::Arc;

/// Returns a string in bcrypt format that is not a real hash. This suffices, because validation
/// checks only the format.
fn hash(seed: &str) -> Arc<str> {
    format!("$2a$10$HASHED{:.<47}", seed).into()
}

fn key(byte: u8) -> Secret {
    Secret::new(vec![byte; 32])
}

fn permission(resource: &str, action: &str) -> Permission {
    Permission { resource: resource.into(), action: action.into() }
}

fn namespace(name: &str) -> Namespace {
    Namespace { name: name.into(), description: "".into() }
}

fn connection(counter: u64) -> ConnectionId {
    ConnectionId { node: NodeId(1), boot: HybridTime(0), counter }
}

fn request(access: &mut Access, now: Now, request: Request) -> Output {
    access.step(now, Input::Request { from: connection(1), id: RequestId(1), request });
    let output = access.poll().expect("each request is answered");
    assert_eq!(access.poll(), None, "exactly once");
    output
}

fn apply(access: &mut Access, index: u64, change: Change) -> Applied {
    let applied = access.apply(LogIndex(index), &Command { change, at_ms: 0 });
    while access.poll().is_some() {}
    applied
}

/// Creates the users `nacos` (administrator), `dev` (role `devs`) and `guest` (no role), and the
/// token key `key(7)`.
fn company() -> Access {
    let mut access = Access::default();
    let changes = [
        Change::Initialize { token_key: key(7), password_hash: Some(hash("nacos")), protocol: 7 },
        Change::CreateUser { name: "dev".into(), password_hash: hash("dev") },
        Change::CreateUser { name: "guest".into(), password_hash: hash("guest") },
        Change::Grant { user: "dev".into(), role: "devs".into() },
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let applied = apply(&mut access, index as u64 + 1, change);
        assert_eq!(applied.outcome, crate::Outcome::Changed);
    }
    access
}

fn view(access: &Access) -> &View {
    access.view()
}
