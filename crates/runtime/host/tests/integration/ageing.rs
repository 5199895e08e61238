//! What piles up in a cluster that runs for years.

use crate::server::{Call, Server};

fn publish(namespace: &str, data_id: &str) -> Call {
    let form = format!("tenant={namespace}&group=g&dataId={data_id}&content=x");
    Call::http("POST /nacos/v1/cs/configs", form)
}

#[test]
fn remains_of_deleted_namespaces_push_no_other_out_of_the_metrics() {
    let mut server = Server::start();
    server.succeed([Call::http("PUT /v1/namespaces/prod", ""), publish("prod", "a")]);
    server.succeed(["a", "b"].map(|data_id| publish("undeclared", data_id)));
    server.succeed((0..host::NAMESPACES_SHOWN_MAX).map(|it| publish(&format!("pr-{it}"), "a")));
    let shown = server.gauges().namespaces;
    assert_eq!(["prod", "undeclared", "other"].map(|id| shown[id].configs), [1, 2, 2]);
}
