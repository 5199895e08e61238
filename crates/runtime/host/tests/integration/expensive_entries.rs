//! Log entries that are too large, or that copy much more than their size.

use crate::server::{Call, Server};
use serde_json::json;

fn describe(number: usize) -> Call {
    let path = "/nacos/v3/admin/cs/config/metadata?groupName=DEFAULT_GROUP&dataId=a";
    Call::http(format!("PUT {path}&desc={number}"), "")
}

#[test]
fn description_and_deletion_copy_no_content() {
    let mut server = Server::start();
    server.succeed([Call::http("PUT /v1/configs/a", "x".repeat(1 << 20))]);
    server.succeed([describe(1), describe(2), Call::http("DELETE /v1/configs/a", "")]);
    assert_eq!(server.written.rows >> 20, 1, "{:?}", server.written);
}

#[test]
#[ignore = "slow without optimisation"]
fn burst_of_expensive_entries_is_applied_in_parts() {
    let mut server = Server::start();
    // Each change copies the details of the config, here 128 KiB.
    let form = format!("group=DEFAULT_GROUP&dataId=a&content=x&schema={}", "𝄞".repeat(32_768));
    server.succeed([Call::http("POST /nacos/v1/cs/configs", form)]);
    let mut accepted: Vec<_> = (0..400).map(|number| server.send(describe(number))).collect();
    while server.written.rows < 16 << 20 {
        assert!(server.step());
    }
    let expensive = server.send(describe(0));
    accepted.push(server.send(Call::http("PUT /v1/configs/cheap", "x")));
    server.settle();
    assert!(server.written.rows_at_once < 36 << 20, "{:?}", server.written);
    for connection in accepted {
        server.response(connection).expect("a success");
    }
    assert!(server.response(expensive).is_err());
    assert_eq!(server.limits_hit(), [edge::limits::WRITES_PENDING]);
    let config = server.succeed([Call::http("GET /v1/configs/a", "")]).remove(0);
    assert!(config.contains(r#""399""#), "the last description stays");
}

/// An operator can raise the limits of messages and bodies above that of a log entry.
#[test]
fn field_larger_than_a_log_entry_is_rejected() {
    let mut server = Server::with_limits(host::Limits {
        // An entry can take a quarter of the log.
        log_bytes_max: 512 << 10,
        ..host::Limits::default()
    });
    let long = "x".repeat(129 << 10);
    let publish = json!({"group": "g", "dataId": "a", "content": "x", "casMd5": long});
    let permission = format!("role=team&action=r&resource={long}");
    for (call, limit) in [
        (Call::grpc("ConfigPublishRequest", &publish), config::limits::CONFIG_DETAILS),
        (Call::http("DELETE /nacos/v1/auth/permissions", permission), edge::limits::LOG_ENTRY),
    ] {
        let (cost, response) = server.measure(call);
        assert!(server.limits_hit().contains(&limit), "{response:?}");
        assert!(response.is_err());
        assert!(cost.log < 200, "only the audit record is written");
    }
    server.succeed([Call::http("PUT /v1/configs/a", "x")]);
}
