//! Scripted scenarios. `at 1.5` sets the clock, in seconds. `open LINK NODE GENERATION ADDRESS`
//! reports a connected node.

use super::*;
use base::HybridTime;
use std::fmt::Write;

struct Talk {
    dialer: Dialer,
    now: Now,
    transcript: String,
}

fn address(text: &str) -> Address {
    Address::new(text).expect("plain text")
}

fn peer(node: &str, generation: &str, at: &str) -> Introduction {
    Introduction {
        node: NodeId(node.parse().expect("a number")),
        generation: HybridTime(generation.parse().expect("a number")),
        cluster: None,
        address: address(at),
        protocols: membership::PROTOCOLS,
        engine: base::Engine::Raft,
    }
}

fn shown(output: Output) -> String {
    match output {
        Output::Dial { link, address, ip: None } => format!("dial {address} as {}", link.0),
        Output::Dial { link, ip: Some(ip), .. } => format!("dial {ip} as {}", link.0),
        Output::HangUp(link) => format!("hang up {}", link.0),
        Output::Up { link, address, peer } => {
            format!("{} is up at {address} by {}", peer.node, link.0)
        }
        Output::Down { node, .. } => format!("{node} is down"),
        Output::Ended(node) => format!("{node} has ended"),
        Output::Refused { address, why } => format!("{address} is refused: {why:?}"),
    }
}

/// Runs a script of commands and returns the transcript.
fn run(script: &str) -> String {
    let mut talk = Talk {
        dialer: Dialer::new(Rng::from_seed([1; 32])),
        now: Now::START,
        transcript: String::new(),
    };
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        talk.line(line);
    }
    talk.transcript
}

impl Talk {
    fn line(&mut self, line: &str) {
        let words: Vec<&str> = line.split(' ').collect();
        let link = || LinkId(words[1].parse().expect("a number"));
        let input = match words[..] {
            ["want", ..] => Input::Want(words[1..].iter().map(|text| address(text)).collect()),
            ["open", _, node, generation, at] => {
                Input::Opened { link: link(), peer: peer(node, generation, at) }
            }
            ["refuse", _] => Input::Refused { link: link(), why: LinkRefusal::OtherCluster },
            ["seen", at, ip] => {
                Input::SeenAt { address: address(at), ip: ip.parse().expect("an IP") }
            }
            ["redial", _] => Input::Redial { link: link() },
            ["time-out", _] => Input::Closed { link: link(), why: "timeout".to_owned() },
            ["close", _] => Input::ClosedByPeer { link: link(), why: "closed".to_owned() },
            ["port-closed", _] => Input::PortClosed { link: link(), why: "refused".to_owned() },
            ["hangup", _] => Input::HangUp { link: link(), why: "full" },
            ["at", seconds] => {
                let seconds: f64 = seconds.parse().expect("a number");
                self.now = Now::START.after(Duration::from_secs_f64(seconds));
                Input::Wake
            }
            _ => panic!("unknown command {line}"),
        };
        writeln!(self.transcript, "> {line}").expect("memory");
        self.dialer.step(self.now, input);
        while let Some(output) = self.dialer.poll() {
            writeln!(self.transcript, "{}", shown(output)).expect("memory");
        }
        if let Some(at) = self.dialer.deadline() {
            writeln!(self.transcript, "until {at}").expect("memory");
        }
        self.check();
    }

    fn check(&self) {
        for (link, address) in &self.dialer.links {
            match &self.dialer.targets[address].state {
                State::Dialing(dialing) => assert_eq!(dialing, link),
                State::Up(up) => assert_eq!(up.link, *link),
                other => panic!("{link:?} leads to {address}: {other:?}"),
            }
        }
        for (node, link) in &self.dialer.peers {
            let up = self.dialer.ups().find(|up| up.link == *link).expect("a peer has a link");
            assert_eq!(up.peer.node, *node);
        }
        for target in self.dialer.targets.values() {
            if let State::Covered(node) = target.state {
                assert!(self.dialer.peers.contains_key(&node), "{node} serves nobody");
            }
        }
    }
}

