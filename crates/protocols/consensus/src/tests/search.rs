//! Exhaustive search of small cases, on the code of Multi-Paxos and ZAB that ships.
//!
//! A [`Scenario`] brings three nodes into a state, and names the moves that may follow: proposals,
//! elections, crashes. The search then visits *every* state that any order of these moves, of
//! deliveries and of fsyncs can reach, and checks `laws.rs` in each. A message may arrive at any
//! later time or never, which covers loss, delay and reordering. No limit on depth or time cuts the
//! search short. It runs breadth first, so the schedule that it prints for a violation is a
//! shortest one.
//!
//! Equal states of a node share one number, and the engine runs once for each pair of a state and
//! an event. So a state of the group is a few numbers, and most of the search never calls the
//! engine. A state that differs from a visited one only by having fewer messages in flight is not
//! visited again: the other state can do the same, by losing them.
//!
//! Left out: snapshots and changes of the members, which `contract/adversary.rs` covers with random
//! schedules.
#![expect(clippy::disallowed_types, reason = "hash tables are only looked up, never iterated")]

mod laws;
pub mod node;
mod paxos;
mod zab;

use node::{Engine, Event, Facts, Node};
use std::{
    collections::{BTreeSet, HashMap, HashSet},
    fmt::Debug,
    ops::Index,
    panic::{AssertUnwindSafe, catch_unwind},
    rc::Rc,
};

const ALL: &[u64] = &[1, 2, 3];
/// The two values. Their lengths differ, because the text of a state shows only the length of data.
const X: Event = Event::Propose("x");
const Y: Event = Event::Propose("yy");

/// The bounds of one search.
#[derive(Default)]
struct Scenario {
    /// Leads to the state at which the search begins.
    start: Vec<Setup>,
    moves: Vec<Moves>,
    /// Nodes whose fsync is a step of its own, so that a crash can lose a write. The others write
    /// at once.
    slow_disks: &'static [u64],
    /// Names of the messages that never arrive.
    lost: &'static [&'static str],
    /// Number of messages that may arrive twice.
    duplicates: u32,
    /// Situations of `laws.rs` and names of messages that the search must come across. Otherwise it
    /// proves too little.
    reaches: &'static [&'static str],
}

