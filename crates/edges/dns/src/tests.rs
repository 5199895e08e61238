//! Runs the scripts in `tests/scripts`, and tests with random messages. Steps:
//!
//! * `service [NAMESPACE/]GROUP/NAME INSTANCE…`: an instance is
//!   `IP,PORT[,WEIGHT|unhealthy|disabled]`
//! * `many NAME COUNT`: a service with `COUNT` IPv6 instances
//! * `udp|edns|tcp TYPE NAME`: prints the response; with `count` in front, prints only its size
//! * `bytes HEX`: sends these raw bytes as a query
//! * `starting`: the registry is not ready

use crate::{Registry, Transport, Zone};
use base::{Duration, Rng};
use data_encoding::HEXLOWER_PERMISSIVE;
use naming::{Instance, ServiceKey, ServiceView};
use proptest::prelude::*;
use simple_dns::{
    CLASS, Name, Packet, PacketFlag, QTYPE, Question, ResourceRecord, TYPE,
    rdata::{OPT, RData},
};
use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, Ipv6Addr},
    sync::Arc,
};
use testkit::Subject;

#[derive(Default)]
struct Services {
    is_starting: bool,
    is_restored: bool,
    views: BTreeMap<ServiceKey, Arc<ServiceView>>,
}

impl Registry for Services {
    fn is_ready(&self) -> bool {
        !self.is_starting
    }

    fn awaits_providers(&self) -> bool {
        self.is_restored
    }

    fn first_service_from(&self, key: &ServiceKey) -> Option<Arc<ServiceView>> {
        self.views.range(key..).next().map(|(_, view)| view.clone())
    }
}

impl Services {
    fn add(&mut self, path: &str, instances: impl Iterator<Item = Instance>) {
        let mut parts = path.rsplit('/').chain(["public"]).map(Arc::from);
        let mut next = || parts.next().expect("GROUP/NAME");
        let key = ServiceKey { name: next(), group: next(), namespace: next() };
        let instances = instances.map(Arc::new).collect();
        let view = ServiceView {
            key: key.clone(),
            version: 1,
            instances,
            protect_threshold: 0.0,
            metadata: None,
        };
        self.views.insert(key, view.into());
    }

    fn respond(&self, message: &[u8], transport: Transport) -> Option<Vec<u8>> {
        Zone::default().respond(self, message, transport, &mut Rng::from_seed([1; 32]))
    }

    fn ask(&self, transport: &str, kind: &str, name: &str) -> Vec<u8> {
        let message = query(kind, name, transport == "edns");
        let transport = if transport == "tcp" { Transport::Tcp } else { Transport::Udp };
        self.respond(&message, transport).expect("a query gets a response")
    }
}

fn instance(text: &str) -> Instance {
    let parts: Vec<&str> = text.split(',').chain([""]).collect();
    Instance {
        ip: parts[0].into(),
        port: parts[1].parse().expect("a port"),
        cluster_name: "DEFAULT".into(),
        weight: parts[2].parse().unwrap_or(1.0),
        healthy: parts[2] != "unhealthy",
        enabled: parts[2] != "disabled",
        ephemeral: true,
        metadata: BTreeMap::new().into(),
        instance_id: None,
    }
}

fn query(kind: &str, name: &str, has_edns: bool) -> Vec<u8> {
    let types = [TYPE::A, TYPE::AAAA, TYPE::SRV, TYPE::SOA, TYPE::TXT];
    let kind = match types.into_iter().find(|known| format!("{known:?}") == kind) {
        Some(kind) => kind.into(),
        None if kind == "ANY" => QTYPE::ANY,
        None => QTYPE::AXFR,
    };
    let mut query = Packet::new_query(7);
    query.questions.push(Question::new(Name::new_unchecked(name), kind, CLASS::IN.into(), false));
    *query.opt_mut() = has_edns.then(|| OPT {
        opt_codes: Vec::new(),
        udp_packet_size: 4_096,
        version: 0,
        flags: 0,
    });
    query.build_bytes_vec().expect("a valid name")
}

fn from_hex(text: &str) -> Vec<u8> {
    HEXLOWER_PERMISSIVE.decode(text.replace(' ', "").as_bytes()).expect("hexadecimal")
}

fn format_record(record: &ResourceRecord<'_>) -> String {
    let data = match &record.rdata {
        RData::A(data) => format!("A {}", Ipv4Addr::from(data.address)),
        RData::AAAA(data) => format!("AAAA {}", Ipv6Addr::from(data.address)),
        RData::SRV(data) => format!("SRV {} {} {}", data.weight, data.port, data.target),
        RData::SOA(data) => format!("SOA {}", data.minimum),
        other => format!("{other:?}"),
    };
    format!("{} {}s {data}", record.name, record.ttl)
}

fn format_response(bytes: &[u8]) -> String {
    let response = Packet::parse(bytes).expect("a valid response");
    let sections = [
        ("answer", &response.answers),
        ("authority", &response.name_servers),
        ("additional", &response.additional_records),
    ];
    let lines = sections.into_iter().flat_map(|(section, records)| {
        records.iter().map(move |record| format!("{section} {}\n", format_record(record)))
    });
    format!("{:?}\n{}", response.rcode(), lines.collect::<String>())
}