#[test]
fn unreachable_address_is_dialed_with_growing_backoff() {
    let output = run("want a\nclose 1\nat 0.05\nclose 2\nat 0.2\nclose 3\nat 1\nopen 4 2 1 a");
    assert_eq!(
        output,
        "> want a\ndial a as 1\n\
         > close 1\nuntil +0.029s\n\
         > at 0.05\ndial a as 2\n\
         > close 2\nuntil +0.111s\n\
         > at 0.2\ndial a as 3\n\
         > close 3\nuntil +0.347s\n\
         > at 1\ndial a as 4\n\
         > open 4 2 1 a\nn2 is up at a by 4\n"
    );
}

#[test]
fn stable_link_resets_backoff() {
    let short = run("want a\nclose 1\nat 1\nclose 2\nat 2\nopen 3 2 1 a\nat 6.9\nclose 3");
    assert!(short.ends_with("> close 3\nn2 is down\nuntil +7.047s\n"), "{short}");
    let long = run("want a\nclose 1\nat 1\nclose 2\nat 2\nopen 3 2 1 a\nat 7\nclose 3");
    assert!(long.ends_with("> close 3\nn2 is down\nuntil +7.037s\n"), "{long}");
}

#[test]
fn second_address_takes_over_lost_link() {
    let output = run("want a b\nopen 1 2 1 b\nopen 2 2 1 b\nclose 1\nopen 3 2 1 b");
    assert_eq!(
        output,
        "> want a b\ndial a as 1\ndial b as 2\n\
         > open 1 2 1 b\nn2 is up at a by 1\n\
         > open 2 2 1 b\nhang up 2\n\
         > close 1\nn2 is down\ndial b as 3\nuntil +0.029s\n\
         > open 3 2 1 b\nn2 is up at b by 3\nuntil +0.029s\n"
    );
}

#[test]
fn link_of_seed_address_moves_to_advertised_address() {
    let output = run("want seed\nopen 1 2 1 b\nwant seed b\nwant b\nclose 1\nwant");
    assert_eq!(
        output,
        "> want seed\ndial seed as 1\n\
         > open 1 2 1 b\nn2 is up at seed by 1\n\
         > want seed b\n\
         > want b\n\
         > close 1\nn2 is down\nuntil +0.029s\n\
         > want\n"
    );
}

#[test]
fn link_of_unwanted_address_is_closed() {
    let output = run("want a b\nopen 1 2 1 a\nwant\nopen 2 3 1 b\nclose 1");
    assert_eq!(
        output,
        "> want a b\ndial a as 1\ndial b as 2\n\
         > open 1 2 1 a\nn2 is up at a by 1\n\
         > want\nhang up 1\nn2 is down\nhang up 2\n\
         > open 2 3 1 b\nhang up 2\n\
         > close 1\n"
    );
}

#[test]
fn newer_generation_replaces_link() {
    let output = run("want a b\nopen 1 2 5 x\nopen 2 2 6 x");
    assert!(
        output.ends_with(
            "> open 2 2 6 x\nhang up 1\nn2 is down\nn2 is up at b by 2\nuntil +0.029s\n"
        ),
        "{output}"
    );
    let output = run("want a b\nopen 1 2 5 x\nopen 2 2 4 x");
    assert!(output.ends_with("> open 2 2 4 x\nhang up 2\n"), "{output}");
}

#[test]
fn refused_address_is_dialed_again_late() {
    let output = run("want a\nredial 1\nrefuse 2\nat 15\nhangup 9");
    assert_eq!(
        output,
        "> want a\ndial a as 1\n\
         > redial 1\nhang up 1\ndial a as 2\n\
         > refuse 2\nhang up 2\na is refused: OtherCluster\nuntil +17.628s\n\
         > at 15\nuntil +17.628s\n\
         > hangup 9\nhang up 9\nuntil +17.628s\n"
    );
}

