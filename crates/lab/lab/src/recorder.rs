//! Collects the events of a run.

use crate::{
    state::NodeState,
    trace::{Client, Event, EventKind, Fate, Handling, Message, Node, Outcome, Process, Time},
};
use base::{Duration, Instant};
use std::collections::{BTreeMap, VecDeque};

pub(crate) struct Recorder {
    /// Time of the simulation at which the story begins.
    origin: Instant,
    pub(crate) now: Instant,
    pub(crate) events: Vec<Event>,
    pub(crate) states: BTreeMap<Node, NodeState>,
    pub(crate) calls: Vec<Call>,
    /// What has happened since the last wait.
    pub(crate) news: VecDeque<News>,
    /// Positions in `events` of the messages that have not arrived, by their numbers.
    in_flight: BTreeMap<u64, usize>,
    /// Messages that are not periodic.
    pub(crate) traffic: Traffic,
    /// Whether clients repeat writes or reads. What these cause is routine.
    pub(crate) is_loaded: bool,
    hop: Duration,
    /// Time of the last cut or heal.
    network_changed: Time,
}

/// An event, by its position in [`Recorder::events`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum News {
    Recorded(usize),
    /// The message of this event has arrived.
    Arrived(usize),
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) messages: usize,
    pub(crate) bytes: usize,
}

/// How a message appears in the trace.
#[derive(Clone, Debug)]
pub(crate) struct Label {
    pub(crate) name: &'static str,
    pub(crate) value: Option<String>,
    pub(crate) reply: bool,
    pub(crate) round: Option<u32>,
    pub(crate) term: Option<u64>,
    pub(crate) previous: Option<(u64, u64)>,
    pub(crate) weight: Weight,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Weight {
    /// Sent by a timer, whatever clients do.
    Periodic,
    /// A cost of a request, but not worth a look.
    Routine,
    /// It serves a request. It is notable, unless clients repeat their requests.
    Data,
    Notable,
}

impl Label {
    pub(crate) fn new(name: &'static str, weight: Weight) -> Self {
        Self { name, value: None, reply: false, round: None, term: None, previous: None, weight }
    }

    pub(crate) fn reply(name: &'static str, weight: Weight) -> Self {
        Self { reply: true, ..Self::new(name, weight) }
    }

    /// Adds what the message carries for a client, if anything.
    pub(crate) fn carrying(self, words: &[String]) -> Self {
        if words.is_empty() {
            return self;
        }
        Self { value: Some(words.join(" ")), weight: Weight::Data, ..self }
    }
}

/// A request of a client.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) client: String,
    pub(crate) node: Node,
    pub(crate) at: Time,
    /// The value, if it is a write.
    pub(crate) written: Option<String>,
    /// Whether `every` has sent it.
    pub(crate) routine: bool,
    pub(crate) answer: Option<(Time, CallResult)>,
}

#[derive(Clone, Debug)]
pub(crate) struct CallResult {
    pub(crate) outcome: Outcome,
    pub(crate) text: Option<String>,
    /// The value that a read has returned.
    pub(crate) found: Option<String>,
    /// Number of dead instances that a caller has tried.
    pub(crate) dead_tried: usize,
}

impl CallResult {
    pub(crate) fn new(outcome: Outcome, text: impl Into<String>) -> Self {
        let text = Some(text.into()).filter(|text| !text.is_empty());
        Self { outcome, text, found: None, dead_tried: 0 }
    }

    /// The client has reached no node.
    pub(crate) fn no_node() -> Self {
        Self::new(Outcome::Refused, "no node")
    }
}

impl Recorder {
    pub(crate) fn new(origin: Instant, nodes: &[Node], hop: Duration) -> Self {
        let states = nodes.iter().map(|node| (*node, NodeState::default())).collect();
        let (events, calls, news, in_flight, traffic) = Default::default();
        Self {
            origin,
            now: origin,
            events,
            states,
            calls,
            news,
            in_flight,
            traffic,
            is_loaded: false,
            hop,
            network_changed: Time::default(),
        }
    }

    pub(crate) fn time(&self) -> Time {
        self.time_of(self.now)
    }

    pub(crate) fn time_of(&self, instant: Instant) -> Time {
        Time(instant.since(self.origin))
    }

    pub(crate) fn record(&mut self, node: Option<Node>, kind: EventKind, routine: bool) {
        if matches!(kind, EventKind::Network { .. }) {
            self.network_changed = self.time();
        }
        self.news.push_back(News::Recorded(self.events.len()));
        self.events.push(Event { at: self.time(), node, kind, routine });
    }

    /// Records an event of a node, unless the node is in this state already.
    pub(crate) fn update(&mut self, node: Node, kind: EventKind, routine: bool) {
        if self.states.get_mut(&node).expect("a node of the story").apply(&kind) {
            self.record(Some(node), kind, routine);
        }
    }

