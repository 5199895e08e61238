//! Runs the scripts in `tests/scripts`. Steps:
//!
//! * `publish CONN KEY CONTENT [cas=CONTENT]`, `remove CONN KEY`
//! * `gray CONN KEY RULE CONTENT [cas=CONTENT]`, `ungray CONN KEY NAME`: `RULE` is
//!   `beta:ADDRESSES`, `tag:TAG` or `labels:NAME/PRIORITY/EXPRESSION`. `NAME` is `beta`, `tag:TAG`
//!   or the name of a label rule
//! * `explain CONN KEY CONTENT NOTE`: publishes with a note
//! * `past CONN KEY CONTENT AT_MS`: records a past version from another server
//! * `commit`: applies all proposed commands
//! * `listen CONN.LISTENER [@ADDRESS] [#TAG] [%LABEL=VALUE] KEY=CONTENT…` (`-` for no content),
//!   `unlisten CONN.LISTENER [KEY…]`, `close CONN`
//! * `received CONN.LISTENER KEY CONTENT`
//! * `watch CONN GROUP/DATAID`, `unwatch CONN GROUP/DATAID`: patterns
//! * `at CONN ADDRESS`, `listeners CONN KEY`: lists of listeners
//! * `history CONN KEY [before]`, `page CONN KEY OFFSET`, `disk ok|flip|FAULT`: answers the pending
//!   loads
//! * `rollout CONN KEY CONTENT STEPS [SERVICE:MAX]`: steps of 10 s with these percentages,
//!   separated by commas; `stop CONN KEY`, `show CONN KEY`
//! * `leader yes|no`, `instances unknown|ADDRESS…`: answers the pending observations; `!` marks an
//!   unhealthy instance
//! * `restore`: restores the state from all rows; `snapshot KEY…`: does the same, but keeps only
//!   the entries of these keys
//! * `listen-unconfirmed`: as `listen`; `confirmed AGE`: confirms the state of `AGE` seconds ago
//! * `quota BYTES`, `listeners-max COUNT`: change the settings
//!
//! The transcript shows an md5 as `md5(CONTENT)`.

use crate::{
    Action, Audience, Author, Command, Config, ConfigKey, Details, DetailsPatch, Effect, Entry,
    GrayName, GrayRule, GuardedInstances, GuardedService, Input, Operation, Outcome, Output,
    PastVersion, Pattern, Reply, Request, RolloutGuard, RolloutPlan, Settings, StampedChange,
    ViewUpdate, md5_hex,
};
use base::{
    ConnectionId, Duration, HybridTime, Instant, LogIndex, NodeId, Now, RequestId, Revision, Row,
};
use std::{
    collections::{BTreeMap, VecDeque},
    fmt::Write,
};
use testkit::{Subject, Tables, Wait};

pub(super) fn key(data_id: &str) -> ConfigKey {
    ConfigKey { namespace: "public".into(), group: "G".into(), data_id: data_id.into() }
}

pub(super) fn publish(data_id: &str, content: &str, cas: Option<&str>) -> Request {
    Request::write(
        Action::publish(
            key(data_id),
            content.into(),
            cas.map(Into::into),
            Details::default().into(),
        ),
        Author { user: "ann".into(), address: "10.0.0.1".into() },
    )
}

pub(super) fn write_of(request: &mut Request) -> &mut crate::Write {
    let Request::Write(write) = request else { panic!("not a write: {request:?}") };
    write
}

pub(super) fn with_note(mut request: Request, note: &str) -> Request {
    write_of(&mut request).note = note.into();
    request
}

pub(super) fn first_change(request: &mut Request) -> &mut StampedChange {
    let Action::Publish(changes) = &mut write_of(request).action else { panic!("not a publish") };
    &mut changes[0]
}

pub(super) fn publish_gray(
    data_id: &str,
    rule: GrayRule,
    content: &str,
    cas: Option<&str>,
) -> Request {
    Request::write(
        Action::publish_gray(
            key(data_id),
            rule,
            content.into(),
            cas.map(Into::into),
            Details::default(),
        ),
        Author { user: "ann".into(), address: "10.0.0.1".into() },
    )
}

