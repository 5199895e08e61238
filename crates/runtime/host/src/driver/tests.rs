//! Tests of the driver with real threads, which the simulator does not have.
//!
//! The first tests force one schedule each. The others leave it to the operating system: they can
//! miss a race, but never fail without one. Time stands still, so no timer rescues a lost input.

mod bursts;

use crate::{
    Arrival, Host, Interceptor, Sending, TransportId, links::tests::net::Net, timers::Timer,
};
use base::{Duration, Now};
use edge::{CallId, Login, Views};
use node::{Input, Node};
use std::{
    sync::{
        Arc, Barrier, Weak,
        mpsc::{Receiver, Sender, channel},
    },
    task::Wake,
    thread,
};

const THREADS: u64 = 4;

/// An input that the [`Recorder`] takes in place of the node.
fn marker(id: u64) -> Input {
    Input::Checked { id, healthy: true }
}

/// Reports each marker, and calls `during_first` for marker 0, under the node's lock.
struct Recorder {
    host: Weak<Host>,
    stepped: Sender<u64>,
    during_first: fn(&Host, Now),
}

impl Interceptor for Recorder {
    fn step(&mut self, node: &mut Node, now: Now, input: Input) {
        let Input::Checked { id, .. } = input else { return node.step(now, input) };
        self.stepped.send(id).expect("the test listens");
        if id == 0 {
            (self.during_first)(&self.host.upgrade().expect("it is being stepped"), now);
        }
    }
}

/// A ready host, its time, and the markers that reach its node.
fn start(during_first: fn(&Host, Now)) -> (Arc<Host>, Now, Receiver<u64>) {
    let mut net = Net::new(1, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    let host = Arc::clone(net.host(0));
    let (stepped, markers) = channel();
    host.intercept(Box::new(Recorder { host: Arc::downgrade(&host), stepped, during_first }));
    (host, net.now, markers)
}

fn take<T>(receiver: &Receiver<T>) -> Vec<T> {
    receiver.try_iter().collect()
}

/// Lets another thread bring marker 1, while this one holds the node.
fn other_thread_brings_marker(host: &Host, now: Now) {
    thread::scope(|scope| {
        scope.spawn(|| host.driver.step(now, marker(1)));
    });
    assert!(!host.lanes.is_empty(), "it neither waits for the node nor steps it");
}

/// Calls `run` on all threads at once, each with its number, and waits for them.
fn race(run: impl Fn(u64) + Sync) {
    let barrier = &Barrier::new(THREADS as usize);
    let run = &run;
    thread::scope(|scope| {
        for thread in 0..THREADS {
            scope.spawn(move || {
                barrier.wait();
                run(thread);
            });
        }
    });
}

#[test]
fn input_left_during_a_batch_is_stepped_by_the_holder() {
    let (host, now, markers) = start(other_thread_brings_marker);
    host.driver.step(now, marker(0));
    assert_eq!(take(&markers), [0, 1]);
}

#[test]
fn input_left_during_a_read_is_stepped_by_the_reader() {
    let (host, now, markers) = start(|_, _| {});
    host.driver.read(now, |_| other_thread_brings_marker(&host, now));
    assert_eq!(take(&markers), [1]);
}

#[test]
fn input_left_during_the_timers_batch_makes_the_timer_due() {
    let (host, now, markers) = start(other_thread_brings_marker);
    host.lanes.push(marker(0));
    host.wake_node(now);
    assert_eq!(take(&markers), [0]);
    assert!(host.timers.is_due(Timer::Node, now.instant));
    host.wake_node(now);
    assert_eq!(take(&markers), [1]);
}

/// Only the last inputs of a round can stay behind, so there are many short rounds.
#[test]
fn racing_inputs_are_stepped_once_and_in_order() {
    const EACH: u64 = 20;
    let (host, now, markers) = start(|_, _| {});
    for _ in 0..testkit::cases(20, 200) {
        race(|thread| {
            for number in 0..EACH {
                host.driver.read(now, Node::deadline);
                host.driver.step(now, marker(thread * EACH + number));
            }
        });
        let mut stepped = take(&markers);
        // The sort is stable, so it keeps the order within each thread.
        stepped.sort_by_key(|id| id / EACH);
        assert_eq!(stepped, Vec::from_iter(0..THREADS * EACH));
    }
}

/// The waker of a connection that has registered an instance of `service`. Like that of `server`,
/// it takes the response on whichever thread has rendered it.
struct Registrant {
    host: Weak<Host>,
    transport: TransportId,
    service: String,
    /// The status of each response, and whether the service was in the views by then.
    responses: Sender<(u16, bool)>,
}

impl Wake for Registrant {
    fn wake(self: Arc<Self>) {
        let host = self.host.upgrade().expect("it has raised the signal");
        while let Some(sending) = host.connections.take_sending(self.transport) {
            let Sending::Http { response, .. } = sending else { panic!("{sending:?}") };
            let found = host.views.services(None, &|view| *view.key.name == *self.service, 0, 0);
            let response = (response.status().as_u16(), found.count == 1);
            self.responses.send(response).expect("the test listens");
        }
    }
}

#[test]
fn racing_clients_get_one_response_each_after_the_view() {
    const EACH: u64 = 25;
    let mut net = Net::new(1, crate::LOG_BYTES_MAX);
    net.run_until_ready();
    net.run(Duration::from_secs(1));
    let host = net.host(0);
    let now = net.now;
    let address = ([10, 0, 0, 1], 8848).into();
    let (responses, received) = channel();
    race(|thread| {
        for port in 1..=EACH {
            let transport = host.connections.open(now, address, address, Login::Open);
            let service = format!("s-{thread}-{port}");
            let query = format!("serviceName={service}&ip=10.0.{thread}.2&port={port}");
            let responses = responses.clone();
            let waker = Registrant { host: Arc::downgrade(host), transport, service, responses };
            host.connections.listen(transport, Arc::new(waker).into());
            let request = http::Request::post(format!("/nacos/v1/ns/instance?{query}"));
            let request = request.body("".into()).expect("a request");
            let arrival = Arrival::Http { call: CallId(1), forwarded: None, request };
            host.deliver(now, transport, arrival);
        }
    });
    assert_eq!(take(&received), [(200, true); (THREADS * EACH) as usize]);
}

/// Several batches wait, and the other threads keep trying to take the node.
#[test]
fn node_that_panicked_is_stepped_by_no_other_thread() {
    for _ in 0..10 {
        let (host, now, markers) = start(|_, _| panic!("planted"));
        for id in 0..1000 {
            host.lanes.push(marker(id));
        }
        race(|_| {
            while !host.lanes.is_empty() {
                host.driver.run(now);
            }
        });
        assert_eq!(take(&markers), [0]);
        assert_eq!(host.lifecycle.halted().expect("a halt").reason, "broken invariant: planted");
    }
}