    pub(crate) fn set_process(&mut self, node: Node, state: Process) {
        self.update(node, EventKind::Process { state }, false);
    }

    /// Records a message that will reach its receiver or a cut at the time `end`.
    pub(crate) fn sent(
        &mut self,
        number: u64,
        ends: (Node, Node),
        label: Label,
        bytes: usize,
        end: Instant,
    ) {
        let (from, to) = ends;
        let Label { name, value, reply, round, term, previous, weight } = label;
        if weight != Weight::Periodic {
            self.traffic.messages += 1;
            self.traffic.bytes += bytes;
        }
        let end = self.time_of(end);
        // The simulator reports nothing more about a message whose connection has closed.
        let fate =
            if self.states[&to].process == Process::Stopped { Fate::Lost } else { Fate::Arrived };
        let message = Message {
            from,
            to,
            name,
            value,
            end,
            fate,
            reply,
            round,
            duplicate: false,
            handling: Handling::default(),
            term,
            previous,
            awaited: Vec::new(),
        };
        self.in_flight.insert(number, self.events.len());
        let is_notable = weight == Weight::Notable || weight == Weight::Data && !self.is_loaded;
        self.record(None, EventKind::Message(message), !is_notable);
    }

    /// A message that has not arrived yet; `None` if it was not recorded.
    pub(crate) fn in_flight(&mut self, number: u64) -> Option<&mut Message> {
        let event = &mut self.events[*self.in_flight.get(&number)?];
        if let EventKind::Message(message) = &mut event.kind { Some(message) } else { None }
    }

    /// Adds to the record of a message that has just been sent.
    pub(crate) fn set_handling(&mut self, number: u64, handling: Handling) {
        self.in_flight(number).expect("it has just been sent").handling = handling;
    }

    /// The messages that can be dropped now, with their numbers, oldest first.
    pub(crate) fn droppable(&self) -> impl Iterator<Item = (u64, &Message)> {
        self.in_flight.iter().filter_map(|(number, position)| {
            let EventKind::Message(message) = &self.events[*position].kind else { return None };
            // The page counts these messages, too, and a trace has whole microseconds.
            let travels = message.end.0.as_micros() > self.time().0.as_micros();
            (travels && !message.handling.reliable).then_some((*number, message))
        })
    }

    /// Notes that the step `drop` has removed a message.
    pub(crate) fn dropped(&mut self, number: u64) {
        let now = self.time();
        let message = self.in_flight(number).expect("it is droppable");
        message.fate = Fate::Lost;
        message.handling.dropped = Some(now);
        self.in_flight.remove(&number);
    }

    /// Notes that a message has not passed.
    pub(crate) fn stopped(&mut self, number: u64, fate: Fate) {
        self.in_flight(number).into_iter().for_each(|message| message.fate = fate);
    }

    /// Notes that a message has reached the machine of its receiver.
    pub(crate) fn arrived(&mut self, number: u64) {
        let Some(message) = self.in_flight(number).cloned() else { return };
        if self.states[&message.to].process == Process::Stopped {
            return self.stopped(number, Fate::Lost);
        }
        // The receiver has started while the message was travelling.
        if let Some(message) = self.in_flight(number).filter(|it| it.fate == Fate::Lost) {
            message.fate = Fate::Arrived;
        }
        let mut position = self.in_flight.remove(&number).expect("it was in flight");
        if message.fate == Fate::Held {
            let (end, routine) = (self.time(), self.events[position].routine);
            let at =
                Time(end.0.saturating_sub(self.hop)).max(message.end).max(self.network_changed);
            let kind = EventKind::Message(Message {
                end,
                fate: Fate::Arrived,
                handling: Handling { reliable: true, ..message.handling },
                awaited: Vec::new(),
                ..message
            });
            position = self.events.len();
            self.events.push(Event { at, node: None, kind, routine });
        }
        self.news.push_back(News::Arrived(position));
    }

    /// Records a request to a node, and returns its id.
    pub(crate) fn request(
        &mut self,
        client: &Client,
        text: String,
        written: Option<String>,
        routine: bool,
    ) -> usize {
        let (id, at, node) = (self.calls.len(), self.time(), client.node);
        self.calls.push(Call {
            client: client.id.clone(),
            node,
            at,
            written,
            routine,
            answer: None,
        });
        self.record(
            Some(node),
            EventKind::Request { id, client: client.id.clone(), text },
            routine,
        );
        id
    }

    pub(crate) fn answer(&mut self, id: usize, answer: CallResult) {
        let kind = EventKind::Answer { id, outcome: answer.outcome, text: answer.text.clone() };
        self.record(None, kind, self.calls[id].routine);
        self.calls[id].answer = Some((self.time(), answer));
    }
}
