//! Plays a story.

mod faults;
mod milestones;
mod passages;
mod reports;

pub(crate) use milestones::MILESTONES;

use crate::{
    recorder::{Call, Traffic},
    scene::{self, Scene},
    state,
    stories::STORIES,
    story::{Detail, Goal, Line, Operation, Request, Setup, Step, Story, StoryError},
    trace::{
        self, Dissemination, Event, EventKind, Key, Process, Protocol, SweepRow, Time, Trace,
        TracedNode,
    },
};
use base::{Duration, Instant};
use sim::EventQueue;
use std::collections::BTreeSet;

/// Maximum virtual time of a run.
pub const TIME_MAX: Duration = Duration::from_secs(300);
/// Maximum number of events in a run.
pub const EVENTS_MAX: usize = 200_000;
/// Maximum number of requests in a run. The check of linearizability needs more than linear time.
const CALLS_MAX: usize = 2_000;
/// Time after which an `until` fails.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Time before each step that acts, so that the picture of the previous caption does not show its
/// effects.
const STEP_GAP: Duration = Duration::from_micros(10);
/// Time for which a story goes on after a reader has stepped in.
const PLAY_ON: Duration = Duration::from_secs(6);
/// Number of colours that the page has for nodes.
const COLOURS: usize = 9;

/// A trace, and the facts of a run that only measures need.
pub(crate) struct Run {
    pub(crate) trace: Trace,
    pub(crate) calls: Vec<Call>,
    pub(crate) played: Vec<Played>,
}

/// A step that has ended.
pub(crate) struct Played {
    pub(crate) end: Time,
    pub(crate) outputs: Vec<String>,
    pub(crate) traffic: Traffic,
    pub(crate) syncs: u64,
}

struct Player<'a> {
    setup: &'a Setup,
    is_wanted: &'a dyn Fn() -> bool,
    scene: Box<dyn Scene>,
    /// Time of the scene at which the story begins, and at which it must end.
    start: Instant,
    end: Instant,
    agenda: EventQueue<Planned>,
    /// Cut directions between machines.
    cut: BTreeSet<(usize, usize)>,
    values_numbered: usize,
    /// The calls whose answers an `until answer` or a `count` has printed.
    reported: BTreeSet<usize>,
    measured: reports::Meter,
    announced: Option<Instant>,
    sweep: Vec<SweepRow>,
}

enum Planned {
    Repeat(Duration, Request),
    /// The pause of this machine ends.
    Resume(usize),
}

impl Story {
    /// Plays the story. A run that fails still has a trace up to the failure.
    #[must_use]
    pub fn play(&self) -> Trace {
        self.play_while(&|| true)
    }

    /// Plays the story, but fails as soon as nobody wants the result any more.
    #[must_use]
    pub fn play_while(&self, is_wanted: &dyn Fn() -> bool) -> Trace {
        self.run(TIME_MAX, is_wanted).trace
    }

