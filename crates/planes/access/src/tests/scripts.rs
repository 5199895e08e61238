//! Runs the scripts in `tests/scripts`. Every change is proposed and applied at once. Steps:
//!
//! * `init KEY [HASH]`, `admin HASH`, `user NAME HASH`, `password NAME HASH`, `remove NAME`
//! * `grant USER ROLE`, `revoke USER|* ROLE`, `permit ROLE PATTERN ACTION`,
//!   `forbid ROLE PATTERN ACTION`
//! * `namespace ID NAME`, `rename ID NAME`, `drop ID`
//! * `attempt USER ADDRESS PASSWORD`, and with its result: `right|wrong USER ADDRESS PASSWORD`
//! * `restart`

use super::{connection, hash, key, namespace, permission};
use crate::{Access, Change, Input, LoginAttempt, Output, PasswordDigest, Reply, Request};
use base::{Duration, LogIndex, Now, RequestId};
use std::fmt::Write;
use testkit::{Subject, Tables};

struct Conversation {
    access: Access,
    now: Now,
    index: u64,
    tables: Tables,
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["attempt", user, address, password] => {
                self.ask(Request::Attempt(attempt(user, address, password)));
            }
            [how @ ("right" | "wrong"), user, address, password] => {
                let (attempt, right) = (attempt(user, address, password), how == "right");
                self.ask(Request::Attempt(attempt.clone()));
                self.ask(Request::Attempted { attempt, right });
            }
            ["restart"] => {
                self.access = Access::default();
                self.access.step(self.now, Input::Restore(self.tables.rows()));
            }
            _ => self.ask(Request::Change(change(words))),
        }
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.now = self.now.after(time);
        String::new()
    }
}

impl Conversation {
    fn new() -> Self {
        Self { access: Access::default(), now: Now::START, index: 0, tables: Tables::default() }
    }

    fn ask(&mut self, request: Request) {
        let (from, id) = (connection(1), RequestId(1));
        self.access.step(self.now, Input::Request { from, id, request });
    }

    fn output(&mut self) -> String {
        let mut transcript = String::new();
        while let Some(output) = self.access.poll() {
            let text = match output {
                Output::Propose { command, .. } => self.commit(&command),
                Output::ProposeInternal(command) => format!("proposed internally: {command:?}"),
                Output::Publish(_) => self.shown(),
                Output::Reply { reply: Reply::TooManyFailures { retry_after }, .. } => {
                    format!("too many failures, wait {retry_after:?}")
                }
                Output::Reply { reply, .. } => format!("{reply:?}"),
                Output::Halt(why) => format!("HALT {why}"),
                Output::Event(journal::Kind::Refused(why), subject) => format!("{subject}: {why}"),
                Output::Event(..) => continue,
            };
            writeln!(transcript, "{text}").expect("a String");
        }
        transcript
    }

    fn commit(&mut self, command: &crate::Command) -> String {
        self.index += 1;
        let applied = self.access.apply(LogIndex(self.index), command);
        let rows = applied.rows.len();
        self.tables.write(applied.rows);
        format!("{:?}, {rows} rows", applied.outcome)
    }

    fn shown(&self) -> String {
        let view = self.access.view();
        let mut text = format!("view {}:", view.revision);
        for user in view.users.keys() {
            let roles: Vec<&str> =
                view.roles.get(user).into_iter().flatten().map(|role| role.as_ref()).collect();
            write!(text, " {user}({})", roles.join(" ")).expect("a String");
        }
        for (role, rights) in &view.permissions {
            write!(text, " {role}:{}", rights.len()).expect("a String");
        }
        for (id, namespace) in &view.namespaces {
            write!(text, " {id}={}", namespace.name).expect("a String");
        }
        text
    }
}

fn attempt(user: &str, address: &str, password: &str) -> LoginAttempt {
    let mut digest = [0; 16];
    digest[..password.len()].copy_from_slice(password.as_bytes());
    LoginAttempt { user: user.into(), address: address.into(), password: PasswordDigest(digest) }
}

fn change(words: &[&str]) -> Change {
    match *words {
        ["init", byte] => {
            let token_key = key(byte.parse().expect("a byte"));
            Change::Initialize { token_key, password_hash: None, protocol: 7 }
        }
        ["init", byte, seed] => {
            let token_key = key(byte.parse().expect("a byte"));
            Change::Initialize { token_key, password_hash: Some(hash(seed)), protocol: 7 }
        }
        ["admin", seed] => Change::CreateAdministrator { password_hash: hash(seed) },
        ["user", name, seed] => Change::CreateUser { name: name.into(), password_hash: hash(seed) },
        ["password", name, seed] => Change::reset_password(name.into(), hash(seed)),
        ["remove", name] => Change::RemoveUser { name: name.into() },
        ["grant", user, role] => Change::Grant { user: user.into(), role: role.into() },
        ["revoke", "*", role] => Change::Revoke { user: None, role: role.into() },
        ["revoke", user, role] => Change::Revoke { user: Some(user.into()), role: role.into() },
        ["permit", role, pattern, action] => {
            Change::Permit { role: role.into(), permission: permission(pattern, action) }
        }
        ["forbid", role, pattern, action] => {
            Change::Forbid { role: role.into(), permission: permission(pattern, action) }
        }
        ["namespace", id, name] => {
            Change::CreateNamespace { id: id.into(), namespace: namespace(name) }
        }
        ["rename", id, name] => {
            Change::UpdateNamespace { id: id.into(), namespace: namespace(name) }
        }
        ["drop", id] => Change::RemoveNamespace { id: id.into() },
        _ => testkit::unknown(words),
    }
}

testkit::scripts! {
    Conversation::new() => {
        initialize_sets_only_missing_parts
        last_administrator_cannot_be_removed
        users_roles_and_permissions_can_be_changed
        namespaces_can_be_changed
        failures_delay_one_source_and_propose_nothing
        new_password_is_not_delayed_by_failures_before_it
    }
}
