//! Replies of the node, parsed from the words after `answer`.

use crate::tests::*;

/// Parses history rows, separated by `;`. The fields of a row are separated by `|`: `I`, `U` or
/// `D`, the revision, an optional gray rule, the entry as in `config`, and an optional note.
fn history(text: &str) -> Vec<config::HistoryRow> {
    let row = |text: &str| {
        let words: Vec<&str> = text.split('|').collect();
        config::HistoryRow {
            revision: base::Revision(words[1].parse().unwrap()),
            operation: match words[0] {
                "I" => config::Operation::Insert,
                "U" => config::Operation::Update,
                _ => config::Operation::Delete,
            },
            entry: entry(words[3]),
            gray: Some(words[2]).filter(|rule| !rule.is_empty()).map(gray_rule),
            review: None,
            batch_size: None,
            note: words.get(4).copied().unwrap_or_default().into(),
        }
    };
    text.split(';').filter(|text| !text.is_empty()).map(row).collect()
}

/// Parses `ip:port/cluster`.
fn instance_address(text: &str) -> ::naming::InstanceAddress {
    let (address, cluster) = text.split_once('/').unwrap_or((text, "DEFAULT"));
    let (ip, port) = address.split_once(':').unwrap();
    ::naming::InstanceAddress {
        ip: ip.into(),
        port: port.parse().unwrap(),
        cluster_name: cluster.into(),
    }
}

fn connected_client(name: &str) -> ConnectedClient {
    let NacosFacts { connection, remote, local, .. } = facts(Login::Open);
    let (agent, since_ms) = ("Nacos-Java-Client:v2.5.1".into(), BEGIN.unix_ms);
    ConnectedClient {
        users: vec!["nacos".into()],
        instances: Default::default(),
        connection,
        name: name.into(),
        agent,
        application: "shop".into(),
        remote,
        local,
        since_ms,
    }
}

fn refused_outcome(refusal: ::naming::Refusal) -> edge::Reply {
    edge::Reply::Naming(::naming::Reply::Outcome(::naming::Outcome::Refused(refusal)))
}

fn lock_reply(outcome: lock::Outcome) -> edge::Reply {
    edge::Reply::Lock(lock::Reply::Outcome(outcome))
}

/// Parses client counts per node. `1=8` means that node 1 has 8 clients. With `1=8*`, the node also
/// reports its machine load. `1` alone means that node 1 does not reply.
fn client_counts(text: &str) -> (Vec<membership::ClientCount>, Vec<NodeId>) {
    let node = |text: &str| NodeId(text.parse().unwrap());
    let (replied, silent): (Vec<&str>, _) =
        text.split_whitespace().partition(|part| part.contains('='));
    let count = |part: &str| {
        let (name, count) = part.split_once('=').unwrap();
        let streams = count.trim_end_matches('*').parse().unwrap();
        let busy = count.ends_with('*').then_some(membership::MachineLoad { load: 651, cpu: 0 });
        membership::ClientCount {
            node: node(name),
            connections: streams + 3,
            streams,
            http_clients: 0,
            subscriptions: 0,
            serves: true,
            busy,
        }
    };
    let silent: Vec<&str> = silent;
    (replied.into_iter().map(count).collect(), silent.into_iter().map(node).collect())
}

/// Parses the responses of nodes: `1=BODY` is the response of node 1, and `1` is a node that does
/// not reply.
fn node_responses(text: &str) -> edge::Reply {
    let (mut responses, mut silent) = (Vec::new(), Vec::new());
    for part in text.split(' ') {
        let (node, body) = part.split_once('=').unwrap_or((part, ""));
        let (node, body) = (NodeId(node.parse().unwrap()), body.to_owned());
        if body.is_empty() {
            silent.push(node);
        } else {
            responses.push((node, edge::NodeResponse { status: 200, headers: Vec::new(), body }));
        }
    }
    edge::Reply::Responses { responses, silent }
}

pub(in crate::tests) fn parse_reply(text: &str) -> edge::Reply {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    let reply =
        [of_locks, of_registry, of_configs, of_node].iter().find_map(|parse| parse(word, rest));
    reply.unwrap_or_else(|| panic!("unknown answer {word}"))
}