impl Subject for Services {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["service", path, ref instances @ ..] => {
                self.add(path, instances.iter().copied().map(instance));
            }
            ["many", name, count] => {
                let numbers = 0..count.parse().expect("a number");
                let instances = numbers.map(|number: u16| instance(&format!("fd00::{number},80")));
                self.add(&format!("DEFAULT_GROUP/{name}"), instances);
            }
            ["restored"] => self.is_restored = true,
            ["starting"] => self.is_starting = true,
            ["count", transport, kind, name] => {
                let bytes = self.ask(transport, kind, name);
                let response = Packet::parse(&bytes).expect("a valid response");
                let (answers, additional) =
                    (response.answers.len(), response.additional_records.len());
                let cut = if response.has_flags(PacketFlag::TRUNCATION) { ", cut" } else { "" };
                return format!(
                    "{} bytes, {answers} answers, {additional} additional{cut}\n",
                    bytes.len()
                );
            }
            ["bytes", ref hex @ ..] => {
                let response = self.respond(&from_hex(&hex.concat()), Transport::Udp);
                return response.map_or("no response\n".into(), |bytes| format_response(&bytes));
            }
            [transport, kind, name] => return format_response(&self.ask(transport, kind, name)),
            _ => testkit::unknown(words),
        }
        String::new()
    }

    fn run_for(&mut self, _: Duration) -> String {
        unreachable!("responses do not depend on time")
    }
}

#[test]
fn protect_threshold_adds_unhealthy_instances() {
    for (threshold, first, expected) in [
        (None, "127.0.0.1,80,unhealthy", 0),
        (Some(0.0), "127.0.0.1,80,unhealthy", 2),
        (Some(0.0), "127.0.0.1,80", 1),
        (Some(0.4), "127.0.0.1,80", 1),
        (Some(0.5), "127.0.0.1,80", 2),
        (Some(0.5), "127.0.0.1,80,0", 1),
    ] {
        let mut services = Services::default();
        let instances = [first, "127.0.0.2,80,unhealthy", "127.0.0.3,80,disabled"];
        services.add("DEFAULT_GROUP/db", instances.into_iter().map(instance));
        if let Some(protect_threshold) = threshold {
            let view = Arc::make_mut(services.views.values_mut().next().expect("it was added"));
            view.protect_threshold = protect_threshold;
            view.metadata =
                Some(Arc::new(naming::ServiceMetadata { protect_threshold, ..Default::default() }));
        }
        let response = services.ask("udp", "A", "db.nacos");
        let answers = Packet::parse(&response).expect("a valid response").answers;
        assert_eq!(answers.len(), expected, "{threshold:?}, {first}");
    }
}

/// The cases of RFC 8906 §8. They compare bytes, because the library's parser could hide a mistake
/// of its encoder.
#[test]
fn unknown_parts_of_a_query_get_the_answers_of_rfc_8906() {
    const SOA: &str = "056e61636f7300 0006 0001";
    let plain =
        |flags: &str, question: &str| format!("0007 {flags} 0001 0000 0000 0000 {question}");
    let edns = |rest: &str| format!("0007 0000 0001 0000 0000 0001 {SOA} 00 0029 1000 {rest}");
    // The query, the flags and counts of the response, and the end of its OPT record.
    for (query, header, options) in [
        // Type 1000, the flag Z, opcode 15, and opcode 3 with an unknown format.
        (plain("0000", "056e61636f7300 03e8 0001"), "8400 0001 0000 0001 0000", ""),
        (plain("0040", SOA), "8400 0001 0001 0000 0000", ""),
        ("0007 7800 0000 0000 0000 0000".into(), "f804 0000 0000 0000 0000", ""),
        (plain("1800", "ff"), "9804 0000 0000 0000 0000", ""),
        // Version 1, option 100, an unknown flag, the DNSSEC flag, and all together.
        (edns("0001 0000 0000"), "8000 0001 0000 0000 0001", "0029 04d0 0100 0000 0000"),
        (edns("0000 0000 0004 0064 0000"), "8400 0001 0001 0000 0001", "0029 04d0 0000 0000 0000"),
        (edns("0000 0040 0000"), "8400 0001 0001 0000 0001", "0029 04d0 0000 0000 0000"),
        (edns("0000 8000 0000"), "8400 0001 0001 0000 0001", "0029 04d0 0000 8000 0000"),
        (edns("0001 8040 0004 0064 0000"), "8000 0001 0000 0000 0001", "0029 04d0 0100 8000 0000"),
    ] {
        let response = Services::default().respond(&from_hex(&query), Transport::Udp);
        let response = response.expect("a query gets a response");
        assert_eq!(response[2..12], from_hex(header), "{query}");
        assert!(response.ends_with(&from_hex(options)), "{query}: {response:02x?}");
    }
}

testkit::scripts! {
    Services::default() => {
        only_instances_that_take_traffic_are_listed
        letter_case_is_ignored_while_name_is_unique
        existing_names_never_get_name_error
        long_responses_are_cut_for_udp
        invalid_messages_get_errors_or_no_response
    }
}

proptest! {
    #[test]
    fn damaged_query_gets_short_valid_response_or_none(
        changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..6),
        tail in proptest::collection::vec(any::<u8>(), 0..40),
        has_edns in any::<bool>(),
    ) {
        let mut services = Services::default();
        services.run_step(&["many", "orders", "30"]);
        let mut message = [query("SRV", "orders.nacos", has_edns), tail].concat();
        for (at, byte) in changes {
            *at.get_mut(&mut message) = byte;
        }
        if let Some(bytes) = services.respond(&message, Transport::Udp) {
            prop_assert!(bytes.len() <= crate::QUERY_BYTES_MAX);
            prop_assert_eq!(&bytes[..2], &message[..2]);
            prop_assert!(Packet::parse(&bytes).is_ok_and(|it| it.has_flags(PacketFlag::RESPONSE)));
        }
    }
}