/// Request for a rollout with steps of 10 s. `guard` is the name of a service, and the number of
/// instances that may become unhealthy.
pub(super) fn start_rollout(
    data_id: &str,
    content: &str,
    steps: &[u8],
    guard: Option<(&str, u32)>,
) -> Request {
    let guard = guard.map(|(name, max_unhealthy)| {
        let service =
            GuardedService { namespace: "public".into(), group: "G".into(), name: name.into() };
        RolloutGuard { service, max_unhealthy }
    });
    Request::write(
        Action::start_rollout(
            key(data_id),
            content.into(),
            None,
            None,
            Box::new(RolloutPlan { steps: steps.into(), interval_ms: 10_000, guard }),
        ),
        Author { user: "ann".into(), address: "10.0.0.1".into() },
    )
}

fn gray_rule(text: &str) -> GrayRule {
    match text.split_once(':').expect("beta:ADDRESSES or tag:TAG") {
        ("beta", addresses) => GrayRule::Beta(addresses.into()),
        ("labels", rule) => {
            let [name, priority, expression] = rule.split('/').collect::<Vec<_>>()[..] else {
                panic!("not NAME/PRIORITY/EXPRESSION: {rule}")
            };
            let (name, version, expression) = (name.into(), "1.1.0".into(), expression.into());
            let priority = priority.parse().expect("a number");
            GrayRule::Labels(crate::LabelRule { name, version, expression, priority }.into())
        }
        (_, tag) => GrayRule::Tag(tag.into()),
    }
}

fn gray_name(text: &str) -> GrayName {
    GrayName::of(&text.replacen("tag:", "tag_", 1))
}

/// Fields of an `Effect::Load`: its id and its rows.
type Load = (u64, crate::HistoryRead);

struct Conversation {
    config: Config,
    now: Now,
    index: LogIndex,
    request: u64,
    tables: Tables,
    proposed: VecDeque<(ConnectionId, Command)>,
    loads: VecDeque<Load>,
    /// Pending `Effect::Observe` requests. Each tuple holds the config, the log index at which the
    /// rollout started, whether the rollout has a guard, and whether the listeners are needed.
    observations: VecDeque<(ConfigKey, Revision, bool, bool)>,
    contents: BTreeMap<String, String>,
    transcript: String,
}

pub(super) fn connection(text: &str) -> ConnectionId {
    let counter = text.parse().expect("a number");
    ConnectionId { node: NodeId(1), boot: HybridTime(0), counter }
}

fn listener(text: &str) -> (ConnectionId, u64) {
    let (connection_text, number) = text.split_once('.').expect("CONN.LISTENER");
    (connection(connection_text), number.parse().expect("a number"))
}