fn of_locks(word: &str, rest: &str) -> Option<edge::Reply> {
    Some(match word {
        "granted" => lock_reply(lock::Outcome::Granted { token: lock::Token(4), ttl_ms: 1 }),
        "holds" => {
            lock_reply(lock::Outcome::Holds { token: lock::Token(4), count: rest.parse().unwrap() })
        }
        "renewed" => lock_reply(lock::Outcome::Renewed { token: lock::Token(4), ttl_ms: 1 }),
        "timed-out" => lock_reply(lock::Outcome::TimedOut),
        "lock-held" => lock_reply(lock::Outcome::Held { owner: "x".into(), token: lock::Token(4) }),
        "released" => lock_reply(lock::Outcome::Released),
        "not-held" => lock_reply(lock::Outcome::NotHeld { current: None }),
        "locks-full" => lock_reply(lock::Outcome::Full { what: "locks", limit: 100_000 }),
        "lock-unknown" => edge::Reply::Lock(lock::Reply::Unknown),
        "lock-refused" => {
            edge::Reply::Lock(lock::Reply::Refused(lock::Refusal::Empty { what: "key" }))
        }
        _ => return None,
    })
}

fn of_registry(word: &str, rest: &str) -> Option<edge::Reply> {
    Some(match word {
        "done" => edge::Reply::Naming(::naming::Reply::Done),
        "known" => edge::Reply::Naming(::naming::Reply::Beat {
            known: rest == "yes",
            interval: Duration::from_secs(5),
        }),
        "clusters" => {
            let names = rest.split(' ').filter(|name| !name.is_empty());
            let settings = |name: &str| ::naming::ClusterSettings {
                checker: match name.trim_start_matches(char::is_alphanumeric) {
                    "!" => ::naming::Checker::None,
                    "/" => ::naming::Checker::Http {
                        path: "/alive".into(),
                        headers: "".into(),
                        expected_code: 204,
                    },
                    _ => ::naming::Checker::Tcp,
                },
                ..::naming::ClusterSettings::default()
            };
            let all =
                names.map(|name| (name.trim_end_matches(['!', '/']).into(), settings(name).into()));
            edge::Reply::Naming(::naming::Reply::Clusters(all.collect()))
        }
        "health-checked" => refused_outcome(::naming::Refusal::HealthIsChecked {
            service: rest.into(),
            cluster_name: "DEFAULT".into(),
        }),
        "no-such-instance" => refused_outcome(::naming::Refusal::NoSuchInstance),
        "counts" => edge::Reply::Naming(::naming::Reply::Counts(::naming::Counts {
            services: 3,
            ..::naming::Counts::default()
        })),
        "responsible" => {
            edge::Reply::Naming(::naming::Reply::Responsible(NodeId(rest.parse().unwrap())))
        }
        "registry-clients" => {
            let connection = ::naming::ClientName::Connection(facts(Login::Open).connection);
            let address = ::naming::ClientName::Address { ip: "10.0.0.5".into(), port: 80 };
            edge::Reply::Naming(::naming::Reply::Clients {
                clients: vec![connection, address],
                more: false,
            })
        }
        "agreed" => edge::Reply::Naming(::naming::Reply::Outcome(::naming::Outcome::Done)),
        "edited" => edge::Reply::Naming(::naming::Reply::Outcome(::naming::Outcome::Edited(
            rest.split(' ').filter(|word| !word.is_empty()).map(instance_address).collect(),
        ))),
        "persistent-service" => refused_outcome(::naming::Refusal::PersistentService(rest.into())),
        "ephemeral-service" => edge::Reply::Naming(::naming::Reply::Refused(
            ::naming::Refusal::EphemeralService(rest.into()),
        )),
        "service-exists" => refused_outcome(::naming::Refusal::ServiceExists(rest.into())),
        "service-unknown" => refused_outcome(::naming::Refusal::ServiceUnknown(rest.into())),
        "no-such-service" => refused_outcome(::naming::Refusal::NoSuchService(ServiceKey {
            namespace: "public".into(),
            group: "DEFAULT_GROUP".into(),
            name: rest.into(),
        })),
        "full" => refused_outcome(::naming::Refusal::Full { what: "edited instances", limit: 9 }),
        "not-empty" => edge::Reply::Naming(::naming::Reply::Refused(
            ::naming::Refusal::ServiceNotEmpty(rest.into()),
        )),
        _ => return None,
    })
}

