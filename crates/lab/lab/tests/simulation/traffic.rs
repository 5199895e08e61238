//! The recorded traffic of idle clusters, and what the page and the manual claim about it.

use super::comparison::{check_page, recorded};
use lab::{Rate, Traffic};
use std::path::Path;

fn check_manual(sizes: &[Traffic]) {
    let cell = |rate: Rate| format!("{:.1} KiB ({})", rate.bytes as f64 / 1024.0, rate.messages);
    let row = |it: &Traffic| {
        format!("| {} | {} |\n", it.nodes, [it.swim, it.bus, it.auto].map(cell).join(" | "))
    };
    let rows: String = sizes.iter().map(row).collect();
    for (page, head) in [
        ("docs/protocols/gossip.md", "| Nodes | SWIM | Redis Cluster bus | `auto` mode |"),
        ("docs/zh/protocols/gossip.md", "| 节点数 | SWIM | Redis Cluster 总线 | `auto` 模式 |"),
    ] {
        check_page(page, &format!("{head}\n|--:|--:|--:|--:|\n{rows}"));
    }
}

#[test]
#[ignore = "the large clusters take minutes"]
fn recorded_traffic_is_current() {
    let sizes = Traffic::SIZES.map(|nodes| {
        let traffic = Traffic::measure(nodes);
        println!("{traffic:?}");
        traffic
    });
    let lines = sizes.map(|it| serde_json::to_string(&it).expect("it has only numbers"));
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("traffic.json");
    testkit::golden(&path, &format!("[\n{}\n]\n", lines.join(",\n")));
    check_manual(&sizes);
}

#[test]
fn smallest_cluster_has_the_recorded_traffic() {
    let smallest = recorded().traffic[0];
    let advice = "record it again, as src/compare/traffic.rs describes";
    assert_eq!(Traffic::measure(smallest.nodes), smallest, "{advice}");
}

#[test]
fn manual_shows_the_recorded_traffic() {
    check_manual(&recorded().traffic);
}

#[test]
fn only_the_bus_grows_quadratically() {
    let [_, _, half, _, whole] = recorded().traffic[..] else { panic!("there are five sizes") };
    assert_eq!(whole.nodes, 2 * half.nodes);
    let growth = |rate: fn(Traffic) -> Rate| rate(whole).bytes as f64 / rate(half).bytes as f64;
    assert!((1.9..2.1).contains(&growth(|it| it.swim)));
    assert!((1.9..2.3).contains(&growth(|it| it.auto)));
    assert!((3.5..4.2).contains(&growth(|it| it.bus)));
}

#[test]
fn messages_have_the_sizes_in_the_manual() {
    let largest = recorded().traffic.pop().expect("a size");
    let average = |rate: Rate| rate.bytes / rate.messages;
    assert!((2500..2600).contains(&average(largest.bus)));
    assert!((55..65).contains(&average(largest.swim)));
    assert!((15..25).contains(&average(largest.auto)));
    assert_eq!([largest.incremental_exchange, largest.full_exchange], [186, 1224]);
}
