//! Random operations must lead to the same views as a simple model without indexes, timers and
//! Distro.

use super::scripts::{Conversation, service};
use crate::{ephemeral::key::ClientOrderedKey, *};
use proptest::prelude::*;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// They are in different namespaces, so that neither ends the holds of the other.
const SERVICES: [&str; 2] = ["staging/db", "web"];
const UNHEALTHY_AFTER: u64 = 15;
const REMOVED_AFTER: u64 = 30;
const HIDDEN_AFTER: u64 = 15;

#[derive(Clone, Copy, Debug)]
enum Op {
    Open(u64),
    Close(u64),
    Register { client: Option<u64>, service: usize, address: usize, weight: u8 },
    Batch { connection: u64, service: usize, addresses: usize },
    Deregister { client: Option<u64>, service: usize, address: usize },
    Beat { service: usize, address: usize, full: bool },
    Subscribe { connection: u64, service: usize },
    Unsubscribe { connection: u64, service: usize },
    Wait(u64),
    Restart,
}

fn ops() -> impl Strategy<Value = Op> {
    let connection = || 1..4u64;
    let client = || prop_oneof![3 => (1..4u64).prop_map(Some), 2 => Just(None)];
    let (service, address) = (|| 0..SERVICES.len(), || 0..4usize);
    prop_oneof![
        3 => connection().prop_map(Op::Open),
        2 => connection().prop_map(Op::Close),
        6 => (client(), service(), address(), 1..3u8).prop_map(|(client, service, address, weight)| {
            Op::Register { client, service, address, weight }
        }),
        2 => (connection(), service(), 0..16usize)
            .prop_map(|(connection, service, addresses)| Op::Batch { connection, service, addresses }),
        3 => (client(), service(), address())
            .prop_map(|(client, service, address)| Op::Deregister { client, service, address }),
        4 => (service(), address(), any::<bool>())
            .prop_map(|(service, address, full)| Op::Beat { service, address, full }),
        2 => (connection(), service())
            .prop_map(|(connection, service)| Op::Subscribe { connection, service }),
        1 => (connection(), service())
            .prop_map(|(connection, service)| Op::Unsubscribe { connection, service }),
        5 => (1..20u64).prop_map(Op::Wait),
        1 => Just(Op::Restart),
    ]
}

/// Gives a reopened connection a new number. `closed` counts how often each connection was closed.
fn numbered(op: Op, closed: &BTreeMap<u64, u64>) -> Op {
    let new = |number: u64| number + 10 * closed.get(&number).copied().unwrap_or_default();
    match op {
        Op::Open(connection) => Op::Open(new(connection)),
        Op::Close(connection) => Op::Close(new(connection)),
        Op::Register { client, service, address, weight } => {
            Op::Register { client: client.map(new), service, address, weight }
        }
        Op::Batch { connection, service, addresses } => {
            Op::Batch { connection: new(connection), service, addresses }
        }
        Op::Deregister { client, service, address } => {
            Op::Deregister { client: client.map(new), service, address }
        }
        Op::Subscribe { connection, service } => {
            Op::Subscribe { connection: new(connection), service }
        }
        Op::Unsubscribe { connection, service } => {
            Op::Unsubscribe { connection: new(connection), service }
        }
        op @ (Op::Beat { .. } | Op::Wait(_) | Op::Restart) => op,
    }
}

/// Two ips, each with two cluster names.
fn address_text(address: usize) -> String {
    format!("10.0.0.{}:80/{}", address / 2, ["a", "b"][address % 2])
}

fn client_text(client: Option<u64>) -> String {
    client.map_or("http".into(), |connection| format!("c{connection}"))
}

