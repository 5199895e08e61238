//! Pushes by UDP.
//!
//! Script commands: `poll ADDRESS SERVICE[/CLUSTERS] VERSION`, `answer CONNECTION ID REPLY`,
//! `push CONNECTION SERVICE@VERSION …`, `ack ADDRESS STAMP`, `datagram ADDRESS TEXT`. `STAMP` is
//! the timestamp of the confirmed push, in milliseconds since the start of the script.

use super::{BEGIN, TestViews, parse_reply, run, service};
use crate::wire::form;
use crate::*;
use ::naming::{Request, ServiceKey};
use base::{ConnectionId, Duration, HybridTime, NodeId, Now, RequestId};
use bytes::Bytes;
use std::{fmt::Write, io::Read, sync::Arc};
use testkit::{Subject, run as run_step};

fn connection(counter: u64) -> ConnectionId {
    ConnectionId { node: NodeId(1), boot: HybridTime(0), counter }
}

pub(super) struct TestUdpSession {
    session: UdpSession,
    views: TestViews,
    now: Now,
    polls: u64,
}

impl TestUdpSession {
    pub(super) fn new() -> Self {
        Self { session: UdpSession::default(), views: TestViews::new(), now: BEGIN, polls: 0 }
    }

    fn command(&mut self, line: &str) {
        let words: Vec<&str> = line.split(' ').collect();
        let input = match words[0] {
            "poll" => {
                self.polls += 1;
                let (name, clusters) = words[2].split_once('/').unwrap_or((words[2], ""));
                let (namespace, group) = ("public".into(), "DEFAULT_GROUP".into());
                UdpInput::Subscribe {
                    connection: connection(self.polls),
                    subscription: UdpSubscription {
                        login: None,
                        address: words[1].parse().unwrap(),
                        agent: "Nacos-Java-Client:v1.4.8".into(),
                        application: "".into(),
                        service: ServiceKey { namespace, group, name: name.into() },
                        clusters: form::clusters(Some(clusters)).expect("valid names"),
                        version: words[3].parse().unwrap(),
                    },
                }
            }
            "answer" => UdpInput::Reply {
                connection: connection(words[1].parse().unwrap()),
                id: RequestId(words[2].trim_start_matches('q').parse().unwrap()),
                reply: parse_reply(words[3]),
            },
            "push" => UdpInput::Push {
                connection: connection(words[1].parse().unwrap()),
                view: Arc::new(service(&words[2..].join(" "))),
            },
            "ack" => {
                let stamp = (BEGIN.unix_ms + words[2].parse::<u64>().unwrap()) * 1_000_000;
                let text = format!(r#"{{"type":"push-ack","lastRefTime":"{stamp}","data":""}}"#);
                UdpInput::Datagram { from: words[1].parse().unwrap(), bytes: text.into() }
            }
            "datagram" => UdpInput::Datagram {
                from: words[1].parse().unwrap(),
                bytes: words[2..].join(" ").into(),
            },
            "wait" => {
                self.now = self.now.after(Duration::from_millis(words[1].parse().unwrap()));
                UdpInput::Wake
            }
            other => panic!("unknown command {other}"),
        };
        self.session.step(self.now, &self.views, input);
        self.session.assert_consistent();
    }
}

impl Subject for TestUdpSession {
    fn run_step(&mut self, words: &[&str]) -> String {
        self.command(&words.join(" "));
        let outputs = std::iter::from_fn(|| self.session.poll());
        outputs.map(|output| format_udp_output(&output) + "\n").collect()
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.run_step(&["wait", &time.as_millis().to_string()])
    }
}

fn format_udp_output(output: &UdpOutput) -> String {
    match output {
        UdpOutput::Open(connection) => format!("open {}", connection.counter),
        UdpOutput::Ask { connection, id, request } => {
            let from = connection.counter;
            match request {
                Request::Subscribe { service, clusters, subscriber } => {
                    assert!(clusters.is_empty());
                    format!("ask {from} {id} subscribe {} {}", service.name, subscriber.address)
                }
                Request::Unsubscribe { service } => {
                    format!("ask {from} {id} unsubscribe {}", service.name)
                }
                other => panic!("unexpected {other:?}"),
            }
        }
        UdpOutput::Acknowledged { connection, service, version } => {
            format!("acknowledged {} {}@{version}", connection.counter, service.name)
        }
        UdpOutput::Close { connection, reason } => format!("close {} {reason}", connection.counter),
        UdpOutput::Datagram { to, bytes } => format!("send {to} {}", format_push(bytes)),
    }
}

fn format_push(bytes: &Bytes) -> String {
    let mut text = String::new();
    let packed = bytes.starts_with(&[0x1f, 0x8b]);
    if packed {
        flate2::read::GzDecoder::new(&bytes[..]).read_to_string(&mut text).unwrap();
    } else {
        text = String::from_utf8(bytes.to_vec()).unwrap();
    }
    assert_eq!(packed, text.len() >= 1_024);
    let push: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(push["type"], "dom");
    let info: serde_json::Value = serde_json::from_str(push["data"].as_str().unwrap()).unwrap();
    let stamp = push["lastRefTime"].as_u64().unwrap() / 1_000_000 - BEGIN.unix_ms;
    let ports: Vec<String> =
        info["hosts"].as_array().unwrap().iter().map(|host| host["port"].to_string()).collect();
    let (name, clusters) = (info["name"].as_str().unwrap(), info["clusters"].as_str().unwrap());
    let version = &info["lastRefTime"];
    format!("+{stamp} {name}/{clusters}@{version} {}", ports.join(","))
}

/// The list request gets its normal response. In addition, the UDP session of the node gets the
/// subscription.
#[test]
fn list_request_with_udp_port_subscribes_client() {
    let target = "/nacos/v1/ns/instance/list?serviceName=s&clusters=b,a&udpPort=700";
    let list = r#"http 1 200 application/json;charset=UTF-8 Stale@7 | {"name":"DEFAULT_GROUP@@s","#;
    for (request, subscribes) in [
        (format!("{target}&clientIP=10.0.0.9&app=shop user-agent=Nacos-Java-Client:v1.4.8"), true),
        (format!("{target}&clientIP=undefined user-agent=Nacos-Java-Client:v1.0.0"), true),
        (format!("{target} client-version=Nacos-Java-Client:v1.4.8"), true),
        (format!("{target}&clientIP=8.8.8.8 user-agent=Nacos-Java-Client:v1.4.8"), false),
        (format!("{target} user-agent=curl/8.0"), false),
        (format!("{target}x user-agent=Nacos-Java-Client:v1.4.8"), false),
    ] {
        let transcript = run(&format!("service s@70 10.1.0.1:80/a\nhttp GET {request}"));
        let lines: Vec<&str> = transcript.lines().collect();
        let (response, notifications) = lines.split_last().unwrap();
        assert!(response.contains(&list[..12]), "{request}: {transcript}");
        assert_eq!(notifications.len(), usize::from(subscribes), "{request}: {transcript}");
        if subscribes {
            assert!(
                notifications[0]
                    .starts_with("tell SubscribeUdp(UdpSubscription { address: 10.0.0.9:700, ")
            );
            assert!(
                notifications[0].ends_with("clusters: [\"b\", \"a\"], version: 70, login: None })"),
                "{}",
                notifications[0]
            );
        }
    }
}

/// Pushes of 1,024 bytes or more are compressed. Those that do not fit into a datagram are not
/// sent, and the client finds the change at its next poll.
#[test]
fn large_push_is_compressed_and_oversized_push_dropped() {
    let mut test = TestUdpSession::new();
    run_step(&mut test, "poll 10.0.0.9:700 s 70");
    let list = |count: u32| {
        let mut line = format!("push 1 s@{}", 70 + count);
        for n in 0..count {
            // Random addresses, which compress badly.
            let noise = u64::from(n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
            let [a, b, c, d, ..] = noise;
            write!(line, " {a}.{b}.{c}.{d}:80").unwrap();
        }
        line
    };
    assert_eq!(run_step(&mut test, &list(20)).lines().count(), 1);
    run_step(&mut test, "ack 10.0.0.9:700 0");
    assert_eq!(run_step(&mut test, &list(8_000)), "");
    assert_eq!(run_step(&mut test, "+1ms"), "");
    assert_eq!(run_step(&mut test, &list(8_001)), "");
}

#[test]
fn udp_subscribers_and_subscriptions_are_limited() {
    let mut test = TestUdpSession::new();
    for n in 0..=SUBSCRIPTIONS_PER_SUBSCRIBER_MAX {
        test.session.step(
            BEGIN,
            &test.views,
            UdpInput::Subscribe {
                connection: connection(n as u64),
                subscription: subscription("10.0.0.9:700", &format!("s{n}")),
            },
        );
    }
    let requests = std::iter::from_fn(|| test.session.poll()).count();
    assert_eq!(requests, 1 + SUBSCRIPTIONS_PER_SUBSCRIBER_MAX);
    for n in 1..=SUBSCRIBERS_MAX {
        let address = format!("10.1.{}.{}:7", n / 256, n % 256);
        let subscription = subscription(&address, "s");
        let connection = connection(10_000 + n as u64);
        test.session.step(BEGIN, &test.views, UdpInput::Subscribe { connection, subscription });
    }
    let requests = std::iter::from_fn(|| test.session.poll()).count();
    assert_eq!(requests, 2 * (SUBSCRIBERS_MAX - 1));
    assert_eq!(test.session.refused_count(), 2, "one list and one subscriber too many");
    test.session.assert_consistent();
}

#[test]
fn pushes_end_with_their_user() {
    let mut test = TestUdpSession::new();
    test.views.user("eve", "ROLE_ADMIN");
    let authorization = test.views.access.authorization("eve".into());
    let login = Some(access::VerifiedLogin { authorization, session: None });
    let subscription = UdpSubscription { login, ..subscription("10.0.0.1:7", "s") };
    test.session.step(
        test.now,
        &test.views,
        UdpInput::Subscribe { connection: connection(1), subscription },
    );
    assert!(run_step(&mut test, "push 1 s@5 10.1.0.1:80").contains("send"));
    test.views.access.users.remove("eve");
    let outputs =
        run_step(&mut test, "push 1 s@6 10.1.0.2:80") + &run_step(&mut test, "wait 10000");
    assert!(!outputs.contains("send"), "{outputs}");
}

fn subscription(address: &str, name: &str) -> UdpSubscription {
    let (namespace, group) = ("public".into(), "DEFAULT_GROUP".into());
    UdpSubscription {
        login: None,
        address: address.parse().unwrap(),
        agent: "".into(),
        application: "".into(),
        service: ServiceKey { namespace, group, name: name.into() },
        clusters: Arc::from([]),
        version: 0,
    }
}

proptest::proptest! {
    /// After any sequence of commands, the indexes match the subscriptions, each opened connection
    /// is closed once, and only subscribers with an open connection get pushes.
    #[test]
    fn random_udp_events_keep_indexes_consistent(
        commands in proptest::collection::vec((0_u8..6, 0_u8..4, 1_u64..9, 0_u32..12_000), 1..60),
    ) {
        let mut test = TestUdpSession::new();
        let mut open = std::collections::BTreeSet::new();
        let mut stamps = Vec::new();
        for (what, choice, n, ms) in commands {
            let address = format!("10.0.0.{}:7", choice % 2);
            let list = ["s", "s/a", "t"][usize::from(choice) % 3];
            let name = &list[..1];
            let stamp = stamps.get(ms as usize % stamps.len().max(1)).copied().unwrap_or(0_u64);
            let line = match what {
                0 | 1 => format!("poll {address} {list} {n}"),
                2 => format!("push {n} {name}@{ms} 10.1.0.1:80"),
                3 => format!("ack {address} {stamp}"),
                4 => format!("answer {n} q{n} {}", ["done", "no-leader"][usize::from(choice) % 2]),
                _ => format!("wait {ms}"),
            };
            for line in run_step(&mut test, &line).lines() {
                let words: Vec<&str> = line.split(' ').collect();
                match words[0] {
                    "open" => assert!(open.insert(words[1].to_owned())),
                    "close" => assert!(open.remove(words[1])),
                    "send" => {
                        assert!(!open.is_empty());
                        stamps.push(words[2][1..].parse().unwrap());
                    }
                    _ => {}
                }
            }
        }
    }
}
