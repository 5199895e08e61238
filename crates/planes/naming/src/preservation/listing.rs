//! Decides whether an instance without a sign of life is listed, why, and until when.
//!
//! [`decide`] is the table. Lists, timers and `explain` all read it. Distro ages its orphans by
//! itself, with the times that [`reconnect_time`] and [`holds`] give it.

use super::mass_loss::CLOSES_WINDOW;
use crate::{context::Context, ephemeral::default_beat_interval};
use base::{Duration, Instant};
use distro::{Holds, ORPHAN_LISTED_TIME};

/// Time for which the orphans of a slow client stay listed, see [`crate::Input::SlowClient`].
pub const SLOW_ORPHAN_LISTED_TIME: Duration = Duration::from_secs(45);

/// Time for which any closed connection leaves fallbacks. Most live clients are back by then.
///
/// It counts from when this node notices the close. After a long pause of the node, an instance
/// that was deregistered meanwhile can therefore appear again for this long.
const CLOSE_GRACE: Duration = Duration::from_millis(500);

/// The reason to believe that an instance is alive, although its client is not heard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// Its client has had no time to reconnect yet.
    Reconnecting,
    /// Its client is moving to another node.
    Moving,
    /// Its node has stopped or restarted.
    NodeEnded,
    /// Its client may be connected to a node that is silent, or was until a moment ago.
    NodeSilent,
    /// Many clients were lost together, which points to their path to the cluster.
    ClientsLost,
}

/// The lists that show an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// All lists.
    Held,
    /// Those in which no other instance of its service takes traffic.
    Fallback,
    /// None. Its loss may turn out to be the first of many, or it only keeps its override.
    Unlisted,
}

/// One row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Listing {
    pub(crate) scope: Scope,
    pub(crate) doubt: Doubt,
    /// End of this row, on the monotonic clock. Another row may follow.
    pub(crate) until: Instant,
}

impl Listing {
    /// Whether it lasts long enough to be stored on disk, and to be shown to operators.
    pub(crate) fn is_lasting(self) -> bool {
        self.doubt != Doubt::Reconnecting
    }

    pub(crate) fn keeps_override(self) -> bool {
        self.scope != Scope::Unlisted || self.is_lasting()
    }
}

/// How a registration has left Distro without a deregistration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Its connection has closed or timed out.
    Closed,
    /// A node without a majority has asked its client to move, or a slow one has reconnected twice.
    Moved,
    /// Its heartbeats have stopped.
    NoBeats,
    /// Its hold has ended.
    HoldEnded,
    /// It comes from the warm-start snapshot, as a fallback or because that is too old for a hold.
    Restored { has_moved: bool },
}

/// What this node knows about a registration that has left Distro.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Loss {
    pub(crate) cause: Cause,
    /// Time at which this node learned of it.
    pub(crate) at: Instant,
    /// Whether this node saw it happen. If not, it may be older, and part of an earlier mass loss.
    pub(crate) is_witnessed: bool,
    /// Set once the loss has turned out to be part of a mass loss.
    pub(crate) mass_loss_until: Option<Instant>,
    /// Whether live instances have ended the fallback.
    pub(crate) is_replaced: bool,
}

impl Loss {
    pub(crate) fn has_moved(self) -> bool {
        matches!(self.cause, Cause::Moved | Cause::Restored { has_moved: true })
    }

    pub(crate) fn is_restored(self) -> bool {
        matches!(self.cause, Cause::Restored { .. })
    }
}

/// An instance without a sign of life. All times are on the monotonic clock.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Case {
    /// Its owner is unreachable or has restarted. This includes the warm-start snapshot.
    Orphan { hidden_at: Instant },
    /// This node still owns it for a client that is on its way to another node.
    Moving { closed_at: Instant, is_slow: bool, storm_until: Instant },
    /// This node owns it, and misses its heartbeats. `short_hold` applies if it is probably dead.
    MissingBeats { last_beat: Instant, interval: Duration, short_hold: Duration },
    /// It has left Distro.
    Lost { loss: Loss, is_slow: bool, storm_until: Instant },
}