fn command(op: Op) -> String {
    match op {
        Op::Open(connection) => format!("open c{connection}"),
        Op::Close(connection) => format!("close c{connection}"),
        Op::Register { client, service, address, weight } => format!(
            "register {} {} {} weight={weight}",
            client_text(client),
            SERVICES[service],
            address_text(address)
        ),
        Op::Batch { connection, service, addresses } => {
            let mut line = format!("batch c{connection} {}", SERVICES[service]);
            for address in (0..4).filter(|address| addresses >> address & 1 == 1) {
                line += &format!(" {}", address_text(address));
            }
            line
        }
        Op::Deregister { client, service, address } => format!(
            "deregister {} {} {}",
            client_text(client),
            SERVICES[service],
            address_text(address)
        ),
        Op::Beat { service, address, full } => {
            let beat = if full { "fullbeat" } else { "beat" };
            format!("{beat} http {} {}", SERVICES[service], address_text(address))
        }
        Op::Subscribe { connection, service } => {
            format!("subscribe c{connection} {}", SERVICES[service])
        }
        Op::Unsubscribe { connection, service } => {
            format!("unsubscribe c{connection} {}", SERVICES[service])
        }
        Op::Wait(seconds) => format!("+{seconds}s"),
        Op::Restart => "restart".into(),
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Owner {
    Connection { generation: u64, number: u64 },
    Address(usize),
}

#[derive(Clone, Debug)]
struct Registration {
    service: usize,
    address: usize,
    owner: Owner,
    weight: u8,
    healthy: bool,
    /// Value of `Model::ownerships` when the owner registered or took over the instance.
    since: u64,
    last_seen: u64,
    orphan: bool,
    hidden: bool,
}

#[derive(Debug, Default)]
struct Model {
    now: u64,
    generation: u64,
    ownerships: u64,
    open: BTreeSet<u64>,
    registrations: Vec<Registration>,
    /// Registrations that ended with their connections a moment ago, and are fallbacks.
    ended: Vec<Registration>,
    /// Services whose fallbacks stay listed, because one of their clients is back.
    pinned: BTreeSet<usize>,
    /// Services whose fallbacks were listed after the previous operation. An operation is atomic,
    /// so a list that is empty only in the middle of one does not count.
    showing_fallbacks: BTreeSet<usize>,
    subscriptions: BTreeSet<(u64, usize)>,
}

fn is_same_address(a: &Registration, b: &Registration) -> bool {
    a.service == b.service && a.address == b.address
}

/// Whether the list of `of` has a usable instance.
fn has_usable(registrations: &[Registration], of: &Registration) -> bool {
    let shown = |at: &Registration| {
        let there = registrations
            .iter()
            .filter(|registration| !registration.hidden && is_same_address(registration, at));
        there
            .max_by_key(|registration| registration.since)
            .is_some_and(|registration| registration.healthy)
    };
    let same_list = |a: &Registration| a.service == of.service;
    registrations
        .iter()
        .any(|registration| !registration.hidden && same_list(registration) && shown(registration))
}

impl Model {
    fn owner(&self, client: Option<u64>, address: usize) -> Option<Owner> {
        match client {
            None => Some(Owner::Address(address / 2)),
            Some(number) if self.open.contains(&number) => {
                Some(Owner::Connection { generation: self.generation, number })
            }
            Some(_) => None,
        }
    }

    fn apply(&mut self, op: Op) {
        match op {
            Op::Open(connection) => drop(self.open.insert(connection)),
            Op::Close(number) => {
                self.open.remove(&number);
                self.close(&Owner::Connection { generation: self.generation, number });
                self.subscriptions.retain(|(connection, _)| *connection != number);
            }
            Op::Register { client, service, address, weight } => {
                if let Some(owner) = self.owner(client, address) {
                    self.remove(|registration| {
                        registration.owner == owner
                            && registration.service == service
                            && registration.address != address
                    });
                    self.register(false, owner, service, address, weight);
                }
            }
            Op::Batch { connection, service, addresses } => {
                let Some(owner) = self.owner(Some(connection), 0) else { return };
                self.remove(|registration| {
                    registration.owner == owner
                        && registration.service == service
                        && addresses >> registration.address & 1 == 0
                });
                for address in (0..4).filter(|address| addresses >> address & 1 == 1) {
                    self.register(false, owner.clone(), service, address, 1);
                }
            }
            Op::Deregister { client, service, address } => {
                self.deregister(client, service, address)
            }
            Op::Beat { service, address, full } => self.beat(service, address, full),
            Op::Subscribe { connection, service } => {
                if self.open.contains(&connection) {
                    self.subscriptions.insert((connection, service));
                }
            }
            Op::Unsubscribe { connection, service } => {
                self.subscriptions.remove(&(connection, service));
            }
            Op::Wait(seconds) => self.wait(seconds),
            Op::Restart => self.restart(),
        }
        self.pinned.retain(|service| {
            self.ended
                .iter()
                .any(|it| it.service == *service && has_usable(&self.registrations, it))
        });
        self.showing_fallbacks =
            self.ended.iter().filter(|it| self.is_needed(it)).map(|it| it.service).collect();
    }

    fn close(&mut self, owner: &Owner) {
        let closed: Vec<_> = self.registrations.extract_if(.., |it| it.owner == *owner).collect();
        for ended in closed {
            let is_successor = |other: &Registration| {
                is_same_address(other, &ended) && !other.orphan && other.since > ended.since
            };
            if !self.registrations.iter().any(is_successor) {
                self.ended.push(ended);
            }
        }
    }

    fn is_needed(&self, ended: &Registration) -> bool {
        self.pinned.contains(&ended.service) || !has_usable(&self.registrations, ended)
    }

    /// Deletes registrations, and the fallbacks at their addresses.
    fn remove(&mut self, is_removed: impl Fn(&Registration) -> bool) {
        for removed in self.registrations.extract_if(.., |it| is_removed(it)) {
            self.ended.retain(|ended| !is_same_address(ended, &removed));
        }
    }

    fn register(&mut self, beat: bool, owner: Owner, service: usize, address: usize, weight: u8) {
        let is_it = |registration: &Registration| {
            registration.owner == owner
                && registration.service == service
                && registration.address == address
        };
        self.ownerships += 1;
        let covering = |since: u64| {
            self.registrations.iter().any(|registration| {
                let same = registration.service == service && registration.address == address;
                same && registration.owner != owner
                    && !registration.hidden
                    && registration.since > since
            })
        };
        // A registration over HTTP always counts as new, because any node may have received it.
        let is_connection = matches!(owner, Owner::Connection { .. });
        let former = self.registrations.iter().find(|it| is_it(it) && !it.orphan);
        let continued = former.filter(|it| beat || is_connection && !covering(it.since));
        let since = continued.map_or(self.ownerships, |it| it.since);
        let is_unchanged = continued.is_some_and(|it| it.weight == weight && it.healthy);
        if !is_unchanged {
            self.replace_fallbacks(service, address, since);
        }
        self.registrations.retain(|registration| {
            let replaced = registration.orphan
                && registration.service == service
                && registration.address == address;
            !is_it(registration) && !replaced
        });
        let (healthy, last_seen) = (true, self.now);
        self.registrations.push(Registration {
            service,
            address,
            owner,
            weight,
            healthy,
            since,
            last_seen,
            orphan: false,
            hidden: false,
        });
    }

    /// A registration ends the fallbacks of earlier clients at its address, but not of later ones.
    fn replace_fallbacks(&mut self, service: usize, address: usize, since: u64) {
        let is_there = |it: &Registration| it.service == service && it.address == address;
        let list = self.ended.iter().find(|it| is_there(it)).map(|it| it.service);
        self.pinned.extend(list.filter(|list| self.showing_fallbacks.contains(list)));
        self.ended.retain(|it| !is_there(it) || it.since > since);
    }

    fn deregister(&mut self, client: Option<u64>, service: usize, address: usize) {
        // A closed connection has no registrations, but its request still removes orphans at the
        // address.
        let owner = self.owner(client, address);
        let is_own = |registration: &Registration| {
            Some(&registration.owner) == owner.as_ref() && registration.service == service
        };
        // An HTTP client has only one registration in a service.
        let is_named = |registration: &Registration| {
            is_own(registration) && (client.is_none() || registration.address == address)
        };
        let is_known = self.registrations.iter().any(is_named);
        // Without such a registration, the cluster name is ignored.
        let matches = |other: usize| other == address || !is_known && other / 2 == address / 2;
        self.remove(|registration| {
            let is_removable = is_own(registration) || registration.orphan;
            is_named(registration)
                || is_removable && registration.service == service && matches(registration.address)
        });
        self.ended.retain(|ended| ended.service != service || !matches(ended.address));
    }

    fn beat(&mut self, service: usize, address: usize, full: bool) {
        let owner = Owner::Address(address / 2);
        let known = self
            .registrations
            .iter()
            .find(|registration| registration.owner == owner && registration.service == service)
            .cloned();
        match known {
            Some(known) => self.register(true, owner, service, known.address, known.weight),
            None if full => self.register(false, owner, service, address, 1),
            None => {}
        }
    }

    fn wait(&mut self, seconds: u64) {
        self.now += seconds;
        let now = self.now;
        self.ended.clear();
        let address = |registration: &Registration| {
            !registration.orphan && matches!(registration.owner, Owner::Address(_))
        };
        self.registrations.retain(|registration| {
            !address(registration) || now - registration.last_seen < REMOVED_AFTER
        });
        for registration in &mut self.registrations {
            if address(registration) && now - registration.last_seen >= UNHEALTHY_AFTER {
                registration.healthy = false;
            }
            if registration.orphan && now - registration.last_seen >= HIDDEN_AFTER {
                registration.hidden = true;
            }
        }
    }

    fn restart(&mut self) {
        self.generation += 1;
        self.open.clear();
        self.subscriptions.clear();
        self.ended.clear();
        self.registrations.retain(|registration| !registration.hidden);
        for registration in &mut self.registrations {
            registration.orphan = true;
            registration.last_seen = self.now;
        }
    }

    fn listed_fallback(&self, service: usize, address: usize) -> Option<&Registration> {
        let there = self.ended.iter().filter(|it| it.service == service && it.address == address);
        there.filter(|it| self.is_needed(it)).max_by_key(|it| it.since)
    }

    fn listed(&self, service: usize) -> Vec<String> {
        (0..4)
            .filter_map(|address| {
                self.registrations
                    .iter()
                    .filter(|registration| {
                        registration.service == service
                            && registration.address == address
                            && !registration.hidden
                    })
                    .max_by_key(|registration| registration.since)
                    .or_else(|| self.listed_fallback(service, address))
            })
            .map(|registration| {
                let unhealthy = if registration.healthy { "" } else { "!" };
                format!("{}×{}{unhealthy}", address_text(registration.address), registration.weight)
            })
            .collect()
    }
}

fn shown(view: &ServiceView) -> Vec<String> {
    let show = |instance: &Arc<Instance>| {
        let Instance { ip, port, cluster_name, weight, healthy, .. } = &**instance;
        format!("{ip}:{port}/{cluster_name}×{weight}{}", if *healthy { "" } else { "!" })
    };
    view.instances.iter().map(show).collect()
}

fn check_views(conversation: &Conversation, model: &Model) {
    for (number, name) in SERVICES.iter().enumerate() {
        let view = conversation.views.get(&service(name));
        let shown = view.map(|view| shown(view)).unwrap_or_default();
        assert_eq!(shown, model.listed(number), "{name}; {model:?}");
    }
}

/// Checks that each subscriber has the same view as a reader, after all pushes are done.
fn check_pushes(conversation: &Conversation, model: &Model) {
    for (number, index) in &model.subscriptions {
        let connection = conversation.connection(&format!("c{number}"));
        let key = service(SERVICES[*index]);
        let pushed = &conversation.pushed[&(connection, key)];
        assert_eq!(shown(pushed.last().expect("never empty")), model.listed(*index), "{model:?}");
        let versions: Vec<u64> = pushed.iter().map(|view| view.version).collect();
        assert!(versions.is_sorted(), "a subscriber drops what looks older: {versions:?}");
    }
}

/// Checks that indexes and counters match the registrations.
fn check_indexes(naming: &Naming) {
    let (ephemeral, stored) = (&naming.ephemeral, naming.ephemeral.registrations());
    let keys: BTreeSet<ClientOrderedKey> =
        stored.after(None).map(|(key, _)| ClientOrderedKey::from(key.clone())).collect();
    assert!(ephemeral.by_client().keys().eq(&keys));
    let sizes = stored.after(None).filter(|(_, entry)| entry.listed());
    let sizes = sizes.map(|(key, entry)| key.service.size() + entry.value.instance.size());
    assert_eq!(ephemeral.by_client().bytes.total(), sizes.sum::<u64>());
    let counted = stored.after(None).filter(|(_, entry)| entry.listed()).count();
    assert_eq!(ephemeral.by_client().usage.total(), counted as u64);
    let (mut instances, mut subscriptions, mut listed) = (0, 0, 0);
    for (key, service) in naming.views.after(None) {
        let list = naming.instances(key);
        assert_eq!(service.view.instances, list.iter().cloned().collect(), "{key}");
        instances += list.len();
        subscriptions += service.subscribers.len();
        listed += usize::from(service.is_listed);
        let is_pushed = service.subscribers.values().all(|s| s.pushed == service.view.version);
        assert!(service.push_at.is_some() || is_pushed, "{key}: the newest view is not pushed");
        let is_idle = list.is_empty() && service.subscribers.is_empty();
        assert_eq!(is_idle, service.idle_since.is_some(), "{key}");
        assert!(service.is_listed || !service.subscribers.is_empty(), "{key} is not forgotten");
    }
    let http_clients: BTreeSet<&ClientId> = keys
        .iter()
        .map(ClientOrderedKey::client)
        .filter(|client| matches!(client, ClientId::Address { .. }))
        .collect();
    let counts = naming.counts();
    assert_eq!(counts.instances, instances);
    assert_eq!(counts.subscriptions, subscriptions);
    assert_eq!(counts.services, listed);
    assert_eq!(counts.address_clients, http_clients.len());
    let is_foreign = |client: &&ClientId| {
        let first = stored.after(None).find(|(key, _)| *key.client == **client);
        first.is_some_and(|(_, entry)| !stored.owns(entry))
    };
    let foreign = http_clients.into_iter().filter(is_foreign).count();
    assert_eq!(counts.responsible_clients, counts.clients - foreign);
    let owned = stored.after(None).filter(|(_, entry)| stored.owns(entry)).count();
    assert_eq!(counts.responsible_instances, owned);
    let is_open =
        |client: &ClientId| matches!(client, ClientId::Connection(id) if ephemeral.is_open(*id));
    let of_open = keys.iter().filter(|key| is_open(key.client())).count();
    assert_eq!(ephemeral.registrations_of_connections(), of_open);
}

/// Applies the operations to the registry and to the model, and compares them after each.
fn compare(ops: &[Op]) {
    let mut conversation = Conversation::new();
    let mut model = Model::default();
    let mut closed = BTreeMap::new();
    for &unnumbered in ops {
        let op = numbered(unnumbered, &closed);
        // The snapshot must be up to date before a restart. Other tests cover outdated
        // snapshots.
        while matches!(op, Op::Restart) && conversation.naming.warm_start.write_due().is_some() {
            conversation.command("+1s");
            model.wait(1);
        }
        conversation.command(&command(op));
        model.apply(op);
        check_views(&conversation, &model);
        check_indexes(&conversation.naming);
        if let Op::Close(connection) = unnumbered {
            *closed.entry(connection).or_default() += 1;
        }
    }
    // This is longer than any push window, but ends before the next full second, when an
    // instance may become unhealthy.
    conversation.command("+900ms");
    model.ended.clear();
    check_pushes(&conversation, &model);
}

/// The last operation takes the address of a hidden fallback. That must not list the other one.
#[test]
fn change_of_address_lists_no_hidden_fallback() {
    compare(&[
        Op::Open(3),
        Op::Register { client: Some(3), service: 1, address: 2, weight: 1 },
        Op::Open(2),
        Op::Batch { connection: 2, service: 1, addresses: 0b101 },
        Op::Close(2),
        Op::Register { client: Some(3), service: 1, address: 0, weight: 1 },
    ]);
}

#[test]
fn repeated_registration_ends_no_fallback_of_a_later_client() {
    compare(&[
        Op::Open(1),
        Op::Open(3),
        Op::Batch { connection: 1, service: 0, addresses: 1 },
        Op::Register { client: Some(3), service: 0, address: 0, weight: 1 },
        Op::Close(3),
        Op::Batch { connection: 1, service: 0, addresses: 1 },
        Op::Batch { connection: 1, service: 0, addresses: 0 },
    ]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(32, 256)))]

    #[test]
    fn random_operations_match_simple_model(ops in prop::collection::vec(ops(), 1..60)) {
        compare(&ops);
    }
}