fn pattern(names: &str) -> Pattern {
    let (group, data_id) = names.split_once('/').expect("GROUP/DATAID");
    Pattern { namespace: "public".into(), group: group.into(), data_id: data_id.into() }
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["publish", from, data_id, content] => self.ask(from, publish(data_id, content, None)),
            ["publish", from, data_id, content, cas] => {
                let cas = self.md5(cas.strip_prefix("cas=").expect("cas="));
                self.ask(from, publish(data_id, content, Some(&cas)));
            }
            ["explain", from, data_id, content, note] => {
                let action =
                    Action::publish(key(data_id), content.into(), None, DetailsPatch::default());
                self.ask(from, with_note(Request::write(action, Author::default()), note));
            }
            ["remove", from, data_id] => {
                self.ask(
                    from,
                    Request::write(Action::Remove { key: key(data_id) }, Author::default()),
                );
            }
            ["gray", from, data_id, rule, content] => {
                self.ask(from, publish_gray(data_id, gray_rule(rule), content, None));
            }
            ["gray", from, data_id, rule, content, cas] => {
                let cas = self.md5(cas.strip_prefix("cas=").expect("cas="));
                self.ask(from, publish_gray(data_id, gray_rule(rule), content, Some(&cas)));
            }
            ["ungray", from, data_id, name] => {
                let (key, name) = (key(data_id), gray_name(name));
                self.ask(from, Request::write(Action::RemoveGray { key, name }, Author::default()));
            }
            ["past", from, data_id, content, at_ms] => {
                let versions = vec![PastVersion {
                    key: key(data_id),
                    operation: Operation::Update,
                    content: content.into(),
                    details: Details::default(),
                    author: Author { user: "old".into(), address: "10.0.0.9".into() },
                    at_ms: at_ms.parse().expect("a number"),
                }];
                self.ask(from, Request::write(Action::record_past(versions), Author::default()));
            }
            ["confirmed", age] => {
                let age = Duration::from_secs(age.parse().expect("a number"));
                let at = Instant::START.after(self.now.instant.since(Instant::START) - age);
                self.config.step(self.now, Input::Confirmed(at));
            }
            ["commit"] => self.commit(),
            [verb @ ("listen" | "listen-unconfirmed"), who, ref items @ ..] => {
                let item = |item: &&str| {
                    let (data_id, held) = item.split_once('=').expect("KEY=CONTENT");
                    (key(data_id), self.md5(held).into())
                };
                let (marks, items): (Vec<&str>, Vec<&str>) =
                    items.iter().partition(|word| word.starts_with(['@', '#', '%']));
                let marked = |mark| marks.iter().filter_map(move |word| word.strip_prefix(mark));
                let request = Request::Listen {
                    listener: listener(who).1,
                    items: items.iter().map(item).collect(),
                    audience: Audience {
                        addresses: marked('@').map(Into::into).collect(),
                        tag: marked('#').next().map(Into::into),
                        labels: marked('%')
                            .filter_map(|label| label.split_once('='))
                            .map(|(key, value)| (key.into(), value.into()))
                            .collect(),
                        ..Audience::default()
                    },
                    is_confirmed: verb == "listen",
                };
                self.ask(who.split('.').next().expect("CONN"), request);
            }
            ["received", who, data_id, content] => {
                let (listener, md5) = (listener(who).1, self.md5(content).into());
                let request = Request::Received { listener, key: key(data_id), md5 };
                self.ask(who.split('.').next().expect("CONN"), request);
            }
            ["unlisten", who, ref keys @ ..] => {
                let keys = keys.iter().map(|data_id| key(data_id)).collect();
                let request = Request::Unlisten { listener: listener(who).1, keys };
                self.ask(who.split('.').next().expect("CONN"), request);
            }
            ["close", who] => self.config.step(self.now, Input::Closed(connection(who))),
            ["history", from, data_id] => self.history(from, data_id, None),
            ["history", from, data_id, before] => {
                self.history(from, data_id, Some(Revision(before.parse().expect("a number"))));
            }
            ["page", from, data_id, offset] => {
                let (key, offset) = (key(data_id), offset.parse().expect("a number"));
                self.ask(from, Request::HistoryPage { key, offset, limit: 2 });
            }
            ["listeners", from, data_id] => {
                self.ask(from, Request::Listeners { key: key(data_id) });
            }
            ["watch", from, names] => {
                self.ask(from, Request::Watch { pattern: pattern(names) });
            }
            ["unwatch", from, names] => {
                self.ask(from, Request::Unwatch { pattern: pattern(names) });
            }
            ["at", from, address] => {
                self.ask(from, Request::ListenersAt { address: address.into() });
            }
            ["rollout", from, data_id, content, steps, ref guard @ ..] => {
                let steps: Vec<u8> =
                    steps.split(',').map(|step| step.parse().expect("a number")).collect();
                let guard = guard.first().map(|guard| {
                    let (service, max) = guard.split_once(':').expect("SERVICE:MAX");
                    (service, max.parse().expect("a number"))
                });
                self.md5(content);
                self.ask(from, start_rollout(data_id, content, &steps, guard));
            }
            ["stop", from, data_id] => {
                let author = Author { user: "bob".into(), ..Author::default() };
                let stop = Request::write(Action::StopRollout { key: key(data_id) }, author);
                self.ask(from, stop);
            }
            ["show", from, data_id] => {
                self.ask(from, Request::ReadRollout { key: key(data_id) });
            }
            ["leader", leads] => self.config.step(self.now, Input::Leads(leads == "yes")),
            ["instances", ref addresses @ ..] => self.observe(addresses),
            ["disk", how] => self.disk(how),
            ["restore"] => self.restore(|_| true),
            ["snapshot", ref keys @ ..] => {
                let keys: Vec<ConfigKey> = keys.iter().map(|data_id| key(data_id)).collect();
                self.restore(|entry| keys.contains(&entry.key));
            }
            ["quota", bytes] => {
                self.config.contents_bytes_max = 2 * bytes.parse::<u64>().expect("a number");
            }
            ["listeners-max", count] => {
                let listeners_max = count.parse().expect("a number");
                self.config = Config::new(Settings { listeners_max, ..Settings::default() });
            }
            _ => testkit::unknown(words),
        }
        self.drain();
        std::mem::take(&mut self.transcript)
    }

    fn run_for(&mut self, time: Duration) -> String {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.config.deadline(), &mut self.now) {
            self.config.step(self.now, Input::Wake);
            self.drain();
        }
        std::mem::take(&mut self.transcript)
    }
}

