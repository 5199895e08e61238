//! A shaped network between the nodes of a cluster. On loopback, wasted bytes and round trips cost
//! almost nothing.
//!
//! ```text
//!  namespace of node N                             namespace of this program
//!  10.2.N.2 ◄───────────── unlimited ────────────► 10.2.N.1  clients
//!  10.1.N.2 ────────────── 100 Mbit/s ───────────► 10.1.N.1  relay, which adds 2 ms
//! ```
//!
//! Each node advertises its relay as its peer address. A relay works on every kernel, whereas many
//! virtual machines lack `netem`.

mod relay;

use crate::{cluster::Member, problem::Problem};
use relay::Relay;
use std::{
    io::{self, Read, Write},
    net::{IpAddr, SocketAddr},
    os::unix::process::CommandExt,
    process::{Command, Stdio},
    time::Duration,
};
use testkit::process::Process;

/// Limits what one node sends to all others.
const SHAPER: &str = "tbf rate 100mbit burst 64kb latency 50ms";
/// Delay in each direction.
const DELAY: Duration = Duration::from_millis(2);
/// Contains both ends of every connection between a node and a relay.
pub(crate) const PEER_SUBNET: &str = "10.1.0.0/16";
/// The name of each link of a node, and the second byte of its addresses.
const LINKS: [(&str, u8); 2] = [("peer", PEER), ("client", CLIENT)];
const PEER: u8 = 1;
const CLIENT: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Network {
    Loopback,
    Shaped,
}

/// Starts this program anew in namespaces of its own. There it needs no root, and cannot change
/// the machine's network. Returns only if that fails.
pub(crate) fn isolate() -> Problem {
    let error = Command::new("unshare")
        .args(["--user", "--map-root-user", "--net"])
        .args(std::env::args_os().take(1))
        .arg("--isolated")
        .args(std::env::args_os().skip(1))
        .exec();
    failed("unshare", &error)
}

/// A new namespace starts with its loopback device down.
pub(crate) fn enable_loopback() -> Result<(), Problem> {
    run("ip link set dev lo up")
}

/// The network namespace of one node, with its links and its relay.
pub(crate) struct Namespace {
    number: u8,
    /// Keeps the namespace alive. It ends with its input, so it cannot outlive this program.
    holder: Process,
    relay: Relay,
}

impl Namespace {
    pub(crate) fn create(number: u8) -> Result<Self, Problem> {
        let holder = start_holder().map_err(|error| failed("unshare --net cat", &error))?;
        let pid = holder.0.id();
        let enter = enter(&holder);
        for (name, link) in LINKS {
            let device = format!("{name}{number}");
            run(&format!("ip link add name {device} type veth peer name {device} netns {pid}"))?;
            for (place, ip) in [("", outer_ip(link, number)), (&*enter, inner_ip(link, number))] {
                run(&format!("{place} ip address add {ip}/24 dev {device}"))?;
                run(&format!("{place} ip link set dev {device} up"))?;
            }
        }
        let gateway = outer_ip(PEER, number);
        run(&format!("{enter} ip link set dev lo up"))?;
        run(&format!("{enter} ip route add {PEER_SUBNET} via {gateway}"))?;
        run(&format!("{enter} tc qdisc add dev peer{number} root {SHAPER}"))?;
        let relay = Relay::start(gateway, peer_address(number), DELAY)
            .map_err(|source| Problem::System { what: "the relay", source })?;
        Ok(Self { number, holder, relay })
    }

    pub(crate) fn member(&self) -> Member {
        Member {
            api: SocketAddr::new(inner_ip(CLIENT, self.number), 8848),
            peer: peer_address(self.number),
            advertised: self.relay.address(),
        }
    }

    /// A listener for Trine's metrics. On its API port, they need a login except from loopback.
    pub(crate) fn metrics_address(&self) -> SocketAddr {
        SocketAddr::new(inner_ip(CLIENT, self.number), 9090)
    }

    /// The words that run a command in this namespace.
    pub(crate) fn command_prefix(&self) -> String {
        enter(&self.holder)
    }
}

impl Drop for Namespace {
    /// The kernel would remove the links only later, but the next cluster needs their names.
    fn drop(&mut self) {
        for (name, _) in LINKS {
            if let Err(problem) = run(&format!("ip link delete dev {name}{}", self.number)) {
                eprintln!("{problem}");
            }
        }
    }
}

fn outer_ip(link: u8, number: u8) -> IpAddr {
    [10, link, number, 1].into()
}

fn inner_ip(link: u8, number: u8) -> IpAddr {
    [10, link, number, 2].into()
}

fn peer_address(number: u8) -> SocketAddr {
    SocketAddr::new(inner_ip(PEER, number), 7848)
}

fn start_holder() -> io::Result<Process> {
    let mut command = Command::new("unshare");
    command.args(["--net", "cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut holder = Process(command.spawn()?);
    // Once `cat` echoes, the namespace exists.
    holder.0.stdin.as_mut().expect("piped").write_all(b"\n")?;
    holder.0.stdout.as_mut().expect("piped").read_exact(&mut [0])?;
    Ok(holder)
}

fn enter(holder: &Process) -> String {
    format!("nsenter --net --target {}", holder.0.id())
}

fn run(line: &str) -> Result<(), Problem> {
    let words: Vec<&str> = line.split_whitespace().collect();
    match Command::new(words[0]).args(&words[1..]).output() {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(failed(line, &String::from_utf8_lossy(&output.stderr).trim())),
        Err(error) => Err(failed(line, &error)),
    }
}

fn failed(command: &str, reason: &impl ToString) -> Problem {
    Problem::Network { command: command.trim().to_owned(), reason: reason.to_string() }
}
