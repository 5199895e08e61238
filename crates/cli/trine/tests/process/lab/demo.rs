//! `trine dev --demo`.

use super::start_dev;
use crate::harness::{Home, PROGRAM, Server, wait_until};

/// Waits until the output of a command contains a text.
fn wait_shown(dev: &Server, line: &str, text: &str) {
    wait_until(&format!("`{line}` shows {text}"), || dev.run_with(line, "").1.contains(text));
}

#[test]
fn demo_fills_every_page_and_survives_faults() {
    let dev = start_dev("--demo --cache-cluster auto");
    for (line, text) in [
        ("instance list orders", "192.0.2.23:8080"),
        ("service subscribers stock", "127.0.0.1"),
        ("config get orders.yaml", "retries: 2"),
        ("config get orders.yaml -n staging", "retries: 1"),
        ("config listeners routes.json", "gateway"),
        ("lock list", "daily-report"),
        ("cache get stock:1001", "37"),
        ("cache shards", "10922-16383"),
        ("role list", "sally"),
    ] {
        wait_shown(&dev, line, text);
    }
    // Only living applications bring these back.
    dev.run("instance delete orders 192.0.2.21:8080");
    dev.run("lock release daily-report --force");
    dev.run("lab kill n1");
    dev.run("lab start n1");
    wait_shown(&dev, "instance list orders", "192.0.2.21:8080");
    wait_shown(&dev, "lock list", "daily-report");
    wait_shown(&dev, "cache get stock:1001", "37");
    wait_shown(&dev, "cache shards", "failover");
    dev.stop();
}

#[test]
fn demo_keeps_the_cache_mode_and_its_suggestions_work() {
    let dev = start_dev("--demo");
    assert!(dev.run("cache shards").contains("0-16383"));
    dev.wait_printed("instance list orders\n");
    let banner = dev.printed();
    let lines: Vec<_> =
        banner.lines().filter_map(|line| line.trim().strip_prefix(PROGRAM)).collect();
    let results = ["killed", "published", "down", "running", "192.0.2.23:8080"];
    assert_eq!(lines.len(), results.len(), "{banner}");
    for (line, text) in lines.into_iter().zip(results) {
        wait_until(&format!("`{line}` shows {text}"), || {
            let (_, output, messages) = dev.run_with(line.trim(), "");
            output.contains(text) || messages.starts_with(text)
        });
    }
}

#[test]
fn demo_refuses_data_directory_and_logins() {
    for options in ["--data data", "--auth on", "--listen-api="] {
        let (code, _, errors) = Home::new().run(&format!("dev --demo {options}"));
        assert!(code == 2 && errors.contains("--demo"), "{options}: {errors}");
    }
}
