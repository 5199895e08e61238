//! Property tests of rollouts: the choice of clients is stable, and the rows restore the same
//! state.

use super::scripts::{connection, first_change, key, publish, publish_gray, start_rollout};
use crate::{
    Action, Audience, Author, Command, Config, Effect, GrayName, GrayRule, GuardedInstances, Input,
    Output, Request, Settings, md5_hex,
};
use base::{Duration, LogIndex, Now, RequestId};
use proptest::prelude::*;
use std::{collections::BTreeMap, sync::Arc};
use testkit::Tables;

#[derive(Clone, Debug)]
enum Step {
    Publish(u8),
    PublishGray(u8),
    Remove,
    Start(u8, Vec<u8>),
    Stop,
    /// Time passes, and the leader learns whether each instance is healthy.
    Observe(Vec<bool>),
    ChangeLeader,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let percentages = proptest::collection::btree_set(1..100_u8, 0..3)
        .prop_map(|steps| steps.into_iter().chain([100]).collect());
    let healthy = proptest::collection::vec(proptest::bool::weighted(0.9), 3);
    let step = prop_oneof![
        2 => (0..4_u8).prop_map(Step::Publish),
        1 => (0..4_u8).prop_map(Step::PublishGray),
        1 => Just(Step::Remove),
        3 => (0..4_u8, percentages).prop_map(|(content, steps)| Step::Start(content, steps)),
        1 => Just(Step::Stop),
        8 => healthy.prop_map(Step::Observe),
        1 => Just(Step::ChangeLeader),
    ];
    proptest::collection::vec(step, 1..60)
}

/// A config plane, its tables, and clients that follow its notifications.
struct Simulation {
    config: Config,
    tables: Tables,
    now: Now,
    index: u64,
    /// md5 that each client knows.
    held: BTreeMap<u64, Arc<str>>,
}

fn audience(client: u64) -> Audience {
    Audience { addresses: vec![format!("10.0.0.{client}").into()], ..Audience::default() }
}

impl Simulation {
    fn new() -> Self {
        let mut config = Config::new(Settings::default());
        config.step(Now::START, Input::Leads(true));
        for client in 1..9_u64 {
            let (listener, items) = (0, vec![(key("a"), "".into())]);
            let request =
                Request::Listen { listener, items, audience: audience(client), is_confirmed: true };
            let from = connection(&client.to_string());
            config.step(Now::START, Input::Request { from, id: RequestId(1), request });
        }
        while config.poll().is_some() {}
        let (tables, held) = (Tables::default(), BTreeMap::new());
        Self { config, tables, now: Now::START, index: 0, held }
    }

    fn run(&mut self, step: Step) {
        let author = Author::default();
        let request = match step {
            Step::Publish(content) => publish("a", &content.to_string(), None),
            Step::PublishGray(content) => {
                let rule = GrayRule::Beta("10.0.0.1".into());
                publish_gray("a", rule, &content.to_string(), None)
            }
            Step::Remove => Request::write(Action::Remove { key: key("a") }, author),
            Step::Start(content, steps) => {
                start_rollout("a", &content.to_string(), &steps, Some(("web", 1)))
            }
            Step::Stop => Request::write(Action::StopRollout { key: key("a") }, author),
            Step::Observe(healthy) => return self.observe(&healthy),
            Step::ChangeLeader => {
                self.config.step(self.now, Input::Leads(false));
                return self.config.step(self.now, Input::Leads(true));
            }
        };
        self.request(request);
    }

    fn request(&mut self, request: Request) {
        let from = connection("99");
        self.config.step(self.now, Input::Request { from, id: RequestId(1), request });
        self.carry_out(&[]);
    }

    fn observe(&mut self, healthy: &[bool]) {
        self.now = self.now.after(Duration::from_secs(11));
        self.config.step(self.now, Input::Wake);
        self.carry_out(healthy);
    }

    /// Carries out all outputs. Commands are applied at once.
    fn carry_out(&mut self, healthy: &[bool]) {
        while let Some(output) = self.config.poll() {
            match output {
                Output::Propose { command, .. } | Output::ProposeInternal(command) => {
                    self.apply(command);
                }
                Output::Effect(Effect::Notify { to, md5, .. }) => {
                    let before = self.held.insert(to.counter, Arc::clone(&md5));
                    assert_ne!(before, Some(md5), "a redundant notification");
                }
                Output::Effect(Effect::Observe { rollout, started, needs_listeners, .. }) => {
                    let listeners =
                        needs_listeners.then(|| vec![self.config.listener_buckets(&rollout)]);
                    let instances = healthy.iter().enumerate();
                    let instances = instances.map(|(n, healthy)| (n.to_string().into(), *healthy));
                    let (version, instances) = (self.index, BTreeMap::from_iter(instances).into());
                    let instances = GuardedInstances::Listed { version, instances };
                    let observed = Input::Observed { rollout, started, instances, listeners };
                    self.config.step(self.now, observed);
                }
                Output::Effect(Effect::Decide(it)) => {
                    self.config.step(self.now, Input::Decided(it.into_value()))
                }
                _ => {}
            }
        }
    }

    fn apply(&mut self, command: Command) {
        self.index += 1;
        let applied = self.config.apply(LogIndex(self.index), command);
        self.tables.write(applied.rows);
        self.config.step(self.now, Input::Applied);
    }

    fn restored(&self) -> Config {
        let mut config = Config::new(Settings::default());
        config.step(self.now, Input::Restore(self.tables.rows().into()));
        config.step(self.now, Input::Restored);
        config
    }
}

