//! Several machines with one host each, linked by pipes that transport the frames of the hosts.
//!
//! Unlike in `testkit::Network`, no frame is ever in transit. A frame stays in the sender's queue
//! until the receiver reads it, so a stalled link or a paused receiver fills that queue. The tests
//! of backpressure depend on this.

use crate::{
    AcceptError, Arrival, ClusterSettings, DiskLane, DiskWorkers, Host, InboundId, KeyName, LinkId,
    Reading, Sending, Settings, StartedHost,
};
use base::{Duration, Lane, NodeId, Now, Rng};
use bytes::Bytes;
use edge::{CallId, Login};
use membership::{Address, ClusterId, Formation, Founder, Identity, JoinToken, Secret};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use storage::{Disk, Location, SimDisk, Survivors};

const LANES: [Lane; 2] = [Lane::Urgent, Lane::Bulk];
/// Step of virtual time.
const STEP: Duration = Duration::from_millis(10);

pub(crate) struct Machine {
    pub(crate) disk: SimDisk,
    pub(crate) running: Option<(Arc<Host>, DiskWorkers)>,
    settings: Settings,
    starts: u8,
}

/// A link that is up, with its ends.
struct Pipe {
    from: usize,
    to: usize,
    inbounds: [InboundId; 2],
}

pub(crate) struct Net {
    pub(crate) now: Now,
    pub(crate) machines: Vec<Machine>,
    pipes: BTreeMap<(usize, LinkId), Pipe>,
    /// Pairs of sender and receiver that cannot communicate.
    pub(crate) cut: BTreeSet<(usize, usize)>,
    /// Links that transport nothing but stay open.
    pub(crate) stalled: BTreeSet<(usize, usize)>,
    /// Maximum number of frames per lane and step.
    pub(crate) step_frames_max: usize,
    /// All frames that were transported. `None` turns the recording off.
    pub(crate) kept: Option<Vec<Bytes>>,
    calls: u64,
}

fn address(machine: usize) -> Address {
    Address::new(&format!("m{machine}:7848")).expect("plain text")
}

fn node(machine: usize) -> NodeId {
    NodeId(machine as u64 + 1)
}

fn settings(machine: usize, count: usize, log_bytes_max: usize) -> Settings {
    let others = (0..count).filter(|other| *other != machine);
    Settings {
        bcrypt_cost: 4,
        disk_kept: true,
        counted_limits: &[],
        webhooks: [].into(),
        election_timeout: crate::ELECTION_TIMEOUT,
        auth: false,
        admin_password: Some("simulated".to_owned()),
        listen: Vec::new(),
        version: "test",
        engine: None,
        cluster: ClusterSettings {
            advertise: address(machine),
            seeds: others.map(address).collect(),
            secret: Some(Secret::new(&[7; 32]).expect("long enough")),
            ..ClusterSettings::alone()
        },
        naming: naming::Settings::default(),
        limits: crate::Limits {
            log_bytes_max,
            link_bytes_max: 1 << 20,
            ..crate::Limits::default()
        },
    }
}

impl Net {
    /// Creates and starts `count` machines that are already members of one cluster.
    pub(crate) fn new(count: usize, log_bytes_max: usize) -> Self {
        let founders: Vec<Founder> = (0..count)
            .map(|machine| Founder { node: node(machine), address: Some(address(machine)) })
            .collect();
        let cluster = ClusterId::of_founders(&founders);
        let disks = (0..count).map(|machine| {
            let disk = SimDisk::new(Rng::from_seed([machine as u8; 32]));
            let formation = Formation::Formed { cluster, founders: founders.clone() };
            let identity = Identity { formation, ..Identity::fresh(node(machine)) };
            let (mut opened, _) = Disk::open(Location::Simulated(disk.clone())).expect("empty");
            opened.log.set_identity(&identity.encode()).expect("room");
            disk
        });
        let mut net = Self::of_disks(disks.collect(), log_bytes_max);
        for machine in 0..count {
            net.start(machine);
        }
        net
    }

    /// Creates and starts `count` machines with empty disks. They bootstrap a cluster together.
    pub(crate) fn fresh(count: usize) -> Self {
        let disks = (0..count).map(|machine| SimDisk::new(Rng::from_seed([machine as u8; 32])));
        let mut net = Self::of_disks(disks.collect(), crate::LOG_BYTES_MAX);
        for machine in &mut net.machines {
            machine.settings.cluster.expect = Some(count as u32);
        }
        (0..count).for_each(|machine| net.start(machine));
        net
    }