    /// The story up to a moment, followed by a step of the reader and some seconds more. Later
    /// steps and captions are dropped, because they may be false now.
    ///
    /// # Errors
    /// If the step has a mistake, or does not fit on one line.
    pub fn branch(
        &self,
        at: Duration,
        step: &str,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<Self, StoryError> {
        // A trace has whole microseconds, and a step that ends at this moment must stay.
        let played = self.run((at + STEP_GAP / 2).min(TIME_MAX), is_wanted).played;
        let mut text = self.transcript(played.iter().map(|played| &played.outputs));
        let waited = at.saturating_sub(played.last().map_or(Duration::ZERO, |played| played.end.0));
        if waited >= STEP_GAP {
            text += &format!("> +{}ms\n", waited.as_micros() as f64 / 1000.0);
        }
        if step.contains('\n') {
            return Err(StoryError {
                line: text.lines().count() + 1,
                why: "a step is one line".to_owned(),
            });
        }
        let answers = if self.setup.protocol == Protocol::Gossip { "" } else { "> until answer\n" };
        let time = PLAY_ON.min(TIME_MAX.saturating_sub(at) / 2);
        Self::parse(
            &self.name,
            &format!("{text}> {step}\n> +{}ms\n{answers}> show\n", time.as_millis()),
        )
    }

    /// Plays the steps that end within this time.
    pub(crate) fn run(&self, time: Duration, is_wanted: &dyn Fn() -> bool) -> Run {
        let mut player = match Player::new(&self.setup, time, is_wanted) {
            Ok(player) => player,
            Err(why) => {
                let trace = self.trace(&[], Vec::new(), Vec::new(), vec![why]);
                return Run { trace, calls: Vec::new(), played: Vec::new() };
            }
        };
        let (mut played, mut failures) = (Vec::new(), Vec::new());
        for line in &self.lines {
            let fail = |why| format!("line {} `{}`: {why}", line.number, line.text);
            match player.play(&line.step) {
                Ok(outputs) => {
                    failures.extend(difference(line, &outputs).map(fail));
                    let (syncs, recorder) = (player.scene.syncs(), player.scene.recorder());
                    played.push(Played {
                        end: recorder.time(),
                        outputs,
                        traffic: recorder.traffic,
                        syncs,
                    });
                }
                Err(why) => {
                    failures.push(fail(why));
                    break;
                }
            }
        }
        failures.extend(player.scene.violations());
        let recorder = player.scene.recorder();
        let (events, calls) =
            (std::mem::take(&mut recorder.events), std::mem::take(&mut recorder.calls));
        Run { trace: self.trace(&played, events, player.sweep, failures), calls, played }
    }

    fn trace(
        &self,
        played: &[Played],
        mut events: Vec<Event>,
        sweep: Vec<SweepRow>,
        failures: Vec<String>,
    ) -> Trace {
        let setup = &self.setup;
        events.retain(|event| played.last().is_some_and(|last| event.at <= last.end));
        events.sort_by_key(|event| event.at);
        let (panel, write) = match setup.protocol {
            Protocol::Consensus(_) if setup.detail == Detail::Low => ("values", "write {node}"),
            Protocol::Consensus(_) => ("logs", "write {node}"),
            Protocol::Distro => ("records", "register {node}"),
            Protocol::Gossip if setup.detail == Detail::High => ("members", "announce {node}"),
            Protocol::Gossip => ("spread", "announce {node}"),
            Protocol::Slots if setup.detail == Detail::Keys => ("keys", "write {node}"),
            Protocol::Slots if setup.detail == Detail::Maps => ("maps", "write {node}"),
            Protocol::Slots => ("slots", "write {node}"),
            Protocol::Auto => ("shards", "write {node}"),
        };
        let fanout = scene::gossip_settings(setup, 0, Instant::START).gossip_fanout;
        // Steps after a failure keep their recorded outputs.
        let later = self.lines[played.len()..].iter().map(|line| &line.recorded);
        Trace {
            format: trace::FORMAT,
            source: "simulator",
            version: env!("CARGO_PKG_VERSION"),
            story: self.name.clone(),
            seed: setup.seed,
            protocol: setup.protocol,
            panel,
            hop: Time(setup.latency),
            write: write.to_owned(),
            title: self.title(),
            topic: self.topic(),
            references: STORIES.iter().find(|it| it.name == self.name).map(|it| it.references),
            nodes: setup
                .nodes
                .iter()
                .map(|node| TracedNode { id: *node, colour: colour(setup, *node, &events) })
                .collect(),
            clients: setup.clients.clone(),
            key: setup.protocol.is_cache().then(|| Key {
                name: setup.key().to_owned(),
                slot: slots::slot(setup.key().as_bytes()),
            }),
            spread: (setup.protocol == Protocol::Gossip).then_some(Dissemination { fanout, sweep }),
            steps: passages::cut(self, played, &events),
            events,
            text: self.transcript(played.iter().map(|played| &played.outputs).chain(later)),
            failures,
        }
    }
}

/// A replica has the colour of its first primary.
fn colour(setup: &Setup, node: trace::Node, events: &[Event]) -> Option<usize> {
    if !setup.protocol.is_cache() {
        return (setup.nodes.len() <= COLOURS).then_some(node.index + 1);
    }
    let primary = events.iter().find_map(|event| match &event.kind {
        EventKind::Role(role) if event.node == Some(node) => Some(role.of.unwrap_or(node)),
        _ => None,
    });
    Some(primary.unwrap_or(node).index + 1)
}

/// A step without recorded output claims nothing.
fn difference(line: &Line, outputs: &[String]) -> Option<String> {
    (!line.recorded.is_empty() && line.recorded != outputs).then(|| {
        format!("recorded `{}`, but got `{}`", line.recorded.join("; "), outputs.join("; "))
    })
}

impl<'a> Player<'a> {
    fn new(
        setup: &'a Setup,
        time: Duration,
        is_wanted: &'a dyn Fn() -> bool,
    ) -> Result<Self, String> {
        let mut scene = scene::start(setup)?;
        let (start, measured) = (scene.recorder().now, reports::Meter::read(scene.as_mut()));
        let (agenda, cut, values_numbered, reported, announced, sweep) = Default::default();
        let end = start.after(time);
        #[rustfmt::skip]
        let player = Self {
            setup, is_wanted, scene, start, end, agenda, cut, values_numbered, reported, measured, announced, sweep,
        };
        Ok(player)
    }