impl Conversation {
    fn new() -> Self {
        Self {
            config: Config::new(Settings::default()),
            now: Now::START.after(Duration::from_secs(1000)),
            index: LogIndex(0),
            request: 0,
            tables: Tables::default(),
            proposed: VecDeque::new(),
            loads: VecDeque::new(),
            observations: VecDeque::new(),
            contents: BTreeMap::from([(String::new(), "-".into())]),
            transcript: String::new(),
        }
    }

    fn md5(&mut self, content: &str) -> String {
        if content == "-" {
            return String::new();
        }
        let md5 = md5_hex(content);
        self.contents.insert(md5.clone(), format!("md5({content})"));
        md5
    }

    fn ask(&mut self, from: &str, request: Request) {
        self.request += 1;
        let (from, id) = (connection(from), RequestId(self.request));
        self.config.step(self.now, Input::Request { from, id, request });
    }

    fn history(&mut self, from: &str, data_id: &str, before: Option<Revision>) {
        self.ask(from, Request::History { key: key(data_id), before, limit: 2 });
    }

    fn commit(&mut self) {
        for (to, command) in std::mem::take(&mut self.proposed) {
            self.index = self.index.next();
            let applied = self.config.apply(self.index, command);
            self.drain();
            let outcome = match applied.outcome {
                Outcome::Conflicts(conflicts) => {
                    format!("CasConflict {}", self.contents[conflicts[0].current_md5.as_ref()])
                }
                outcome => format!("{outcome:?}"),
            };
            let (puts, deletes): (Vec<Row>, Vec<Row>) = applied
                .rows
                .iter()
                .map(|row| row.clone().into_value())
                .partition(|row| row.value.is_some());
            for row in &deletes {
                let exists = self.tables.0.contains_key(&(row.table, row.key.clone()));
                assert!(exists, "a row is deleted that does not exist");
            }
            let (puts, deletes) = (puts.len(), deletes.len());
            writeln!(
                self.transcript,
                "{}: {outcome}, {puts} rows put, {deletes} deleted",
                to.counter
            )
            .expect("a String");
            self.tables.write(applied.rows);
            self.config.step(self.now, Input::Applied);
        }
    }

    /// Answers the pending `Observe` requests with these instances and the current listeners.
    fn observe(&mut self, addresses: &[&str]) {
        let instance = |text: &&str| (text.trim_start_matches('!').into(), !text.starts_with('!'));
        let observations = std::mem::take(&mut self.observations);
        for (rollout, started, is_guarded, needs_listeners) in observations {
            let instances = match addresses {
                _ if !is_guarded => GuardedInstances::Unchanged,
                ["unknown"] => GuardedInstances::Unknown,
                addresses => GuardedInstances::Listed {
                    version: 1,
                    instances: addresses.iter().map(instance).collect::<BTreeMap<_, _>>().into(),
                },
            };
            let listeners = needs_listeners.then(|| vec![self.config.listener_buckets(&rollout)]);
            let observed = Input::Observed { rollout, started, instances, listeners };
            self.config.step(self.now, observed);
            self.drain();
        }
    }