fn of_configs(word: &str, rest: &str) -> Option<edge::Reply> {
    let keys = || rest.split(' ').filter(|k| !k.is_empty()).map(config_key).collect();
    Some(match word {
        "listening" => edge::Reply::Config(config::Reply::Listening(keys())),
        "watching" => edge::Reply::Config(config::Reply::Watching),
        "too-many-patterns" => {
            let refusal = config::Refusal::TooManyPatterns { limit: 20 };
            edge::Reply::Config(config::Reply::Refused(refusal))
        }
        "published" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::Published(
            base::Revision(9),
        ))),
        "no-config" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::Missing)),
        "same-content" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::Unchanged)),
        "removed" => {
            edge::Reply::Config(config::Reply::Outcome(config::Outcome::Removed { existed: true }))
        }
        "conflict" => {
            edge::Reply::Config(config::Reply::Outcome(config::Outcome::conflict("x".into())))
        }
        "conflicts" => {
            edge::Reply::Config(config::Reply::Outcome(config::Outcome::Conflicts(Vec::new())))
        }
        "invalid-label-rule" => {
            let error = config::LabelRuleError::Expression("no value");
            edge::Reply::Config(config::Reply::Refused(config::Refusal::InvalidLabelRule(error)))
        }
        "history" => edge::Reply::Config(config::Reply::History(history(rest))),
        "page" => {
            let (count, rest) = rest.split_once(' ').unwrap();
            let (count, rows) = (count.parse().unwrap(), history(rest));
            edge::Reply::Config(config::Reply::HistoryPage { count, rows })
        }
        "listeners" => {
            let listener = |text: &str| {
                let parts: Vec<&str> = text.split('=').collect();
                let counter = parts[0].parse().unwrap();
                let connection =
                    base::ConnectionId { node: NodeId(1), boot: HybridTime(0), counter };
                let addresses = vec![parts[1].into()];
                let audience = config::Audience { addresses, ..config::Audience::default() };
                config::KeyListener {
                    connection,
                    audience: audience.into(),
                    md5: parts[2].into(),
                    is_current: true,
                }
            };
            let listeners = rest.split(' ').map(listener).collect();
            edge::Reply::Config(config::Reply::Listeners(listeners))
        }
        "held" => {
            let held = rest.split(' ').map(|text| {
                let (key, md5) = text.split_once('=').unwrap();
                (config_key(key), md5.into())
            });
            edge::Reply::Config(config::Reply::ListenersAt(held.collect()))
        }
        "too-many-versions" => {
            let outcome = config::Outcome::TooManyVersions { limit: 10 };
            edge::Reply::Config(config::Reply::Outcome(outcome))
        }
        "too-large" => {
            edge::Reply::Config(config::Reply::Refused(config::Refusal::ContentTooLarge {
                bytes: 11,
                bytes_max: 10,
            }))
        }
        _ => return None,
    })
}

/// Replies of the access plane, the node and the host.
fn of_node(word: &str, rest: &str) -> Option<edge::Reply> {
    Some(match word {
        "responses" => node_responses(rest),
        "unknown-account" => {
            let outcome = access::Outcome::Unknown("user");
            edge::Reply::Access(access::Reply::Outcome(outcome))
        }
        "no-leader" => edge::Reply::Unavailable(Unavailable::NoLeader),
        "unknown-outcome" => edge::Reply::Unavailable(Unavailable::OutcomeUnknown),
        "fresh" => edge::Reply::Fresh(freshness(Consistency::Linearizable)),
        "stale" => edge::Reply::Fresh(Freshness {
            unconfirmed: Some(base::Unconfirmed::NoLeader),
            ..freshness(Consistency::Stale)
        }),
        "proceed" => edge::Reply::Access(access::Reply::Proceed),
        "wait" => edge::Reply::Access(access::Reply::TooManyFailures {
            retry_after: Duration::from_millis(1500),
        }),
        "attempt-recorded" => edge::Reply::Access(access::Reply::Recorded),
        "clients" => edge::Reply::Host(edge::HostReply::Clients(
            rest.split(' ').map(connected_client).collect(),
        )),
        "crowds" => {
            let (counts, silent) = client_counts(rest);
            edge::Reply::ClientCounts { counts, silent }
        }
        "shifted" => edge::Reply::Moved { clients: 1, silent: client_counts(rest).1 },
        "moved" => edge::Reply::Host(edge::HostReply::Moved(rest.parse().unwrap())),
        "new-id" => edge::Reply::Host(edge::HostReply::NewId(rest.into())),
        "changed" => edge::Reply::Access(access::Reply::Outcome(access::Outcome::Changed)),
        "exists" => {
            edge::Reply::Access(access::Reply::Outcome(access::Outcome::Exists("namespace")))
        }
        "verified" => edge::Reply::Host(edge::HostReply::Verified(rest == "yes")),
        "packed" => {
            edge::Reply::Host(edge::HostReply::Packed(Bytes::copy_from_slice(rest.as_bytes())))
        }
        "hashed" => edge::Reply::Host(edge::HostReply::Hashed("hash".into())),
        _ => return None,
    })
}