    /// Returns the outputs of a step.
    fn play(&mut self, step: &Step) -> Result<Vec<String>, String> {
        if matches!(step, Step::Fault(_) | Step::Request(_) | Step::Every(..)) {
            // Once a step has acted, `until leader` no longer means the leader of the start.
            if self.now() == self.start {
                self.scene.recorder().news.clear();
            }
            let until = self.now().after(STEP_GAP);
            while self.advance(until)? {}
        }
        match step {
            Step::Setup | Step::SetSeed => {}
            Step::Configure(consistency) => self.scene.configure_cache(*consistency),
            Step::Fault(fault) => self.inject(fault)?,
            Step::Request(request) => self.send(request, false),
            Step::Every(interval, request) => self.repeat(*interval, request.clone()),
            Step::EveryOff => {
                self.scene.recorder().is_loaded = false;
                self.cancel(|planned| matches!(planned, Planned::Repeat(..)));
            }
            Step::Wait(time) => self.wait(*time)?,
            Step::Until(goal, patience) => return self.reach(goal, *patience),
            Step::Show => return Ok(self.show()),
            Step::Measure => return Ok(vec![self.measure()]),
            Step::Count => return Ok(self.count()),
            Step::Sweep(sizes) => return self.run_sweep(sizes),
        }
        Ok(Vec::new())
    }

    fn now(&mut self) -> Instant {
        self.scene.recorder().now
    }

    /// Processes the next event. Returns false at the time `until`.
    fn advance(&mut self, until: Instant) -> Result<bool, String> {
        if !(self.is_wanted)() {
            return Err("the run was cancelled".to_owned());
        }
        let recorder = self.scene.recorder();
        if recorder.events.len() > EVENTS_MAX || recorder.calls.len() > CALLS_MAX {
            return Err(format!(
                "a run has at most {EVENTS_MAX} events and {CALLS_MAX} requests: shorten the story"
            ));
        }
        let planned = self.agenda.first().filter(|at| *at <= until.min(self.end));
        if self.scene.advance(planned.unwrap_or(until.min(self.end))) {
            return Ok(true);
        }
        match planned.and_then(|_| self.agenda.pop()) {
            Some((_, Planned::Repeat(interval, request))) => self.repeat(interval, request),
            Some((_, Planned::Resume(machine))) => {
                self.set_processes(machine, Process::Paused, Process::Up)
            }
            None if until > self.end => {
                return Err(format!("a run lasts at most {TIME_MAX:?}: shorten the story"));
            }
            None => return Ok(false),
        }
        Ok(true)
    }

