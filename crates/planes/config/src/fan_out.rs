//! Notifies the listeners of a changed config, a fixed number in each step.

use crate::{
    Audience, Config, ConfigKey, Effect, Grays, Output, config::subject, listeners::Listener,
};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Maximum number of listeners that one step visits for a change or a query. `Input::Wake` continues.
pub(crate) const LISTENERS_PER_STEP: usize = 8;
/// A round with this many states keeps no more, and notifies all listeners.
const STATES_MAX: usize = 16;

/// Configs with listeners that were not visited since the last change.
#[derive(Debug, Default)]
pub(crate) struct FanOut {
    rounds: BTreeMap<ConfigKey, Round>,
    /// The keys of `rounds`. They take turns.
    turns: VecDeque<ConfigKey>,
}

/// A round through the listeners of a config. After a further change, it goes on in a circle, so that the last listeners do not
/// starve.
#[derive(Debug, Default)]
struct Round {
    /// The last visited listener.
    after: Option<Listener>,
    /// The last listener that was visited before the latest change. The round ends there.
    until: Option<Listener>,
    /// Whether the round begins again at the first listener.
    wraps: bool,
    /// The states of the config during this round. A listener for which they differ is notified even if its md5 is the former
    /// one again, because the client may have read the content in between.
    states: Vec<Versions>,
}

/// The md5 of the formal version, and the gray versions.
#[derive(Debug)]
pub(crate) struct Versions(Arc<str>, Option<Arc<Grays>>);

impl Versions {
    pub(crate) fn md5_for(&self, audience: &Audience) -> &Arc<str> {
        let gray = self.1.as_ref().and_then(|grays| grays.of(audience));
        gray.map_or(&self.0, |gray| &gray.entry.md5)
    }
}

impl FanOut {
    pub(crate) fn is_idle(&self) -> bool {
        self.turns.is_empty()
    }
}

impl Config {
    pub(crate) fn versions(&self, key: &ConfigKey) -> Versions {
        Versions(self.formal_md5(key), self.published_grays.get(key).cloned())
    }

    /// Notifies each listener of `key` for which the md5 of the visible version (gray or formal) has changed.
    pub(crate) fn notify(&mut self, key: &ConfigKey) {
        if self.listeners.after(key, None).next().is_none() {
            return;
        }
        let state = self.versions(key);
        match self.fan_out.rounds.get_mut(key) {
            Some(round) => {
                (round.until, round.wraps) = (round.after, round.after.is_some());
                round.states.push(state);
                round.states.truncate(STATES_MAX);
            }
            None => self.visit(key, Round { states: vec![state], ..Round::default() }),
        }
    }

    pub(crate) fn continue_fan_out(&mut self) {
        if let Some(key) = self.fan_out.turns.pop_front() {
            let round = self.fan_out.rounds.remove(&key).expect("each turn has a round");
            self.visit(&key, round);
        }
    }

    fn visit(&mut self, key: &ConfigKey, mut round: Round) {
        let is_due = |it: &Listener| round.wraps || round.until.is_none_or(|until| *it <= until);
        let next = self.listeners.after(key, round.after).take_while(is_due);
        let next: Vec<Listener> = next.take(LISTENERS_PER_STEP + 1).collect();
        let visible = self.visible_md5(key);
        let (_current, earlier) = round.states.split_last().expect("a round begins with a state");
        for &(to, listener) in next.iter().take(LISTENERS_PER_STEP) {
            let (md5, is_new, audience) = self.listeners.update_md5((to, listener), key, &visible);
            if is_new
                || round.states.len() == STATES_MAX
                || earlier.iter().any(|state| *state.md5_for(audience) != md5)
            {
                let key = key.clone();
                self.outputs.push_back(Output::Event(journal::Kind::Notified(to), subject(&key)));
                self.outputs.push_back(Output::Effect(Effect::Notify { to, listener, key, md5 }));
            }
        }
        round.after = (next.len() > LISTENERS_PER_STEP).then(|| next[LISTENERS_PER_STEP - 1]);
        if round.after.is_some() || std::mem::take(&mut round.wraps) {
            self.fan_out.rounds.insert(key.clone(), round);
            self.fan_out.turns.push_back(key.clone());
        }
    }
}