    /// Adds a machine with an empty disk. It has this join token instead of the cluster secret, and
    /// uses the first machine as its seed.
    pub(crate) fn add(&mut self, token: JoinToken) -> usize {
        let machine = self.machines.len();
        let disk = SimDisk::new(Rng::from_seed([machine as u8; 32]));
        let mut settings = settings(machine, machine + 1, crate::LOG_BYTES_MAX);
        settings.cluster.seeds = vec![address(0)];
        settings.cluster.secret = None;
        settings.cluster.token = Some(token);
        self.machines.push(Machine { disk, running: None, settings, starts: 0 });
        self.start(machine);
        machine
    }

    /// Creates stopped machines with these disks.
    pub(crate) fn of_disks(disks: Vec<SimDisk>, log_bytes_max: usize) -> Self {
        let count = disks.len();
        let machines = disks.into_iter().enumerate().map(|(machine, disk)| {
            let settings = settings(machine, count, log_bytes_max);
            Machine { disk, running: None, settings, starts: 0 }
        });
        Self {
            now: Now::START.after(Duration::from_secs(1000)),
            machines: machines.collect(),
            pipes: BTreeMap::new(),
            cut: BTreeSet::new(),
            stalled: BTreeSet::new(),
            step_frames_max: usize::MAX,
            kept: None,
            calls: 0,
        }
    }

    pub(crate) fn start(&mut self, machine: usize) {
        let it = &mut self.machines[machine];
        it.starts += 1;
        let rng = Rng::from_seed([it.starts * 16 + machine as u8; 32]);
        let place = Location::Simulated(it.disk.clone());
        let begun = Host::begin(it.settings.clone(), self.now, rng, place);
        let StartedHost { host, workers } = begun.expect("the disk is whole");
        it.running = Some((host, workers));
    }

    pub(crate) fn forget_token(&mut self, machine: usize) {
        self.machines[machine].settings.cluster.token = None;
    }

    pub(crate) fn crash(&mut self, machine: usize) {
        self.machines[machine].running = None;
        self.machines[machine].disk.crash(Survivors::None);
        self.break_links(|pipe| pipe.from == machine || pipe.to == machine);
    }

    pub(crate) fn host(&self, machine: usize) -> &Arc<Host> {
        let running = self.machines[machine].running.as_ref();
        &running.expect("it runs").0
    }

    /// Disconnects a machine from all others.
    pub(crate) fn isolate(&mut self, machine: usize) {
        for other in 0..self.machines.len() {
            self.cut.extend([(machine, other), (other, machine)]);
        }
        self.break_links(|pipe| pipe.from == machine || pipe.to == machine);
    }

    pub(crate) fn heal(&mut self) {
        self.cut.clear();
        self.stalled.clear();
    }

    fn break_links(&mut self, broken: impl Fn(&Pipe) -> bool) {
        let gone: Vec<(usize, LinkId)> =
            self.pipes.iter().filter(|(_, pipe)| broken(pipe)).map(|(key, _)| *key).collect();
        for (from, link) in gone {
            self.close(from, link, true);
        }
    }

    /// Closes a link and notifies both hosts, if they are running. The dialing host is notified
    /// only if `tell` is set. `tell` is `false` if that host has closed the link itself.
    fn close(&mut self, from: usize, link: LinkId, tell: bool) {
        let Some(pipe) = self.pipes.remove(&(from, link)) else { return };
        if let Some((host, _)) = &self.machines[pipe.to].running {
            pipe.inbounds.into_iter().for_each(|inbound| host.inbound_closed(self.now, inbound));
        }
        if let Some((host, _)) = self.machines[from].running.as_ref().filter(|_| tell) {
            host.link_closed(self.now, link, "broken".to_owned());
        }
    }

    /// Advances time by this duration.
    pub(crate) fn run(&mut self, duration: Duration) {
        let until = self.now.instant.after(duration);
        while self.now.instant < until {
            self.now = self.now.after(STEP);
            for machine in 0..self.machines.len() {
                if let Some((host, _)) = &self.machines[machine].running
                    && host.timers.deadline().is_some_and(|at| at <= self.now.instant)
                {
                    host.wake(self.now);
                }
            }
            self.step();
        }
    }

    /// Advances time until the condition holds.
    pub(crate) fn run_until(&mut self, what: &str, mut holds: impl FnMut(&mut Self) -> bool) {
        for _ in 0..6_000 {
            if holds(self) {
                return;
            }
            self.run(STEP);
        }
        let states: Vec<_> = (0..self.machines.len())
            .filter(|machine| self.machines[*machine].running.is_some())
            .map(|machine| {
                (self.host(machine).lifecycle.halted(), self.host(machine).links.states())
            })
            .collect();
        panic!("not within a minute: {what}; {states:#?}");
    }

