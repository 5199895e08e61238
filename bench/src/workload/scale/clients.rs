//! Clients that go on at another node when theirs stops, as SDKs do, and the probes that watch the
//! nodes.

use super::{POLL_INTERVAL, config, naming};
use crate::{
    cluster::{Cluster, NODES, get_page},
    grpc::Grpc,
    http::Http,
    load::Counters,
    problem::WrongReply,
    row::{Measure, Row},
};
use std::{
    cell::{Cell, RefCell},
    net::SocketAddr,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{
    sync::{Semaphore, mpsc},
    time::sleep,
};

pub(super) const CONNECTIONS: u64 = 10_000;
pub(super) const SERVICES: u64 = 10_000;
const SERVICES_EACH: u64 = 10;
/// One thread plays all clients. If more of them registered at once, it would miss its own
/// timeouts.
const REGISTERING_MAX: usize = 64;

pub(super) fn service(number: u64) -> String {
    format!("service-{}", number % SERVICES)
}

pub(super) fn config(number: u64) -> (String, String) {
    (format!("config-{number}"), config::content_of(number, 1_000))
}

/// Number of instances in all lists of a node. `None` unless the node is ready.
pub(super) async fn listed(api: SocketAddr) -> Option<u64> {
    get_page(api, "/readyz").await?;
    let page = get_page(api, "/nacos/v1/ns/operator/metrics?onlyStatus=false").await?;
    serde_json::from_str::<serde_json::Value>(&page).ok()?["instanceCount"].as_u64()
}

pub(super) struct Clients {
    /// Addresses for HTTP and gRPC.
    nodes: Vec<(SocketAddr, SocketAddr)>,
    batch: u16,
    registering: Semaphore,
    registered: Cell<u64>,
    next_config: Cell<u64>,
    pub(super) acknowledged: RefCell<Vec<u64>>,
    phase: RefCell<Phase>,
}

/// Observations since the last report.
#[derive(Default)]
struct Phase {
    lists: Counters,
    registrations: Counters,
    publishes: Counters,
    /// `None` if no node was seen.
    missing_max: Option<u64>,
}

impl Clients {
    pub(super) fn new(cluster: &Cluster, batch: u16) -> Self {
        let nodes = cluster.nodes.iter().map(|node| (node.api, node.grpc)).collect();
        let (registered, next_config, acknowledged, phase) = Default::default();
        let registering = Semaphore::new(REGISTERING_MAX);
        Self { nodes, batch, registering, registered, next_config, acknowledged, phase }
    }

    pub(super) fn instances(&self) -> u64 {
        CONNECTIONS * SERVICES_EACH * u64::from(self.batch)
    }

    pub(super) fn are_registered(&self) -> bool {
        self.registered.get() == CONNECTIONS
    }

    /// Keeps the instances of one application registered.
    pub(super) async fn provide(self: Rc<Self>, number: u64) {
        // Half of the clients of a node go on at each of the others.
        let nodes = self.nodes.iter().cycle().skip(number as usize % NODES);
        for (_, grpc) in nodes.step_by(1 + number as usize % 2) {
            let (sender, mut events) = mpsc::channel(1);
            let register = async {
                let _turn = self.registering.acquire().await;
                let mut client = Grpc::open(*grpc, Some(sender)).await?;
                for service in (number..number + SERVICES_EACH).map(service) {
                    let began = Instant::now();
                    naming::register_batch(
                        &mut client,
                        &service,
                        (&naming::ip(number), self.batch),
                    )
                    .await?;
                    self.phase.borrow().registrations.count(Ok(began.elapsed()));
                }
                Ok::<_, WrongReply>(client)
            };
            let Ok(_client) = register.await else {
                sleep(POLL_INTERVAL).await;
                continue;
            };
            self.registered.update(|count| count + 1);
            while events.recv().await.is_some_and(|event| event.kind() != "ConnectResetRequest") {}
            self.registered.update(|count| count - 1);
        }
    }

    /// Publishes new configs up to this number. The wait of each includes its attempts at other
    /// nodes.
    pub(super) async fn publish(self: Rc<Self>, count: u64, pause: Duration) {
        let mut client = None;
        while self.next_config.get() < count {
            let number = self.next_config.replace(self.next_config.get() + 1);
            let ((key, content), began) = (config(number), Instant::now());
            for (api, _) in self.nodes.iter().cycle().skip(number as usize % NODES) {
                if let Some(client) = &mut client
                    && config::publish_http(client, &key, &content).await.is_ok()
                {
                    break;
                }
                sleep(POLL_INTERVAL).await;
                client = Http::open(*api).await.ok();
            }
            self.acknowledged.borrow_mut().push(number);
            self.phase.borrow().publishes.count(Ok(began.elapsed()));
            if !pause.is_zero() {
                sleep(pause).await;
            }
        }
    }

    /// Counts the instances of a node, and reads its lists, for as long as it is ready.
    pub(super) async fn watch(self: Rc<Self>, node: usize) {
        let (api, _) = self.nodes[node];
        for service in (0..).map(service) {
            sleep(2 * POLL_INTERVAL).await;
            let Some(listed) = listed(api).await else { continue };
            let began = Instant::now();
            let list =
                get_page(api, &format!("/nacos/v1/ns/instance/list?serviceName={service}")).await;
            let mut phase = self.phase.borrow_mut();
            phase.missing_max = phase.missing_max.max(Some(self.instances().abs_diff(listed)));
            if list.is_some() {
                phase.lists.count(Ok(began.elapsed()));
            }
        }
    }

    /// Reports a phase, and begins the next.
    pub(super) fn take_rows(&self, phase: &str) -> Vec<Row> {
        let Phase { lists, registrations, publishes, missing_max } = self.phase.take();
        let missing = missing_max.unwrap_or(self.instances());
        let mut rows = vec![Row::of(
            &format!("{phase}: missing on a ready node"),
            missing as f64,
            "instances",
        )];
        if missing > 0 && self.batch == 1 {
            rows[0].check(Err(WrongReply(format!("{missing} instances were missing"))));
        }
        for (name, counters) in
            [("list", lists), ("registration", registrations), ("publish", publishes)]
        {
            let Row { p50, p99, .. } = counters.row(Duration::ZERO, Duration::ZERO);
            rows.push(
                Row { p50, p99, ..Row::default() }
                    .with_measure(&format!("{phase}: {name}"), Measure::P99),
            );
        }
        rows
    }
}
