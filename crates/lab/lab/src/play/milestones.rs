//! The events that `until` can wait for.

use crate::{
    recorder::{News, Recorder},
    state::{describe_ranges, describe_record, describe_role},
    story::Setup,
    trace::{
        Event, EventKind, Health, Listing, Liveness, Message, Node, Process,
        Protocol::{self, Auto, Distro, Gossip, Slots},
    },
};

// All engines accept the same words, so that each can replay the stories of the others.
const LOGS: &[Protocol] = &[Protocol::RAFT, Protocol::PAXOS, Protocol::ZAB];
const LOGS_AND_DISTRO: &[Protocol] = &[Protocol::RAFT, Protocol::PAXOS, Protocol::ZAB, Distro];
const LOGS_AND_SLOTS: &[Protocol] = &[Protocol::RAFT, Protocol::PAXOS, Protocol::ZAB, Slots];
const ALL: &[Protocol] =
    &[Protocol::RAFT, Protocol::PAXOS, Protocol::ZAB, Distro, Gossip, Slots, Auto];

/// The words after `until` that name an event, and the clusters that have it.
pub(crate) const MILESTONES: [(&str, &[Protocol]); 20] = [
    ("sent", ALL),
    ("arrived", ALL),
    ("stopped", ALL),
    ("leader", LOGS),
    ("follower", LOGS),
    ("candidate", LOGS_AND_SLOTS),
    ("stored", LOGS_AND_DISTRO),
    ("committed", LOGS),
    ("removed", LOGS_AND_DISTRO),
    ("skipped", LOGS),
    ("hidden", &[Distro]),
    ("learned", &[Gossip]),
    ("joined", &[Gossip]),
    ("primary", &[Slots, Auto]),
    ("replica", &[Slots, Auto]),
    ("suspected", &[Gossip, Slots, Auto]),
    ("failed", &[Gossip, Slots, Auto]),
    ("voted", &[Slots]),
    ("claimed", &[Slots, Auto]),
    ("hot", &[Auto]),
];

/// `until WORD [SUBJECT] [at NODE]`.
pub(super) struct Wanted<'a> {
    pub(super) word: &'a str,
    pub(super) subject: Option<&'a str>,
    pub(super) node: Option<Node>,
}

/// An event in the words of a story.
struct Milestone {
    word: &'static str,
    /// Words that the event is about: values, instances, nodes, the type of a message.
    subjects: String,
    node: Node,
    output: String,
}

impl Wanted<'_> {
    /// Takes news until the wanted event, and describes that.
    pub(super) fn find(&self, recorder: &mut Recorder, setup: &Setup) -> Option<String> {
        while let Some(news) = recorder.news.pop_front() {
            let (News::Recorded(position) | News::Arrived(position)) = news;
            let event = &recorder.events[position];
            let Some(found) = milestone(event, matches!(news, News::Arrived(_)), setup.protocol)
            else {
                continue;
            };
            let has_subject =
                |subject| found.subjects.split([' ', ',']).any(|word| word == subject);
            if found.word == self.word
                && self.subject.is_none_or(has_subject)
                && self.node.is_none_or(|node| node == found.node)
            {
                highlight(recorder, position, setup);
                return Some(found.output);
            }
        }
        None
    }
}

/// If a story waits for a message, its step is about that message, and about those of its kind that
/// were sent with it.
fn highlight(recorder: &mut Recorder, position: usize, setup: &Setup) {
    let now = recorder.time();
    let events = &mut recorder.events;
    let Event { at, kind: EventKind::Message(awaited), .. } = events[position].clone() else {
        return;
    };
    for event in events.iter_mut().filter(|event| event.at.0.abs_diff(at.0) < setup.latency) {
        if let EventKind::Message(it) = &mut event.kind
            && (it.name, &it.value, it.term) == (awaited.name, &awaited.value, awaited.term)
        {
            it.awaited.push(now);
            event.routine = false;
        }
    }
}

fn milestone(event: &Event, has_arrived: bool, protocol: Protocol) -> Option<Milestone> {
    if let EventKind::Message(Message { from, to, name, value, .. }) = &event.kind {
        let subjects =
            value.as_ref().map_or_else(|| (*name).to_owned(), |value| format!("{name} {value}"));
        let (word, node) = if has_arrived { ("arrived", *to) } else { ("sent", *from) };
        return Some(Milestone {
            word,
            output: format!("{from} -> {to} {subjects}"),
            subjects,
            node,
        });
    }
    let node = event.node?;
    let (word, subjects, output) = match &event.kind {
        // A leader or follower counts once it serves.
        EventKind::Role(role) if role.phase.is_some() && role.role != "candidate" => return None,
        EventKind::Role(role) => (role.role, node.to_string(), describe_role(role, protocol)),
        EventKind::Process { state: Process::Stopped } => {
            ("stopped", node.to_string(), "stopped".to_owned())
        }
        EventKind::Append(entry) => {
            let value = entry.value.clone()?;
            ("stored", value.clone(), format!("stores {value}"))
        }
        EventKind::Commit { value, .. } if !value.is_empty() => {
            ("committed", value.clone(), format!("commits {value}"))
        }
        EventKind::Skip { value, .. } if !value.is_empty() => {
            ("skipped", value.clone(), format!("skips {value}"))
        }
        EventKind::Truncate { value, .. } | EventKind::Overwrite { value, .. }
            if !value.is_empty() =>
        {
            ("removed", value.clone(), format!("removes {value}"))
        }
        EventKind::Record(record) => {
            let (word, verb) = match record.state {
                Listing::Listed => ("stored", "stores"),
                Listing::Hidden => ("hidden", "hides"),
                Listing::Gone => ("removed", "removes"),
            };
            (word, record.key.clone(), format!("{verb} {}", describe_record(record)))
        }
        EventKind::Learn { round } => {
            ("learned", node.to_string(), format!("knows in round {round}"))
        }
        EventKind::Member { about, state: Some(Liveness::Alive) } if *about != node => {
            ("joined", about.to_string(), format!("lists {about}"))
        }
        EventKind::Opinion { about, state: Health::Pfail }
        | EventKind::Member { about, state: Some(Liveness::Suspect) } => {
            ("suspected", about.to_string(), format!("suspects {about}"))
        }
        EventKind::Opinion { about, state: Health::Fail }
        | EventKind::Member { about, state: Some(Liveness::Down) } => {
            ("failed", about.to_string(), format!("marks {about} as failed"))
        }
        EventKind::Slots { ranges } if !ranges.is_empty() => {
            ("claimed", node.to_string(), format!("claims {}", describe_ranges(ranges)))
        }
        EventKind::Hot { key: Some(key) } => ("hot", key.clone(), format!("has the hot key {key}")),
        EventKind::Vote { candidate, term } => {
            ("voted", candidate.to_string(), format!("votes for {candidate} epoch={term}"))
        }
        _ => return None,
    };
    Some(Milestone { word, subjects, node, output: format!("{node} {output}") })
}
