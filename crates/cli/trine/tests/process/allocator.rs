//! What the cache expects of the allocator.
#![cfg(target_os = "linux")]

use crate::{
    harness::{Home, Server, wait_until},
    kill::cache::start,
};

/// A size from the status of the process, in MiB.
fn memory(server: &Server, field: &str) -> u64 {
    let path = format!("/proc/{}/status", server.process.0.id());
    let status = std::fs::read_to_string(path).expect("the process runs");
    let kib = status.split_whitespace().skip_while(|word| *word != field).nth(1).expect(field);
    kib.parse::<u64>().expect("a number") / 1024
}

/// Zeros that were never written take no memory. A copy would write them.
#[test]
fn large_string_is_not_copied_when_it_grows_or_is_deleted() {
    let (server, mut client) = start(&Home::new(), "never");
    let before = memory(&server, "VmHWM:");
    assert_eq!(client.ask("setrange k 200000000 x").as_deref(), Some(":200000001"));
    assert_eq!(client.ask("append k x").as_deref(), Some(":200000002"));
    assert_eq!(client.ask("del k").as_deref(), Some(":1"));
    assert_eq!(client.ask("dbsize").as_deref(), Some(":0"));
    let after = memory(&server, "VmHWM:");
    assert!(after < before + 50, "{before} MiB, then {after}");
}

#[test]
fn idle_server_returns_freed_memory() {
    let (server, mut client) = start(&Home::new(), "never");
    let before = memory(&server, "RssAnon:");
    let value = "x".repeat(50_000);
    for key in 0..2000 {
        assert_eq!(client.ask(&format!("set {key} {value}")).as_deref(), Some("+OK"));
    }
    assert!(memory(&server, "RssAnon:") > before + 60);
    assert_eq!(client.ask("flushall").as_deref(), Some("+OK"));
    wait_until("the memory is returned", || memory(&server, "RssAnon:") < before + 30);
}
