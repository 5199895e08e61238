//! Request counters, divided into shards. Each thread uses one shard, so its lock is rarely
//! contended. A request costs one lock, one binary search among a few hundred paths, and two clock
//! readings.

use host::HistogramCounts;
use http::Method;
use std::{
    collections::BTreeMap,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

/// Number of shards. If there are more threads, some threads share a shard.
const SHARDS: usize = 16;
/// Label for unknown paths, methods and types.
const OTHER: &str = "other";
/// HTTP methods with their own label.
const METHODS: [&str; 7] = ["GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", OTHER];
/// Paths with their own label, besides those of the Nacos API. A longer path under `/v1` gets the
/// label of its prefix: `/v1/configs/a` counts as `/v1/configs`.
const OWN_PATHS: [&str; 12] = [
    "/livez",
    "/readyz",
    "/metrics",
    "/nacos/actuator/prometheus",
    "/v1/login",
    "/v1/me",
    "/v1/users",
    "/v1/roles",
    "/v1/status",
    "/v1/services",
    "/v1/configs",
    "/v1/namespaces",
];

/// Labels of an HTTP request, as indexes into the known paths and methods. So clients cannot create
/// an unbounded number of series.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Route {
    path: usize,
    method: usize,
}

/// Counters of all requests since the server started.
pub(crate) struct RequestCounters {
    /// Known HTTP paths, sorted.
    paths: Vec<String>,
    /// Known gRPC types, sorted.
    grpc_types: Vec<&'static str>,
    shards: [Mutex<Shard>; SHARDS],
}

#[derive(Default)]
struct Shard {
    http: BTreeMap<Route, Series>,
    /// By the index of the type.
    grpc: BTreeMap<usize, Series>,
}

/// Counters of one route or gRPC type.
#[derive(Default)]
pub(crate) struct Series {
    pub(crate) codes: BTreeMap<u16, u64>,
    pub(crate) durations: HistogramCounts,
}

impl Series {
    /// Number of requests.
    pub(crate) fn count(&self) -> u64 {
        self.codes.values().sum()
    }

    fn record(&mut self, code: u16, duration: Duration) {
        *self.codes.entry(code).or_default() += 1;
        self.durations.observe(duration);
    }

    fn add(&mut self, other: &Self) {
        for (code, count) in &other.codes {
            *self.codes.entry(*code).or_default() += count;
        }
        self.durations.add(&other.durations);
    }
}

/// Counters of one route.
#[derive(Debug)]
pub(crate) struct RouteCounts {
    pub(crate) plane: &'static str,
    pub(crate) method: &'static str,
    pub(crate) path: String,
    pub(crate) codes: BTreeMap<u16, u64>,
    pub(crate) durations: HistogramCounts,
}

impl RequestCounters {
    pub(crate) fn new() -> Self {
        let mut paths: Vec<String> = nacos::http_api().map(|(_, path, _)| path).collect();
        paths.extend(OWN_PATHS.map(str::to_owned));
        paths.sort_unstable();
        paths.dedup();
        let mut grpc_types: Vec<&str> = nacos::grpc_api().collect();
        grpc_types.sort_unstable();
        Self { paths, grpc_types, shards: Default::default() }
    }

    /// Label set of a request.
    pub(crate) fn route(&self, method: &Method, path: &str) -> Route {
        let path = path.strip_suffix('/').unwrap_or(path);
        let index = |path: &str| self.paths.binary_search_by(|known| known.as_str().cmp(path)).ok();
        let path = index(path).or_else(|| {
            let rest = path.strip_prefix("/v1/")?;
            index(&path[.."/v1/".len() + rest.find('/')?])
        });
        let method = METHODS.iter().position(|known| *known == method.as_str());
        Route {
            path: path.unwrap_or(self.paths.len()),
            method: method.unwrap_or(METHODS.len() - 1),
        }
    }

    pub(crate) fn record_http(&self, route: Route, code: u16, duration: Duration) {
        self.thread_shard().http.entry(route).or_default().record(code, duration);
    }

    pub(crate) fn record_grpc(&self, grpc_type: Option<usize>, code: u16, duration: Duration) {
        let grpc_type = grpc_type.unwrap_or(self.grpc_types.len());
        self.thread_shard().grpc.entry(grpc_type).or_default().record(code, duration);
    }

    /// Index of a gRPC type, if it is known.
    pub(crate) fn grpc_type(&self, name: &str) -> Option<usize> {
        self.grpc_types.binary_search(&name).ok()
    }

