//! `/nacos/actuator/prometheus`: the metric names that Nacos dashboards expect, as far as Trine has
//! equivalent values.

use super::page::Page;
use super::requests::RequestCounters;
use host::{Gauges, Host};
use nacos::PushKind;

pub(crate) const PATH: &str = "/nacos/actuator/prometheus";

pub(crate) fn page(gauges: &Gauges, host: &Host, counters: &RequestCounters) -> String {
    let mut page = Page::default();
    let monitor = page.gauge("nacos_monitor", "Values under the names of Nacos");
    let mut put = |module: &str, name: &str, value: u64| {
        monitor.add(&[("module", module), ("name", name)], value);
    };
    let pushes = host.counters.pushes(PushKind::Registry);
    let acknowledged: u64 = pushes.acknowledged.buckets.iter().sum();
    put("naming", "serviceCount", gauges.counts.services as u64);
    put("naming", "ipCount", gauges.counts.instances as u64);
    put("naming", "subscriberCount", gauges.counts.subscriptions as u64);
    put("naming", "totalPush", acknowledged + pushes.lost);
    put("naming", "failedPush", pushes.lost);
    put("naming", "pushPendingTaskCount", gauges.pushes_in_flight as u64);
    let average_ms = pushes.acknowledged.sum_us.checked_div(1_000 * acknowledged.max(1));
    put("naming", "avgPushCost", average_ms.unwrap_or(0));
    put("naming", "leaderStatus", gauges.leads.into());
    let routes = counters.http();
    let count = |path: &str, method: &str| {
        let wanted =
            routes.iter().filter(|route| route.path.ends_with(path) && route.method == method);
        wanted.flat_map(|route| route.codes.values()).sum::<u64>()
    };
    let grpc_types = counters.grpc();
    let called = |grpc_type: &str| {
        grpc_types
            .iter()
            .filter(|(name, _)| *name == grpc_type)
            .map(|(_, series)| series.count())
            .sum::<u64>()
    };
    let read = count("/cs/configs", "GET") + count("/cs/config", "GET");
    put("config", "getConfig", read + called("ConfigQueryRequest"));
    let published = count("/cs/configs", "POST") + count("/cs/config", "POST");
    put("config", "publish", published + called("ConfigPublishRequest"));
    put("config", "configCount", gauges.configs as u64);
    put("config", "longPolling", gauges.counters.config_listeners as u64);
    let clients: usize = host.counters.agents().values().sum();
    put("core", "longConnection", clients as u64);
    page.finish()
}
