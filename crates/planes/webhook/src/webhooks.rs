//! The state machine.

use crate::{
    Command, Delivery, DeliveryState, Event, Input, Output, Status, Subscriptions,
    backlog::Backlog, replicated::Replicated, sender::Sender,
};
use base::{Duration, Instant, NodeId, Now, Row};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

/// Minimum time between proposals. It batches acknowledgements, and paces the repetition of lost
/// proposals.
const PROPOSAL_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which operators are warned about dropped events.
const LOSS_WARNING_TIME: Duration = Duration::from_secs(24 * 3600);

/// The webhooks of one node.
#[derive(Debug)]
pub struct Webhooks {
    me: NodeId,
    configured: Subscriptions,
    /// One for each name in `configured`.
    senders: BTreeMap<Arc<str>, Sender>,
    replicated: Replicated,
    members: BTreeSet<NodeId>,
    is_leader: bool,
    is_caught_up: bool,
    is_restoring: bool,
    /// End of the pause after the last proposals.
    next_proposal: Option<Instant>,
    outputs: VecDeque<Output>,
}

impl Webhooks {
    /// Creates the plane of a node whose settings have these webhooks.
    #[must_use]
    pub fn new(me: NodeId, configured: Subscriptions) -> Self {
        Self {
            me,
            senders: configured.keys().map(|name| (Arc::clone(name), Sender::default())).collect(),
            configured,
            replicated: Replicated::default(),
            members: BTreeSet::new(),
            is_leader: false,
            is_caught_up: false,
            is_restoring: false,
            next_proposal: None,
            outputs: VecDeque::new(),
        }
    }

    /// Processes one input.
    ///
    /// # Panics
    /// If a result belongs to no delivery.
    pub fn step(&mut self, now: Now, input: Input) {
        match input {
            Input::Delivered { webhook, result } => {
                let sender = self.senders.get_mut(&webhook).expect("it has made the delivery");
                sender.finish(now.instant, result);
            }
            Input::Leads(is_leader) => self.is_leader = is_leader,
            Input::CaughtUp => self.is_caught_up = true,
            Input::Members(members) => self.members = members,
            Input::Restore(rows) => self.restore(&rows),
            Input::Restored => self.is_restoring = false,
            Input::Reset => {
                self.replicated = Replicated::default();
                self.is_restoring = true;
            }
            Input::Wake => {}
        }
        self.next_proposal.take_if(|due| *due <= now.instant);
        for sender in self.senders.values_mut() {
            sender.wake(now.instant);
        }
        if self.is_caught_up && !self.is_restoring {
            self.deliver();
            self.propose(now.instant);
        }
    }

    /// Next output, in order.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Time at which the plane needs [`Input::Wake`].
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.senders.values().filter_map(Sender::deadline).chain(self.next_proposal).min()
    }

    /// Applies a committed command. Returns the changed rows.
    pub fn apply(&mut self, command: Command) -> Vec<Row> {
        self.replicated.apply(command)
    }

    /// Whether any node has a webhook. Otherwise nobody needs to create events.
    #[must_use]
    pub fn has_subscriptions(&self) -> bool {
        !self.replicated.subscriptions().is_empty()
    }

    /// Queues an event of a committed entry of another plane. Returns the changed rows.
    pub fn announce(&mut self, event: Event) -> Vec<Row> {
        self.replicated.announce(&Arc::new(event))
    }

    /// The webhooks of all nodes, by name.
    #[must_use]
    pub fn status(&self, now: Now) -> Vec<Status> {
        let backlogs = self.replicated.backlogs();
        let names: BTreeSet<_> = backlogs.keys().chain(self.configured.keys()).collect();
        let age = |at_ms: u64| Duration::from_millis(now.unix_ms.saturating_sub(at_ms));
        let empty = Backlog::default();
        let status = |name: &Arc<str>| {
            let backlog = backlogs.get(name).unwrap_or(&empty);
            let losses = backlog.losses();
            Status {
                name: Arc::clone(name),
                state: self.state_of(name),
                pending: backlog.len(),
                delay: backlog.oldest().map_or(Duration::ZERO, |event| age(event.at_ms)),
                dropped: losses.events,
                has_dropped_recently: losses.last_ms.is_some_and(|ms| age(ms) < LOSS_WARNING_TIME),
            }
        };
        names.into_iter().map(status).collect()
    }

    fn state_of(&self, name: &str) -> DeliveryState {
        let Some(backlog) = self.replicated.backlogs().get(name) else {
            return DeliveryState::Inactive;
        };
        if !self.is_leader {
            return DeliveryState::Working;
        }
        let Some(sender) = self.senders.get(name) else {
            return DeliveryState::Failing("the leader's settings lack this webhook".into());
        };
        match (sender.failure(), backlog.oldest()) {
            (Some(reason), Some(_)) => DeliveryState::Failing(Arc::clone(reason)),
            _ => DeliveryState::Working,
        }
    }

    fn deliver(&mut self) {
        if !self.is_leader {
            return;
        }
        for (name, sender) in &mut self.senders {
            if let Some(backlog) = self.replicated.backlogs().get(name)
                && let Some(event) = sender.begin(backlog)
            {
                self.outputs
                    .push_back(Output::Effect(Delivery { webhook: Arc::clone(name), event }));
            }
        }
    }

    /// Proposes whatever the log still lacks.
    fn propose(&mut self, now: Instant) {
        if self.next_proposal.is_some() {
            return;
        }
        let mut commands = self.subscription_changes();
        for (name, sender) in &self.senders {
            let Some(backlog) = self.replicated.backlogs().get(name) else { continue };
            let through = sender.accepted(backlog);
            if backlog.has_events_through(through) {
                commands.push(Command::Acknowledge { webhook: Arc::clone(name), through });
            }
        }
        if !commands.is_empty() {
            self.next_proposal = Some(now.after(PROPOSAL_INTERVAL));
            self.outputs.extend(commands.into_iter().map(Output::ProposeInternal));
        }
    }

    /// Each node maintains its own subscriptions. The leader ends those of former members.
    fn subscription_changes(&self) -> Vec<Command> {
        let stored = self.replicated.subscriptions();
        if *stored.get(&self.me).unwrap_or(&Subscriptions::new()) != self.configured {
            return vec![Command::Subscribe {
                node: self.me,
                subscriptions: self.configured.clone(),
            }];
        }
        if !self.is_leader || !self.members.contains(&self.me) {
            return Vec::new();
        }
        let former = stored.keys().filter(|node| !self.members.contains(node));
        former
            .map(|&node| Command::Subscribe { node, subscriptions: Subscriptions::new() })
            .collect()
    }

    fn restore(&mut self, rows: &[Row]) {
        for row in rows {
            if let Err(why) = self.replicated.restore(row) {
                return self.outputs.push_back(Output::Halt(format!(
                    "webhook table {}, row {}: {why}; upgrade this node, or restore it from its peers",
                    row.table,
                    row.key.escape_ascii()
                )));
            }
        }
    }
}