enum Setup {
    Do(u64, Event),
    /// Delivers the message with this name to a node.
    Deliver(&'static str, u64),
    /// Completes the writes of these nodes and delivers the messages among them, until there are
    /// none.
    Settle(&'static [u64]),
    LoseMessages,
}

/// Up to this many times, any of these nodes may have any of these events.
struct Moves(u32, &'static [u64], Vec<Event>);

/// Gives equal values the same number.
struct Numbered<T> {
    numbers: HashMap<String, u32>,
    values: Vec<T>,
}

impl<T: Debug> Numbered<T> {
    fn new() -> Self {
        Self { numbers: HashMap::new(), values: Vec::new() }
    }

    fn number(&mut self, value: T) -> u32 {
        *self.numbers.entry(format!("{value:?}")).or_insert_with(|| {
            self.values.push(value);
            self.values.len() as u32 - 1
        })
    }
}

impl<T> Index<u32> for Numbered<T> {
    type Output = T;

    fn index(&self, number: u32) -> &T {
        &self.values[number as usize]
    }
}

/// A state of the group, in one array because that is hashed fastest: the three nodes, the
/// remaining duplicates, the remainder of each [`Moves`], and then the sorted steps that deliver
/// the messages in flight.
type State = Vec<u32>;
const DUPLICATES: usize = 3;
const MOVES: usize = 4;

/// Whether a sorted list has every item of another, at least as often.
fn includes(mut all: &[u32], mut some: &[u32]) -> bool {
    while let ([first, rest @ ..], [wanted, others @ ..]) = (all, some)
        && *first <= *wanted
    {
        (all, some) = (rest, if *first == *wanted { others } else { some });
    }
    some.is_empty()
}

#[test]
fn inclusion_counts_equal_messages() {
    let included = [&[][..], &[1, 3, 3], &[3, 5], &[1, 3, 3, 5]];
    assert!(included.iter().all(|some| includes(&[1, 3, 3, 5], some)));
    let others = [&[0][..], &[1, 1], &[3, 3, 3], &[3, 4], &[5, 6]];
    assert!(!others.iter().any(|some| includes(&[1, 3, 3, 5], some)));
}

/// Result of a step of one node.
struct Transition {
    node: u32,
    sent: Vec<u32>,
    changes_facts: bool,
}

struct Search<'a, E> {
    scenario: &'a Scenario,
    nodes: Numbered<Node<E>>,
    /// A step is an event at a node.
    steps: Numbered<(u64, Event)>,
    /// By node and step. `None` if the step has no effect.
    transitions: Vec<Vec<Option<Option<Rc<Transition>>>>>,
    facts: Numbered<Facts>,
    facts_of_node: Vec<u32>,
    checked: HashSet<[u32; 3]>,
    reached: BTreeSet<&'static str>,
    /// The steps of the setup.
    setup: Vec<u32>,
    /// Each visited state, with the position of its predecessor and the step from there.
    visited: Vec<(State, usize, u32)>,
    /// The first step at which a node has refused a message or halted. It is reported last, because
    /// a violation of safety says more.
    complaint: Option<String>,
}

impl Scenario {
    /// Panics with a schedule if any reachable state breaks a law.
    fn search<E: Engine>(&self) {
        let mut search = Search::<E>::new(self);
        let start = search.set_up();
        search.exhaust(start);
        let (states, nodes) = (search.visited.len(), search.nodes.values.len());
        let depth = search.path(states - 1).len();
        println!("{states} states, {nodes} states of single nodes, depth {depth}");
        if let Some(complaint) = search.complaint {
            panic!("{complaint}");
        }
        for situation in self.reaches {
            let reached = &search.reached;
            assert!(reached.contains(situation), "`{situation}` is not among {reached:?}");
        }
    }
}

impl<'a, E: Engine> Search<'a, E> {
    fn new(scenario: &'a Scenario) -> Self {
        Self {
            scenario,
            nodes: Numbered::new(),
            steps: Numbered::new(),
            transitions: Vec::new(),
            facts: Numbered::new(),
            facts_of_node: Vec::new(),
            checked: HashSet::new(),
            reached: BTreeSet::new(),
            setup: Vec::new(),
            visited: Vec::new(),
            complaint: None,
        }
    }

    /// Position of the first message in a state.
    fn network(&self) -> usize {
        MOVES + self.scenario.moves.len()
    }

    fn set_up(&mut self) -> State {
        let Scenario { start, moves, slow_disks, duplicates, .. } = self.scenario;
        let nodes = ALL.iter().map(|id| self.add_node(Node::new(*id, slow_disks.contains(id))));
        let mut state: State =
            nodes.chain([*duplicates]).chain(moves.iter().map(|it| it.0)).collect();
        for setup in start {
            match setup {
                Setup::Do(id, event) => {
                    let step = self.steps.number((*id, event.clone()));
                    assert!(self.force(&mut state, step), "{event} has no effect on n{id}");
                }
                Setup::Deliver(name, id) => {
                    let is_it = |to, event: &Event| to == *id && event.message_name() == Some(name);
                    assert!(self.deliver(&mut state, is_it), "no {name} is on its way to n{id}");
                }
                Setup::Settle(ids) => self.settle(&mut state, ids),
                Setup::LoseMessages => state.truncate(self.network()),
            }
        }
        // Only the search itself counts for `Scenario::reaches`.
        self.transitions.iter_mut().for_each(Vec::clear);
        self.checked.clear();
        self.reached.clear();
        state
    }

    fn settle(&mut self, state: &mut State, ids: &[u64]) {
        let is_inside = |to, event: &Event| matches!(event, Event::Receive(from, _) if ids.contains(from) && ids.contains(&to));
        let fsyncs: Vec<u32> =
            ids.iter().map(|id| self.steps.number((*id, Event::Fsync))).collect();
        while fsyncs.iter().any(|step| self.force(state, *step)) || self.deliver(state, is_inside) {
        }
    }

    /// Delivers the oldest message that is wanted. Returns whether there is any.
    fn deliver(&mut self, state: &mut State, is_wanted: impl Fn(u64, &Event) -> bool) -> bool {
        let position = (self.network()..state.len()).find(|at| {
            let (to, event) = &self.steps[state[*at]];
            is_wanted(*to, event)
        });
        let Some(step) = position.map(|at| state.remove(at)) else { return false };
        self.force(state, step);
        true
    }

    /// Takes a step of the setup. Returns whether it has any effect.
    fn force(&mut self, state: &mut State, step: u32) -> bool {
        let Some(next) = self.after(state, step, 0) else { return false };
        *state = next;
        self.setup.push(step);
        true
    }

    fn exhaust(&mut self, mut start: State) {
        let network = self.network();
        let mut moves = Vec::new();
        for (budget, Moves(_, ids, events)) in (MOVES..).zip(&self.scenario.moves) {
            for (id, event) in ids.iter().flat_map(|id| events.iter().map(move |it| (*id, it))) {
                moves.push((budget, self.steps.number((id, event.clone()))));
            }
        }
        let slow_disks = self.scenario.slow_disks.iter();
        let fsyncs: Vec<u32> =
            slow_disks.map(|id| self.steps.number((*id, Event::Fsync))).collect();
        start[network..].sort_unstable();
        // Positions of the visited states, by everything except their messages.
        let mut seen = HashMap::from([(start[..network].to_vec(), vec![0])]);
        self.visited.push((start, 0, 0));
        let mut at = 0;
        while let Some((state, ..)) = self.visited.get(at).cloned() {
            for (step, mut next) in self.successors(&state, at, &moves, &fsyncs) {
                next[network..].sort_unstable();
                let similar = seen.entry(next[..network].to_vec()).or_default();
                let covers =
                    |at: &usize| includes(&self.visited[*at].0[network..], &next[network..]);
                if !similar.iter().any(covers) {
                    similar.push(self.visited.len());
                    self.visited.push((next, at, step));
                }
            }
            at += 1;
        }
    }

    /// Steps without an effect are left out. That hides nothing: they only use up a move or a
    /// message.
    fn successors(
        &mut self,
        state: &[u32],
        at: usize,
        moves: &[(usize, u32)],
        fsyncs: &[u32],
    ) -> Vec<(u32, State)> {
        let mut successors = Vec::new();
        for &step in fsyncs {
            successors.extend(self.after(state, step, at).map(|next| (step, next)));
        }
        for &(budget, step) in moves {
            if state[budget] > 0
                && let Some(mut next) = self.after(state, step, at)
            {
                next[budget] -= 1;
                successors.push((step, next));
            }
        }
        for position in self.network()..state.len() {
            let step = state[position];
            let Some(mut next) = self.after(state, step, at) else { continue };
            if state[DUPLICATES] > 0 {
                let mut repeated = next.clone();
                repeated[DUPLICATES] -= 1;
                successors.push((step, repeated));
            }
            next.remove(position);
            successors.push((step, next));
        }
        successors
    }

    /// The checked state after a step from the visited state `at`, with the new messages at its
    /// end.
    fn after(&mut self, state: &[u32], mut step: u32, at: usize) -> Option<State> {
        let (id, event) = &self.steps[step];
        let place = *id as usize - 1;
        if let Event::Read { .. } = event {
            let applied = state[..3].iter().map(|node| self.nodes[*node].facts.last_applied());
            step = self.steps.number((*id, Event::Read { applied: applied.max()? }));
        }
        let transition = self.transition(state[place], step, at)?;
        let mut next = [state, &transition.sent].concat();
        next[place] = transition.node;
        if transition.changes_facts {
            let facts = [0, 1, 2].map(|place| self.facts_of_node[next[place] as usize]);
            if self.checked.insert(facts) {
                let facts = facts.map(|number| &self.facts[number]);
                if let Err(violation) = laws::check(facts) {
                    panic!("{}", self.report(&violation, at, step));
                }
                self.reached.extend(laws::situations(facts));
            }
        }
        Some(next)
    }

    fn transition(&mut self, node: u32, step: u32, at: usize) -> Option<Rc<Transition>> {
        let known = &mut self.transitions[node as usize];
        if let Some(Some(transition)) = known.get(step as usize) {
            return transition.clone();
        }
        known.resize(known.len().max(step as usize + 1), None);
        let transition = self.run_engine(node, step, at).map(Rc::new);
        self.transitions[node as usize][step as usize] = Some(transition.clone());
        transition
    }

    fn run_engine(&mut self, before: u32, step: u32, at: usize) -> Option<Transition> {
        let (mut node, (id, event)) = (self.nodes[before].clone(), self.steps[step].clone());
        let loses_write = matches!(event, Event::Crash) && node.is_writing();
        let effects = catch_unwind(AssertUnwindSafe(|| node.handle(&event)))
            .unwrap_or_else(|_| panic!("{}", self.report("the node panics", at, step)))?;
        if let (Some(complaint), None) = (effects.complaint, &self.complaint) {
            self.complaint = Some(self.report(&complaint, at, step));
        }
        let sent = effects.sent.into_iter();
        let sent =
            sent.filter(|(_, message)| !self.scenario.lost.contains(&message.inspect().name));
        let sent = sent.map(|(to, message)| self.steps.number((to, Event::Receive(id, message))));
        let sent: Vec<u32> = sent.collect();
        let node = self.add_node(node);
        if node == before && sent.is_empty() {
            return None;
        }
        self.reached.extend(event.message_name().or(loses_write.then_some("crash loses write")));
        let changes_facts =
            self.facts_of_node[node as usize] != self.facts_of_node[before as usize];
        Some(Transition { node, sent, changes_facts })
    }

    fn add_node(&mut self, node: Node<E>) -> u32 {
        let number = self.nodes.number(node);
        if number as usize == self.transitions.len() {
            self.transitions.push(Vec::new());
            self.facts_of_node.push(self.facts.number(self.nodes[number].facts.clone()));
        }
        number
    }

    /// The steps from the start of the search to a visited state.
    fn path(&self, mut at: usize) -> Vec<u32> {
        let mut steps = Vec::new();
        while at > 0 {
            steps.push(self.visited[at].2);
            at = self.visited[at].1;
        }
        steps.reverse();
        steps
    }

    fn report(&self, violation: &str, at: usize, last: u32) -> String {
        let lines = |steps: &[u32]| -> String {
            let steps = steps.iter().map(|step| &self.steps[*step]);
            steps.map(|(id, event)| format!("  n{id} {event}\n")).collect()
        };
        let (setup, path, last) = (lines(&self.setup), lines(&self.path(at)), lines(&[last]));
        let search = if self.visited.is_empty() { "" } else { "shortest schedule from there:\n" };
        format!("{violation}\nsetup:\n{setup}{search}{path}{last}")
    }
}