/// Lets a step become due, and returns the decision that a worker would compute, if the plane
/// requests one.
fn pending_decision(Simulation { config, now, .. }: &mut Simulation) -> Option<Input> {
    *now = now.after(Duration::from_secs(11));
    let (rollout, started) = (key("a"), config.rollouts[&key("a")].started);
    let (instances, listeners) = (GuardedInstances::Unchanged, Some(Vec::new()));
    config.step(*now, Input::Observed { rollout, started, instances, listeners });
    let Output::Effect(Effect::Decide(decision)) = config.poll()? else { panic!("no decision") };
    Some(Input::Decided(decision.into_value()))
}

#[test]
fn slow_decision_gets_no_backlog_and_spares_next_rollout() {
    let mut simulation = Simulation::new();
    simulation.run(Step::Publish(1));
    simulation.run(Step::Start(2, vec![100]));
    let late = pending_decision(&mut simulation).expect("the first step is due");
    for step in [Step::ChangeLeader, Step::Stop, Step::Start(3, vec![100])] {
        simulation.run(step);
        assert_eq!(pending_decision(&mut simulation), None);
    }
    simulation.config.step(simulation.now, late);
    assert_eq!(simulation.config.poll(), None);
    let timely = pending_decision(&mut simulation).expect("the worker is free");
    simulation.config.step(simulation.now, timely);
    assert!(matches!(simulation.config.poll(), Some(Output::ProposeInternal(_))));
}

#[test]
fn rollout_keeps_details_that_have_changed_since_its_start() {
    let mut simulation = Simulation::new();
    simulation.run(Step::Publish(1));
    simulation.run(Step::Start(2, vec![100]));
    let mut request = publish("a", "1", None);
    let details = first_change(&mut request).patch.as_mut().expect("a patch");
    details.description = Some("changed".into());
    simulation.request(request);
    simulation.observe(&[]);
    simulation.observe(&[]);
    let entry = simulation.config.entry(&key("a")).expect("a config");
    assert_eq!((&*entry.content, &*entry.details.description), ("2", "changed"));
}

proptest! {
    #[test]
    fn rollout_keeps_clients_informed_and_restores(steps in steps()) {
        let mut simulation = Simulation::new();
        for step in steps {
            simulation.run(step.clone());
            let config = &simulation.config;
            for client in 1..9 {
                let known = simulation.held.get(&client).cloned().unwrap_or_default();
                let seen = config.visible_md5(&key("a"), &audience(client));
                prop_assert_eq!(known, seen, "client {} after {:?}", client, step);
            }
            let runs = config.rollouts.get(&key("a")).is_some_and(|rollout| rollout.is_running());
            prop_assert_eq!(config.gray(&key("a"), &GrayName::Rollout).is_some(), runs);
            let restored = simulation.restored();
            prop_assert_eq!(&config.entries, &restored.entries);
            prop_assert_eq!(&config.grays, &restored.grays);
            prop_assert_eq!(&config.rollouts, &restored.rollouts);
            prop_assert_eq!(&config.contents_bytes, &restored.contents_bytes);
        }
    }

    /// Each step reaches the requested share, rounded up, and keeps the clients of the former step.
    #[test]
    fn growing_share_keeps_its_clients(
        clients in proptest::collection::btree_set(1..=u32::MAX, 1..200),
        steps in proptest::collection::btree_set(1..=100_u8, 1..6),
    ) {
        let address = |client: &u32| Arc::from(std::net::Ipv4Addr::from(*client).to_string());
        let audiences: Vec<Audience> = clients
            .iter()
            .map(|client| Audience { addresses: vec![address(client)], ..Audience::default() })
            .collect();
        let buckets: Vec<u64> = audiences.iter().filter_map(|one| one.bucket(&key("a"))).collect();
        let mut reached: Vec<bool> = vec![false; audiences.len()];
        for percent in steps {
            let below = crate::rollout::limit_of(percent, buckets.clone());
            let rule = GrayRule::Rollout { percent, below };
            let now: Vec<bool> = audiences.iter().map(|one| rule.takes(&key("a"), one)).collect();
            prop_assert!(now.iter().zip(&reached).all(|(now, before)| *now || !before));
            let count = now.iter().filter(|reached| **reached).count();
            prop_assert_eq!(count, (audiences.len() * usize::from(percent)).div_ceil(100));
            reached = now;
        }
    }
}

/// A client must have the same bucket in all program versions, because nodes with different
/// versions share a Raft log.
#[test]
fn bucket_of_an_address_never_changes() {
    let bucket = |address: &str| crate::rollout::bucket_of(&key("a"), address);
    let expected = |address: &str| {
        let md5 = md5_hex(&format!("public/G/a {address}"));
        u64::from_str_radix(&md5[..16], 16).expect("hexadecimal digits") >> 1
    };
    assert_eq!(bucket("10.0.0.1"), expected("10.0.0.1"));
    assert_ne!(bucket("10.0.0.1"), bucket("10.0.0.2"));
}

/// If there are no listeners, a step of 50 % covers about half of all addresses.
#[test]
fn share_without_listeners_is_proportional() {
    let half = crate::rollout::limit_of(50, Vec::new());
    let taken = (0..1000_u32).filter(|n| {
        let address = std::net::Ipv4Addr::from(0x0a00_0000 + n).to_string();
        crate::rollout::bucket_of(&key("a"), &address) < half
    });
    assert!((450..550).contains(&taken.count()));
}
