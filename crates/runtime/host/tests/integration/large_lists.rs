//! Lists from all nodes with many thousand items.

use crate::server::{Call, Server};
use serde_json::{Value, json};

#[test]
#[ignore = "slow without optimisation"]
fn every_instance_of_a_large_service_has_its_provider() {
    let mut server = Server::start();
    server.succeed((1..=21).map(|host| {
        let ip = format!("127.0.0.{host}");
        let instances: Value = (1..=500).map(|port| json!({"ip": ip, "port": port})).collect();
        let kind = "batchRegisterInstance";
        let body = json!({"type": kind, "serviceName": "web", "instances": instances});
        Call::grpc("BatchInstanceRequest", &body)
    }));
    let list = server.succeed([Call::http("GET /v1/services/web/instances", "")]).remove(0);
    assert!(list.contains(r#""silent":[]"#));
    assert_eq!(list.matches(r#""sdk":"test""#).count(), 21 * 500);
}
