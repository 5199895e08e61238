//! Duration of commands: the slow log, latency events and histograms.
//!
//! For a fast command such as `GET`, only one in [`SAMPLED`] calls is measured. Measuring reads the
//! clock twice, which makes a `GET` about 10% slower. If the threshold of the slow log is very low,
//! all calls are measured.

use base::{Duration, Instant, Now};
use keyspace::{
    Arguments,
    command::{self, Command, Flag},
};
use std::collections::{BTreeMap, VecDeque};

/// One out of this many calls of a fast command (`Command::is_short`) is measured.
const SAMPLED: u64 = 64;
/// A call with more than this number of arguments is always measured.
const SHORT_ARGUMENTS_MAX: usize = 16;
/// If the threshold of the slow log is below this duration, all commands are measured.
const SHORT: Duration = Duration::from_millis(1);
/// Number of buckets of a histogram. The first bucket counts durations up to 1 µs; the upper bound
/// doubles with each bucket.
const BUCKETS: usize = 32;

/// Default of `slowlog-max-len`, the maximum number of entries in the slow log.
const SLOW_ENTRIES: usize = 128;
/// Maximum of the setting `slowlog-max-len`.
pub(crate) const SLOW_ENTRIES_MAX: usize = 100_000;
/// Limits of an entry in the slow log: the number of arguments, and the bytes of each argument.
const SHOWN_ARGUMENTS: usize = 32;
const SHOWN_BYTES: usize = 128;

/// Maximum number of samples kept for each latency event. There is at most one sample per second.
const LATENCY_SAMPLES: usize = 160;

/// An entry of the slow log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SlowCommand {
    pub id: u64,
    pub unix_seconds: u64,
    pub micros: u64,
    pub arguments: Vec<Vec<u8>>,
    pub address: std::sync::Arc<str>,
    pub name: Box<[u8]>,
}

/// Number and durations of the calls of one command.
#[derive(Clone, Debug, Default)]
pub(crate) struct CommandStatistics {
    /// Calls that have run, including the failed ones.
    pub calls: u64,
    /// Calls that were refused before they ran.
    pub rejected: u64,
    /// Calls that have run and replied with an error.
    pub failed: u64,
    pub measured: u64,
    /// Total duration of the measured calls.
    duration: Duration,
    buckets: [u32; BUCKETS],
}

impl CommandStatistics {
    fn add(&mut self, duration: Duration) {
        let micros = duration.as_micros().max(1) as u64;
        let bucket = (u64::BITS - (micros - 1).leading_zeros()) as usize;
        self.buckets[bucket.min(BUCKETS - 1)] += 1;
        self.measured += 1;
        self.duration += duration;
    }

    /// Average duration of a call in microseconds.
    pub fn mean_micros(&self) -> f64 {
        self.duration.as_secs_f64() * 1e6 / self.measured.max(1) as f64
    }

    /// Returns the cumulative histogram as pairs `(micros, count)`: `count` calls took at most
    /// `micros` microseconds. The counts are estimates, because only some calls may have been
    /// measured.
    pub fn distribution(&self) -> Vec<(u64, u64)> {
        let mut sum = 0;
        let mut shown = Vec::new();
        for (bucket, count) in self.buckets.iter().enumerate().filter(|(_, count)| **count > 0) {
            sum += u64::from(*count);
            let calls = u128::from(sum) * u128::from(self.calls) / u128::from(self.measured);
            shown.push((1 << bucket, calls as u64));
        }
        shown
    }
}

/// History of one event of the latency monitor. If the event occurs several times in one second,
/// only the longest duration is kept.
#[derive(Clone, Debug, Default)]
pub(crate) struct LatencyEvent {
    /// Pairs of a Unix time in seconds and a duration in milliseconds.
    pub samples: VecDeque<(u64, u64)>,
    pub longest: u64,
}