    fn wait(&mut self, time: Duration) -> Result<(), String> {
        let until = self.now().after(time);
        while self.advance(until)? {}
        self.scene.recorder().news.clear();
        Ok(())
    }

    /// Runs until `outputs` returns some. Waiting in vain is a failure, unless the step has named
    /// its `patience`.
    fn wait_for(
        &mut self,
        patience: Option<Duration>,
        mut outputs: impl FnMut(&mut Self) -> Option<Vec<String>>,
    ) -> Result<Vec<String>, String> {
        let until = self.now().after(patience.unwrap_or(WAIT_MAX));
        loop {
            if let Some(outputs) = outputs(self) {
                return Ok(outputs);
            }
            if !self.advance(until)? {
                return patience
                    .map(|time| vec![format!("not within {time:?}")])
                    .ok_or_else(|| format!("this has not happened within {WAIT_MAX:?}"));
            }
        }
    }

    fn reach(&mut self, goal: &Goal, patience: Option<Duration>) -> Result<Vec<String>, String> {
        let now = self.now();
        match goal {
            Goal::Time(time) => self.wait(self.start.after(*time).since(now)).map(|()| Vec::new()),
            Goal::Answer(client) => self.wait_for(patience, |this| this.answers(client.as_deref())),
            Goal::Agreement => {
                self.wait_for(patience, |this| this.has_agreement().then(|| this.show()))
            }
            Goal::Round => {
                let since = self.announced.ok_or("there are no rounds before an `announce`")?;
                let interval = scene::gossip_settings(self.setup, 0, now).gossip_interval;
                let round = (now.since(since).as_nanos() / interval.as_nanos()) as u32 + 1;
                self.wait(since.after(interval * round).since(now))?;
                Ok(self.show())
            }
            Goal::Milestone { word, subject, node } => self.wait_for(patience, |this| {
                let wanted = milestones::Wanted { word, subject: subject.as_deref(), node: *node };
                wanted.find(this.scene.recorder(), this.setup).map(|output| vec![output])
            }),
        }
    }

    fn has_agreement(&mut self) -> bool {
        let recorder = self.scene.recorder();
        recorder.news.clear();
        recorder.calls.iter().rev().all(|call| call.routine || call.answer.is_some())
            && state::agree(&recorder.states, self.setup.protocol, recorder.time())
            && self.scene.is_settled()
    }

    fn send(&mut self, request: &Request, routine: bool) {
        let mut request = request.clone();
        match &mut request.operation {
            Operation::Write(changes) => {
                for (_, value) in changes.iter_mut().filter(|(_, value)| value.is_none()) {
                    self.values_numbered += 1;
                    *value = Some(format!("v{}", self.values_numbered));
                }
            }
            Operation::Announce => self.announced = Some(self.now()),
            _ => {}
        }
        self.scene.send(&request, routine);
    }

    fn repeat(&mut self, interval: Duration, request: Request) {
        self.scene.recorder().is_loaded |=
            matches!(request.operation, Operation::Write(_) | Operation::Read { .. });
        self.send(&request, true);
        let next = self.now().after(interval);
        self.agenda.push(next, Planned::Repeat(interval, request));
    }

    fn cancel(&mut self, is_cancelled: impl Fn(&Planned) -> bool) {
        let mut agenda = std::mem::take(&mut self.agenda);
        let others =
            std::iter::from_fn(|| agenda.pop()).filter(|(_, planned)| !is_cancelled(planned));
        others.for_each(|(at, planned)| self.agenda.push(at, planned));
    }

    fn run_sweep(&mut self, sizes: &[usize]) -> Result<Vec<String>, String> {
        self.sweep =
            sizes.iter().map(|nodes| scene::sweep(self.setup, *nodes)).collect::<Result<_, _>>()?;
        let describe = |SweepRow { nodes, rounds, bytes, bytes_full }: &SweepRow| {
            format!("{nodes} nodes: {rounds} rounds; exchange {bytes} B, full {bytes_full} B")
        };
        Ok(self.sweep.iter().map(describe).collect())
    }
}