    /// Counters of all HTTP requests.
    pub(crate) fn http(&self) -> Vec<RouteCounts> {
        let sums = self.sum(|shard| &shard.http);
        let named = sums.into_iter().map(|(route, Series { codes, durations })| {
            let path = self.paths.get(route.path).map_or(OTHER, String::as_str).to_owned();
            let (plane, method) = (plane(&path), METHODS[route.method]);
            RouteCounts { plane, method, path, codes, durations }
        });
        named.collect()
    }

    /// Counters of all gRPC requests, by type.
    pub(crate) fn grpc(&self) -> Vec<(&'static str, Series)> {
        let name = |index: usize| self.grpc_types.get(index).copied().unwrap_or(OTHER);
        let sums = self.sum(|shard| &shard.grpc);
        sums.into_iter().map(|(index, series)| (name(index), series)).collect()
    }

    /// Number of all requests.
    pub(crate) fn total(&self) -> u64 {
        let count = |shard: &Mutex<Shard>| {
            let shard = lock(shard);
            shard.http.values().chain(shard.grpc.values()).map(Series::count).sum::<u64>()
        };
        self.shards.iter().map(count).sum()
    }

    /// Adds up one table of all shards.
    fn sum<K: Copy + Ord>(&self, table: fn(&Shard) -> &BTreeMap<K, Series>) -> BTreeMap<K, Series> {
        let mut sums: BTreeMap<K, Series> = BTreeMap::new();
        for shard in &self.shards {
            for (key, series) in table(&lock(shard)) {
                sums.entry(*key).or_default().add(series);
            }
        }
        sums
    }

    /// Shard of the current thread.
    fn thread_shard(&self) -> MutexGuard<'_, Shard> {
        static THREADS_COUNT: AtomicUsize = AtomicUsize::new(0);
        thread_local! {
            static INDEX: usize = THREADS_COUNT.fetch_add(1, Ordering::Relaxed) % SHARDS;
        }
        lock(&self.shards[INDEX.with(|index| *index)])
    }
}

fn lock(shard: &Mutex<Shard>) -> MutexGuard<'_, Shard> {
    shard.lock().unwrap_or_else(PoisonError::into_inner)
}

fn plane(path: &str) -> &'static str {
    if path.contains("/ns/") || path.starts_with("/v1/services") {
        "registry"
    } else if path.contains("/cs/") || path.starts_with("/v1/configs") {
        "config"
    } else if path.contains("/auth/") || path.contains("/namespace") || path == "/v1/login" {
        "access"
    } else if path == OTHER {
        OTHER
    } else {
        "node"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_for_unknown_paths_share_one_series() {
        let counters = RequestCounters::new();
        for (path, route, plane) in [
            ("/nacos/v1/ns/instance", "/nacos/v1/ns/instance", "registry"),
            ("/nacos/v1/ns/instance/", "/nacos/v1/ns/instance", "registry"),
            ("/nacos/v1/cs/configs/listener", "/nacos/v1/cs/configs/listener", "config"),
            ("/v1/services/a-name/instances/1.2.3.4:80", "/v1/services", "registry"),
            ("/v1/unknown/thing", OTHER, OTHER),
            ("/\"}1", OTHER, OTHER),
        ] {
            let counters = RequestCounters::new();
            counters.record_http(counters.route(&Method::GET, path), 200, Duration::from_millis(1));
            let counts = counters.http();
            assert_eq!((&*counts[0].path, counts[0].plane), (route, plane), "{path}");
        }
        for number in 0..10_000 {
            let method = Method::from_bytes(format!("M{number}").as_bytes()).expect("a method");
            let route = counters.route(&method, &format!("/nacos/{number}"));
            counters.record_http(route, 404, Duration::ZERO);
            let grpc_type = counters.grpc_type(&format!("Type{number}"));
            counters.record_grpc(grpc_type, 302, Duration::from_micros(1));
        }
        let counts = counters.http();
        assert_eq!((counts.len(), counts[0].codes[&404]), (1, 10_000));
        let [(OTHER, series)] = &counters.grpc()[..] else { panic!("not one series") };
        assert_eq!((series.codes[&302], series.durations.sum_us), (10_000, 10_000));
    }

    #[test]
    fn request_counters_sum_all_threads() {
        let counters = RequestCounters::new();
        let route = counters.route(&Method::GET, "/livez");
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    for _ in 0..1_000 {
                        counters.record_http(route, 200, Duration::from_micros(7));
                    }
                });
            }
        });
        let counts = counters.http();
        assert_eq!((counts[0].codes[&200], counts[0].durations.sum_us), (4_000, 28_000));
    }
}