    pub(crate) fn run_until_ready(&mut self) {
        self.run_until("all serve", |net| {
            (0..net.machines.len()).all(|machine| net.host(machine).lifecycle.is_ready())
        });
    }

    /// Transports all frames that can be transported now.
    fn step(&mut self) {
        let mut carried = BTreeMap::new();
        for _ in 0..3 {
            for machine in 0..self.machines.len() {
                self.serve(machine);
            }
            let links: Vec<(usize, LinkId)> = self.pipes.keys().copied().collect();
            for (from, link) in links {
                self.carry(from, link, &mut carried);
            }
        }
    }

    /// Runs the disk jobs, workers and dials of a machine.
    fn serve(&mut self, machine: usize) {
        let now = self.now;
        let Some((host, workers)) = &mut self.machines[machine].running else { return };
        let host = host.clone();
        let take = |lane| Some((lane, host.disk.take(lane))).filter(|(_, jobs)| !jobs.is_empty());
        while let Some((lane, jobs)) = DiskLane::ALL.into_iter().find_map(take) {
            host.disk_done(now, lane, workers.run(lane, jobs));
        }
        while let Some(work) = host.work.take() {
            host.work_done(now, work.run());
        }
        for dial in host.links.take_dials() {
            let to = (0..self.machines.len()).find(|to| address(*to) == dial.address);
            self.connect(machine, to, dial.link, dial.key);
        }
        for link in host.links.take_hangups() {
            self.close(machine, link, false);
        }
    }

    fn connect(&mut self, from: usize, to: Option<usize>, link: LinkId, key: KeyName) {
        let now = self.now;
        let dialer = self.host(from).clone();
        let reached = to.filter(|to| {
            self.machines[*to].running.is_some()
                && !self.cut.contains(&(from, *to))
                && !self.cut.contains(&(*to, from))
        });
        let Some(to) = reached else {
            return dialer.link_closed(now, link, "nobody answers".to_owned());
        };
        let acceptor = self.host(to).clone();
        let (mine, theirs) = (dialer.links.peer_key(now, key), acceptor.links.peer_key(now, key));
        let (Some(me), Some(other)) = (dialer.views.introduction(), acceptor.views.introduction())
        else {
            return dialer.link_closed(now, link, "not there yet".to_owned());
        };
        assert!(mine.is_some() && mine == theirs, "both know the key");
        match LANES.map(|lane| acceptor.accept(now, &me, lane, key)) {
            [Ok(urgent), Ok(bulk)] => {
                self.pipes.insert((from, link), Pipe { from, to, inbounds: [urgent, bulk] });
                let by_token = matches!(key, KeyName::Token(_));
                let welcome = by_token.then(|| acceptor.links.peer_key(now, KeyName::Cluster));
                dialer.link_opened(now, link, other, welcome.flatten());
            }
            [Err(AcceptError::Refused(why)), _] => dialer.link_refused(now, link, why),
            other => dialer.link_closed(now, link, format!("{other:?}")),
        }
    }

    fn carry(
        &mut self,
        from: usize,
        link: LinkId,
        carried: &mut BTreeMap<(usize, LinkId, usize), usize>,
    ) {
        let now = self.now;
        for (at, lane) in LANES.into_iter().enumerate() {
            let frames = carried.entry((from, link, at)).or_default();
            loop {
                let Some(pipe) = self.pipes.get(&(from, link)) else { return };
                if self.stalled.contains(&(from, pipe.to)) || *frames >= self.step_frames_max {
                    break;
                }
                let (to, inbound) = (self.host(pipe.to).clone(), pipe.inbounds[at]);
                match to.links.reading(inbound) {
                    Reading::Go => {}
                    Reading::Pause => break,
                    Reading::Closed => return self.close(from, link, true),
                }
                let Some(frame) = self.host(from).links.take_frame(link, lane) else { break };
                *frames += 1;
                self.kept.iter_mut().for_each(|kept| kept.push(frame.clone()));
                if to.peer_frame(now, inbound, frame).is_err() {
                    return self.close(from, link, true);
                }
            }
        }
    }

    /// Sends a frame on the bulk lane of the link between these machines. Returns the error if the
    /// frame is rejected.
    pub(crate) fn inject(&mut self, from: usize, to: usize, frame: Bytes) -> Option<String> {
        let (host, inbound) = self.inbound(from, to);
        let bad = host.peer_frame(self.now, inbound, frame).err()?;
        assert_eq!(host.links.reading(inbound), Reading::Closed);
        let mut links = self.pipes.iter();
        let ended = links.find(|(_, pipe)| pipe.inbounds[1] == inbound && pipe.to == to);
        let (&(from, link), _) = ended.expect("just used");
        self.close(from, link, true);
        Some(bad.to_string())
    }