#[test]
fn backoff_doubles_up_to_limit_with_jitter() {
    let waits: Vec<u128> = (1..10).map(|failures| backoff(failures).as_millis()).collect();
    assert_eq!(waits, [50, 100, 200, 400, 800, 1600, 3200, 5000, 5000]);
    assert_eq!(backoff(u32::MAX), BACKOFF_MAX);
    let mut rng = Rng::from_seed([1; 32]);
    let drawn: Vec<Duration> = (0..100).map(|_| jittered(BACKOFF_MAX, &mut rng)).collect();
    assert!(drawn.iter().all(|wait| (BACKOFF_MAX / 2..=BACKOFF_MAX).contains(wait)));
    let distinct: std::collections::BTreeSet<_> = drawn.iter().collect();
    assert!(distinct.len() > 90, "{}", distinct.len());
}

mod laws {
    use super::*;
    use proptest::prelude::*;

    fn command() -> impl Strategy<Value = String> {
        prop_oneof![
            proptest::collection::btree_set("[abc]", 0..4)
                .prop_map(|set| set.into_iter().fold("want".to_owned(), |w, a| w + " " + &a)),
            (1..30u64, 2..4u64, 1..4u64, "[abcx]").prop_map(
                |(link, node, generation, at)| format!("open {link} {node} {generation} {at}")
            ),
            (1..30u64, prop_oneof!["close", "refuse", "hangup", "redial"])
                .prop_map(|(link, what)| format!("{what} {link}")),
            Just("wake".to_owned()),
        ]
    }

    proptest! {
        /// The invariants hold after each step, and `Output::Up` and `Output::Down` alternate for
        /// each node.
        #[test]
        fn link_reports_alternate_between_up_and_down(commands in proptest::collection::vec(command(), 1..60)) {
            let mut script = String::new();
            for (step, command) in commands.iter().enumerate() {
                match command.as_str() {
                    "wake" => writeln!(script, "at {step}").expect("memory"),
                    other => writeln!(script, "{other}").expect("memory"),
                }
            }
            let mut up: BTreeMap<String, bool> = BTreeMap::new();
            for line in run(&script).lines().filter(|line| !line.starts_with('>')) {
                if let Some((node, rest)) = line.split_once(" is ")
                    && node.starts_with('n')
                {
                    let now_up = rest.starts_with("up");
                    prop_assert_ne!(up.insert(node.to_owned(), now_up).unwrap_or(false), now_up);
                }
            }
        }
    }
}

#[test]
fn failing_name_alternates_with_the_last_seen_ip() {
    let transcript = run("want b:1
        close 1
        seen b:1 10.0.0.2
        at 10
        refuse 2
        at 20
        close 3
        at 30
        open 4 3 1 c:1
        at 40
        seen b:1 10.0.0.9
        at 50
        open 6 2 1 b:1");
    for line in ["10.0.0.2 as 2", "b:1 as 3", "hang up 4", "hang up 5", "10.0.0.9 as 6", "by 6"] {
        assert!(transcript.contains(line), "{line}: {transcript}");
    }
    assert!(!transcript.contains("is refused"), "a stranger's refusal means nothing: {transcript}");
}

#[test]
fn closed_port_is_reported_only_just_after_a_lost_link() {
    let lost = "open 1 2 1 b:1\nclose 1\nat 0.1";
    for (script, reports) in [
        ("open 1 2 1 b:1\ntime-out 1\nat 0.1\nport-closed 2".to_owned(), 0),
        ("port-closed 1".to_owned(), 0),
        (format!("{lost}\nclose 2"), 0),
        (format!("{lost}\nport-closed 2"), 1),
        (format!("{lost}\nport-closed 2\nat 0.3\nport-closed 3\nat 2\nport-closed 4"), 2),
        (format!("{lost}\nwant b:1 c:1\nopen 3 2 1 c:1\nport-closed 2"), 0),
    ] {
        let transcript = run(&format!("want b:1\n{script}"));
        assert_eq!(transcript.matches("has ended").count(), reports, "{transcript}");
    }
}