    fn disk(&mut self, how: &str) {
        for (id, read) in std::mem::take(&mut self.loads) {
            let rows = read.run(|table, key| {
                let Some(mut value) = self.tables.0.get(&(table, key.to_vec())).cloned() else {
                    return Ok(None);
                };
                match how {
                    "ok" => {}
                    "flip" => value[0] ^= 0x40,
                    fault => return Err(fault.into()),
                }
                Ok(Some(value))
            });
            self.config.step(self.now, Input::Loaded { id, rows });
        }
    }

    fn restore(&mut self, wanted: impl Fn(&Entry) -> bool) {
        self.config.step(self.now, Input::Reset);
        for ((table, key), value) in &self.tables.0 {
            let kept = *table != 0
                || crate::format::rows::read_entry(key, value)
                    .is_ok_and(|(entry, _)| wanted(&entry));
            let row = Row { table: *table, key: key.clone(), value: Some(value.clone()) };
            self.config.step(self.now, Input::Restore(Vec::from_iter(kept.then_some(row)).into()));
        }
        self.drain();
        self.config.step(self.now, Input::Restored);
    }

    fn drain(&mut self) {
        while let Some(output) = self.config.poll() {
            let text = self.shown(output);
            if !text.is_empty() {
                writeln!(self.transcript, "{text}").expect("a String");
            }
        }
    }

    fn shown(&mut self, output: Output) -> String {
        match output {
            Output::Propose { to, command, .. } => {
                let content = match &command {
                    Command::Write { write, .. } => match &write.action {
                        Action::Publish(changes) => changes[0].to.as_ref().map(|to| &to.content),
                        Action::PublishGray { to, .. } => Some(&to.content),
                        _ => None,
                    },
                    _ => None,
                };
                if let Some(content) = content {
                    self.md5(content);
                }
                self.proposed.push_back((to, command));
                format!("{}: proposed", to.counter)
            }
            Output::Publish(ViewUpdate::Entry(entry)) => format!(
                "view {} = {} {} by {:?}",
                entry.key.data_id, entry.content, entry.revision, entry.author.user
            ),
            Output::Publish(ViewUpdate::Grays(grays)) => {
                let version = |gray: &std::sync::Arc<crate::Gray>| {
                    let (rule, entry) = (&gray.rule, &gray.entry);
                    format!(
                        "{}({}) = {} {}",
                        rule.name(),
                        rule.text(),
                        entry.content,
                        entry.revision
                    )
                };
                let versions: Vec<String> = grays.versions.values().map(version).collect();
                format!("grays of {}: {versions:?}", grays.key.data_id)
            }
            Output::Publish(ViewUpdate::Retention(retention)) => format!("{retention:?}"),
            Output::Publish(ViewUpdate::Removed(key)) => format!("view {} removed", key.data_id),
            Output::Effect(Effect::Notify { to, listener, key, md5 }) => {
                let md5 = &self.contents[md5.as_ref()];
                format!("{}.{listener}: {} has changed to {md5}", to.counter, key.data_id)
            }
            Output::Effect(Effect::Existence { to, key, exists }) => {
                let word = if exists { "created" } else { "removed" };
                format!("{}: {} was {word}", to.counter, key.data_id)
            }
            Output::Reply { to, reply, .. } => format!("{}: {}", to.counter, self.reply(reply)),
            Output::Effect(Effect::Load { id, read }) => {
                let limit = read.revisions.len();
                self.loads.push_back((id, read));
                format!("load {limit}")
            }
            Output::Effect(Effect::Observe { rollout, started, guard, needs_listeners }) => {
                let mut text = format!("observe {}", rollout.data_id);
                if let Some((service, _)) = &guard {
                    write!(text, " with service {}", service.name).expect("a String");
                }
                text += if needs_listeners { ", listeners" } else { "" };
                self.observations.push_back((rollout, started, guard.is_some(), needs_listeners));
                text
            }
            Output::ProposeInternal(command) => {
                self.proposed.push_back((connection("0"), command));
                "proposed internally".to_owned()
            }
            Output::Effect(Effect::Decide(decision)) => {
                self.config.step(self.now, Input::Decided(decision.into_value()));
                String::new()
            }
            Output::Halt(why) => format!("HALT {why}"),
            Output::Event(..) | Output::Publish(ViewUpdate::DeletedNames(_)) => String::new(),
        }
    }