pub(crate) struct Timing {
    /// Clock that measures durations. `None` in simulations, where all durations are zero.
    clock: Option<lua::Clock>,
    commands: Vec<CommandStatistics>,
    /// Whether every call of a fast command is measured, instead of one in `SAMPLED`.
    measures_all: bool,
    /// Minimum duration of a command that is added to the slow log. `None` switches the slow log
    /// off.
    slow_after: Option<Duration>,
    slow_entries_max: usize,
    slow_commands: VecDeque<SlowCommand>,
    last_slow: u64,
    /// Minimum duration of an event that the latency monitor records. Zero switches the monitor
    /// off.
    pub latency_after: Duration,
    events: BTreeMap<&'static str, LatencyEvent>,
    /// Total duration of the measured calls, which include all that can be slow.
    measured: Duration,
    /// CPU time of the longest turn of the thread.
    longest_turn: Duration,
    /// Time for which the store was blocked while it took the latest snapshot.
    latest_snapshot: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            clock: None,
            commands: vec![CommandStatistics::default(); command::all().len()],
            measures_all: false,
            slow_after: Some(Duration::from_millis(10)),
            slow_entries_max: SLOW_ENTRIES,
            slow_commands: VecDeque::new(),
            last_slow: 0,
            latency_after: Duration::ZERO,
            events: BTreeMap::new(),
            measured: Duration::ZERO,
            longest_turn: Duration::ZERO,
            latest_snapshot: Duration::ZERO,
        }
    }
}

impl Timing {
    /// Counts a call. Returns the start time if the call is measured.
    pub fn begin(&mut self, command: &Command, arguments: usize) -> Option<Instant> {
        let calls = &mut self.commands[command.number].calls;
        *calls += 1;
        let is_short = command.is_short && arguments <= SHORT_ARGUMENTS_MAX;
        if is_short && !self.measures_all && *calls % SAMPLED != 1 {
            return None;
        }
        Some(self.time())
    }

    /// Counts a call that was refused before [`Self::begin`].
    pub fn count_rejection(&mut self, command: &Command) {
        self.commands[command.number].rejected += 1;
    }

    /// If `reply` is an error, counts the call as failed or rejected. `begin` must already have
    /// counted the call.
    #[inline]
    pub fn observe(&mut self, command: &Command, arguments: usize, reply: &[u8]) {
        if reply.first() == Some(&b'-') {
            self.count_error(command, arguments, reply);
        }
    }

    #[cold]
    fn count_error(&mut self, command: &Command, arguments: usize, reply: &[u8]) {
        // Redis counts a call with wrong arity, missing rights or too little memory as rejected. So
        // this call moves from `calls` to `rejected`.
        let is_refused = reply.starts_with(b"-NOPERM") || reply.starts_with(b"-OOM");
        let statistics = &mut self.commands[command.number];
        if command.is_built() && (is_refused || !command.accepts(arguments)) {
            statistics.calls = statistics.calls.saturating_sub(1);
            statistics.rejected += 1;
        } else {
            statistics.failed += 1;
        }
    }

    /// The time now. Zero in simulations.
    pub fn time(&self) -> Instant {
        self.clock.as_ref().map_or(Instant::default(), |clock| clock())
    }

    /// Sets the clock that measures durations.
    pub fn use_clock(&mut self, clock: lua::Clock) {
        self.clock = Some(clock);
    }

    /// Records a command that has ended. Returns its duration if it belongs in the slow log.
    pub fn end(&mut self, command: &Command, started: Instant, now: Now) -> Option<Duration> {
        let duration = self.time().since(started);
        self.measured += duration;
        let statistics = &mut self.commands[command.number];
        // Raises `calls` to at least 1, because `CONFIG RESETSTAT` may have reset the counter while
        // this call was running.
        statistics.calls = statistics.calls.max(1);
        statistics.add(duration);
        let event = if command.has(Flag::Fast) { "fast-command" } else { "command" };
        self.add_event(event, duration, now);
        let is_logged = !command.has(Flag::SkipSlowlog);
        (is_logged && self.slow_after.is_some_and(|limit| duration >= limit)).then_some(duration)
    }

    /// Records the duration of a latency event, if it reaches the threshold of the latency monitor.
    pub fn add_event(&mut self, event: &'static str, duration: Duration, now: Now) {
        if self.latency_after == Duration::ZERO || duration < self.latency_after {
            return;
        }
        let second = now.unix_ms / 1000;
        let millis = duration.as_millis() as u64;
        let event = self.events.entry(event).or_default();
        event.longest = event.longest.max(millis);
        match event.samples.back_mut() {
            Some((last, longest)) if *last == second => *longest = (*longest).max(millis),
            _ => event.samples.push_back((second, millis)),
        }
        if event.samples.len() > LATENCY_SAMPLES {
            event.samples.pop_front();
        }
    }