    /// The receiving host of the link between these machines, and the id of its bulk lane.
    pub(crate) fn inbound(&self, from: usize, to: usize) -> (Arc<Host>, InboundId) {
        let pipe = self.pipes.values().find(|pipe| (pipe.from, pipe.to) == (from, to));
        (self.host(to).clone(), pipe.expect("they are linked").inbounds[1])
    }

    pub(crate) fn are_linked(&self, from: usize, to: usize) -> bool {
        self.pipes.values().any(|pipe| (pipe.from, pipe.to) == (from, to))
    }

    pub(crate) fn leader(&self) -> Option<usize> {
        (0..self.machines.len())
            .filter(|machine| self.machines[*machine].running.is_some())
            .find(|machine| self.host(*machine).gauges(self.now).leads)
    }

    /// A running machine that is not the leader.
    pub(crate) fn follower(&self) -> usize {
        let leader = self.leader().expect("somebody leads");
        let follower = (0..self.machines.len())
            .find(|machine| *machine != leader && self.machines[*machine].running.is_some());
        follower.expect("there are several")
    }

    /// Sends an HTTP request to a host and waits for the reply.
    pub(crate) fn ask(&mut self, machine: usize, method: &str, uri: &str) -> (u16, String) {
        self.ask_with(machine, method, uri, String::new())
    }

    pub(crate) fn ask_with(
        &mut self,
        machine: usize,
        method: &str,
        uri: &str,
        form: String,
    ) -> (u16, String) {
        self.calls += 1;
        let call = CallId(self.calls);
        let host = self.host(machine).clone();
        let local = ([10, 0, 0, 1], 8848).into();
        let remote = ([10, 0, 1, 1], 40_000).into();
        let connection = host.connections.open(self.now, remote, local, Login::Open);
        let request = http::Request::builder()
            .method(method)
            .uri(uri)
            .header("content-type", "application/x-www-form-urlencoded")
            .body(form.into())
            .expect("a request");
        host.deliver(self.now, connection, Arrival::Http { call, forwarded: None, request });
        let mut answer = None;
        self.run_until(&format!("{method} {uri} is answered"), |_| {
            while let Some(sending) = host.connections.take_sending(connection) {
                if let Sending::Http { response, .. } = sending {
                    let text = String::from_utf8_lossy(response.body()).into_owned();
                    answer = Some((response.status().as_u16(), text));
                }
            }
            answer.is_some()
        });
        host.close(self.now, connection, "done");
        answer.expect("just seen")
    }

    pub(crate) fn publish(&mut self, machine: usize, data_id: &str, content: &str) {
        let uri = format!("/nacos/v1/cs/configs?dataId={data_id}&group=g");
        let answer = self.ask_with(machine, "POST", &uri, format!("content={content}"));
        assert_eq!(answer, (200, "true".to_owned()), "{data_id}");
    }

    /// Publishes a config without waiting for the reply.
    pub(crate) fn try_publish(&mut self, machine: usize, data_id: &str, content: &str) {
        self.calls += 1;
        let call = CallId(self.calls);
        let host = self.host(machine).clone();
        let local = ([10, 0, 0, 1], 8848).into();
        let connection =
            host.connections.open(self.now, ([10, 0, 1, 1], 40_000).into(), local, Login::Open);
        let request = http::Request::builder()
            .method("POST")
            .uri(format!("/nacos/v1/cs/configs?dataId={data_id}&group=g"))
            .header("content-type", "application/x-www-form-urlencoded")
            .body(format!("content={content}").into())
            .expect("a request");
        host.deliver(self.now, connection, Arrival::Http { call, forwarded: None, request });
    }

    /// Total number of snapshots that the running hosts have sent, each since its last start.
    pub(crate) fn snapshots_sent(&self) -> u64 {
        let running = self.machines.iter().filter_map(|machine| machine.running.as_ref());
        running.map(|(host, _)| host.counters.links.counts().snapshots_sent).sum()
    }

    pub(crate) fn config(&mut self, machine: usize, data_id: &str) -> Option<String> {
        let uri = format!("/nacos/v1/cs/configs?dataId={data_id}&group=g");
        let (status, body) = self.ask(machine, "GET", &uri);
        (status == 200).then_some(body)
    }
}