    fn reply(&self, reply: Reply) -> String {
        match reply {
            Reply::Changes(page) => format!("{page:?}"),
            Reply::Deleted(deletions) => format!("{deletions:?}"),
            Reply::Listening(keys) => {
                let keys: Vec<&str> = keys.iter().map(|key| key.data_id.as_ref()).collect();
                format!("listening, differ: {keys:?}")
            }
            Reply::History(rows) => {
                let line = |row: &crate::HistoryRow| {
                    let operation = match row.operation {
                        Operation::Insert => "I",
                        Operation::Update => "U",
                        Operation::Delete => "D",
                        Operation::PublishRollout => "R",
                    };
                    let entry = &row.entry;
                    let gray =
                        row.gray.as_ref().map_or(String::new(), |r| format!(" {}", r.name()));
                    let line = format!(
                        "{operation} {} {}{gray} {}",
                        row.revision, entry.content, row.note
                    );
                    line.trim_end().to_owned()
                };
                format!("history {:?}", rows.iter().map(line).collect::<Vec<_>>())
            }
            Reply::HistoryPage { count, rows } => {
                let revisions: Vec<String> = rows.iter().map(|r| r.revision.to_string()).collect();
                format!("page of {count}: {revisions:?}")
            }
            Reply::Listeners(listeners) => {
                let line = |who: &crate::KeyListener| {
                    let md5 = &self.contents[who.md5.as_ref()];
                    let old = if who.is_current { "" } else { " still" };
                    format!("{}{}{old} holds {md5}", who.connection.counter, who.address())
                };
                format!("listeners {:?}", listeners.iter().map(line).collect::<Vec<_>>())
            }
            Reply::Rollout(None) => "no rollout".to_owned(),
            Reply::Rollout(Some(rollout)) => {
                let (state, by) = (rollout.state, &rollout.changed_by.user);
                format!("rollout {state:?} by {by:?}, unhealthy {:?}", rollout.unhealthy)
            }
            Reply::Checked(refusal) => format!("checked: {refusal:?}"),
            Reply::ChangeRequests(requests) => format!("{requests:?}"),
            Reply::Watching => "watching".to_owned(),
            Reply::ListenersAt(held) => {
                let line = |(key, md5): (&ConfigKey, &std::sync::Arc<str>)| {
                    format!("{} as {}", key.data_id, self.contents[md5.as_ref()])
                };
                format!("there {:?}", held.iter().map(line).collect::<Vec<_>>())
            }
            Reply::Refused(refusal) => format!("refused: {refusal}"),
            Reply::Outcome(outcome) => unreachable!("the node reports {outcome:?}"),
        }
    }
}

testkit::scripts! {
    Conversation::new() => {
        surplus_listeners_are_refused
        label_rule_with_highest_priority_wins
        note_of_publish_is_kept_in_history
        view_is_published_before_reply
        concurrent_cas_accepts_one_and_inserts_missing_key
        listeners_are_notified_once_per_changed_content
        change_between_two_listens_is_reported
        history_pages_are_newest_first_and_survive_removal
        snapshot_retires_missing_entries_when_complete
        gray_version_is_visible_to_matching_clients_only
        gray_version_can_change_rule_and_uses_own_cas
        snapshot_never_shows_formal_version_to_gray_client
        eleventh_gray_version_is_refused
        quota_refuses_growth_but_accepts_smaller_content
        name_changes_are_notified_once_per_connection
        snapshot_notifies_changed_names_only
        listened_keys_are_listed_by_client_address
        rollout_reaches_more_clients_until_all_have_it
        rollout_is_rolled_back_by_guard_or_client
        other_change_of_config_ends_rollout
        new_leader_restarts_step_of_rollout
        impossible_rollout_is_refused
        answer_about_former_rollout_is_ignored
        received_content_counts_as_held
        listeners_are_notified_only_after_catch_up
        listener_waits_for_a_confirmation_that_began_after_it
        past_versions_are_recorded_before_first_publish
    }
}