/// Returns the first row for the case that has not ended. Without one, the instance ends as it
/// would in Nacos.
pub(crate) fn decide(context: &Context, case: Case) -> Option<Listing> {
    use Doubt::{ClientsLost, Moving, NodeEnded, NodeSilent, Reconnecting};
    use Scope::{Fallback, Held, Unlisted};
    let is_silence = context.silences.is_any_silent();
    let rows: &[(Scope, Doubt, Option<Instant>)] = match case {
        Case::Orphan { hidden_at } => &[
            (Held, NodeSilent, is_silence.then_some(hidden_at)),
            (Held, NodeEnded, Some(hidden_at)),
        ],
        Case::Moving { closed_at, is_slow, storm_until } => &[
            (Held, Moving, Some(closed_at.after(reconnect_time(is_slow)))),
            (Held, Moving, Some(storm_until)),
        ],
        Case::MissingBeats { last_beat, interval, short_hold } => {
            &[(Held, NodeSilent, end_of_beat_hold(context, last_beat, interval, short_hold))]
        }
        Case::Lost { loss, is_slow, storm_until } => {
            let lasts = |applies: bool, time| applies.then(|| loss.at.after(time));
            // The move of a slow client may be a guess. Held alone, it would get all the traffic.
            let is_one_of_many = is_slow && loss.mass_loss_until.is_some();
            let is_on_its_way = loss.cause == Cause::Moved && !is_one_of_many;
            // While a partition heals, the new owner may be the last peer to synchronize.
            let is_cut_off = context.silences.is_cut_off() || context.silences.is_healing();
            &[
                (
                    Held,
                    NodeSilent,
                    lasts(loss.has_moved() && is_cut_off, context.settings.hold_time),
                ),
                (Held, Moving, lasts(is_on_its_way, reconnect_time(is_slow))),
                (Fallback, ClientsLost, loss.mass_loss_until),
                (Fallback, NodeSilent, Some(end_of_silence(context, loss))),
                (Fallback, NodeEnded, lasts(loss.is_restored(), reconnect_time(is_slow))),
                (Fallback, NodeEnded, loss.is_restored().then_some(storm_until)),
                (Fallback, Reconnecting, lasts(loss.cause == Cause::Closed, CLOSE_GRACE)),
                (Unlisted, Reconnecting, lasts(loss.cause == Cause::Closed, CLOSES_WINDOW)),
            ]
        }
    };
    rows.iter().find_map(|&(scope, doubt, until)| {
        let until = until.filter(|until| context.time.instant() < *until)?;
        Some(Listing { scope, doubt, until })
    })
}

/// Time that a client has to register again once it can reach a node.
pub(crate) fn reconnect_time(is_slow: bool) -> Duration {
    if is_slow { SLOW_ORPHAN_LISTED_TIME } else { ORPHAN_LISTED_TIME }
}

/// The holds of orphans, on the activity clock.
pub(crate) fn holds(context: &Context) -> Holds {
    let now = context.time.activity().instant;
    let silences = context.silences.all(context.time.instant());
    let ends = silences.map(|silence| (silence.node, now.after(silence.hold_left))).collect();
    let adoption_until = end_of_adoption(context).map(|at| context.time.on_activity_clock(at));
    Holds { time: context.settings.hold_time, ends, adoption_until }
}

/// Time after a silence by which a heartbeat has adopted each orphan of a live HTTP client, see
/// [`Holds::adoption_until`].
fn end_of_adoption(context: &Context) -> Option<Instant> {
    let healed_at = context.silences.last_healed_at()?;
    Some(healed_at.after(default_beat_interval(context).saturating_mul(2)))
}

/// Missing heartbeats may be arriving at a silent peer. When it returns, they need time to get
/// here.
fn end_of_beat_hold(
    context: &Context,
    last_beat: Instant,
    interval: Duration,
    short_hold: Duration,
) -> Option<Instant> {
    let now = context.time.instant();
    let silences = &context.silences;
    if !silences.was_any_silent(now, interval.saturating_mul(2)) {
        return None;
    }
    let hold_time = context.settings.hold_time;
    // A client that has reached the majority during the silence would probably reach it again.
    let newest_silence = silences.all(now).map(|silence| silence.age).min();
    let knows_the_way = context.time.is_after_last_pause(last_beat)
        && silences.has_majority_since(last_beat)
        && newest_silence > Some(now.since(last_beat));
    Some(last_beat.after(if knows_the_way { short_hold.min(hold_time) } else { hold_time }))
}

/// Time until which a silent peer may explain a loss.
fn end_of_silence(context: &Context, loss: Loss) -> Instant {
    let end = context.silences.fallbacks_until(context.time.instant());
    end.min(loss.at.after(context.settings.silence_limit))
}