    /// Adds a command to the slow log.
    pub fn log_slow(
        &mut self,
        args: Arguments<'_>,
        duration: Duration,
        now: Now,
        client: (std::sync::Arc<str>, Box<[u8]>),
    ) {
        let (address, name) = client;
        self.slow_commands.push_front(SlowCommand {
            id: self.last_slow,
            unix_seconds: now.unix_ms / 1000,
            micros: duration.as_micros() as u64,
            arguments: shorten(args),
            address,
            name,
        });
        self.last_slow += 1;
        self.slow_commands.truncate(self.slow_entries_max);
    }

    pub fn slow_after(&self) -> Option<Duration> {
        self.slow_after
    }

    pub fn slow_entries_max(&self) -> usize {
        self.slow_entries_max
    }

    /// Sets the threshold and the maximum length of the slow log. If `after` is `None`, the slow
    /// log is off.
    pub fn configure_slow_log(&mut self, after: Option<Duration>, entries: usize) {
        self.slow_after = after;
        self.measures_all = after.is_some_and(|after| after < SHORT);
        self.slow_entries_max = entries;
        self.slow_commands.truncate(entries);
    }

    /// Resets the statistics of all commands and turns.
    pub fn reset_statistics(&mut self) {
        self.commands.fill(CommandStatistics::default());
        self.longest_turn = Duration::ZERO;
    }

    /// The statistics of all commands, by `Command::number`.
    pub fn commands(&self) -> &[CommandStatistics] {
        &self.commands
    }

    /// The slow log, newest first.
    pub fn slow_commands(&self) -> &VecDeque<SlowCommand> {
        &self.slow_commands
    }

    pub fn reset_slow_log(&mut self) {
        self.slow_commands.clear();
    }

    pub fn events(&self) -> &BTreeMap<&'static str, LatencyEvent> {
        &self.events
    }

    /// Forgets these latency events, or all if none is named. Returns their number.
    pub fn reset_events(&mut self, names: &[String]) -> usize {
        let before = self.events.len();
        self.events.retain(|name, _| !names.is_empty() && !names.iter().any(|reset| reset == name));
        before - self.events.len()
    }

    /// Total duration of the measured calls.
    pub fn measured(&self) -> Duration {
        self.measured
    }

    /// Records the CPU time of a turn.
    pub fn add_turn(&mut self, cpu: Duration) {
        self.longest_turn = self.longest_turn.max(cpu);
    }

    pub fn longest_turn(&self) -> Duration {
        self.longest_turn
    }

    /// Records for how long a snapshot has blocked the store.
    pub fn end_snapshot(&mut self, started: Instant) {
        self.latest_snapshot = self.time().since(started);
    }

    pub fn latest_snapshot(&self) -> Duration {
        self.latest_snapshot
    }
}

/// Shortens a command for the slow log. Omitted parts are replaced by a note, such as
/// `... (5 more bytes)`.
fn shorten(args: Arguments<'_>) -> Vec<Vec<u8>> {
    let more = args.len().saturating_sub(SHOWN_ARGUMENTS);
    let shown = args.len().min(SHOWN_ARGUMENTS - usize::from(more > 0));
    let public = count_public_arguments(args);
    let mut arguments: Vec<Vec<u8>> = args
        .iter_from(0)
        .take(shown)
        .enumerate()
        .map(|(number, argument)| match argument.len().checked_sub(SHOWN_BYTES) {
            _ if number >= public => b"(redacted)".to_vec(),
            Some(rest @ 1..) => {
                let note = format!("... ({rest} more bytes)");
                [&argument[..SHOWN_BYTES], note.as_bytes()].concat()
            }
            _ => argument.to_vec(),
        })
        .collect();
    if more > 0 {
        arguments.push(format!("... ({} more arguments)", args.len() - shown).into_bytes());
    }
    arguments
}

/// Returns the number of leading arguments that cannot contain a password. The slow log hides all
/// further arguments.
pub(crate) fn count_public_arguments(args: Arguments<'_>) -> usize {
    let markers: &[&str] = match args[0].to_ascii_lowercase().as_slice() {
        b"auth" | b"hello" | b"migrate" => &["auth", "auth2"],
        b"acl" => &["setuser"],
        b"config" => &["masterauth", "primaryauth", "requirepass"],
        _ => return args.len(),
    };
    let is_marker = |arg: &[u8]| markers.iter().any(|it| arg.eq_ignore_ascii_case(it.as_bytes()));
    args.iter_from(0).position(is_marker).map_or(args.len(), |marker| marker + 1)
}
