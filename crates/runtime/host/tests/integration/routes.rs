//! The routes that handle many items in one call. The generations of the Nacos API share their
//! operations, so each operation appears once.

use crate::server::{Call, Server};
use serde_json::{Map, Value, json};

/// Bytes of a config for each unit of `Shape::argument` and `Shape::stored`.
const UNIT_BYTES: usize = 20;

/// The dimensions that a client chooses.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// Length of the service name, or of each data id.
    pub name: usize,
    /// Number of instances or configs.
    pub count: usize,
    /// Size of the new data of each item: metadata keys, or units of content.
    pub argument: usize,
    /// Size of the data that each item already has, in the same units.
    pub stored: usize,
    /// Number of clients that subscribe to the service, or listen to the first config.
    pub waiting: usize,
}

/// Stores the data for a call, and returns that call.
pub type Route = fn(&mut Server, Shape) -> Call;

pub const ROUTES: &[(&str, Route)] = &[
    ("add metadata", add_metadata),
    ("remove metadata", remove_metadata),
    ("register", register),
    ("count subscribers", count_subscribers),
    ("publish", |server, shape| change_configs(server, shape, "POST /v1/configs")),
    ("plan", |server, shape| change_configs(server, shape, "POST /v1/configs/plan")),
    ("search", search),
    ("compare", compare),
    ("promote", promote),
    ("request a review", request_review),
    ("revert", revert),
    ("import", import),
    ("export", export),
    ("clone", clone),
    ("delete by id", delete_by_id),
    ("delete atomically", delete_atomically),
    ("listen", listen),
    ("long poll", long_poll),
    ("count listeners", count_listeners),
];

impl Shape {
    fn service(self) -> String {
        "s".repeat(self.name)
    }

    fn data_ids(self) -> impl Iterator<Item = String> {
        (0..self.count).map(move |number| format!("{number:0width$}", width = self.name))
    }
}

/// Keys of one character with empty values, which take the most memory for their length.
fn metadata(first: char, count: usize) -> Value {
    (first..).take(count).map(|key| (key.to_string(), json!(""))).collect::<Map<_, _>>().into()
}

fn registration(shape: Shape, keys: usize) -> Call {
    let instances = (0..shape.count).map(|port| {
        // Equal metadata would be stored once.
        let mut metadata = metadata('\u{100}', keys);
        metadata["port"] = port.to_string().into();
        json!({"ip": "127.0.0.1", "port": port, "metadata": metadata})
    });
    let instances: Value = instances.collect();
    let kind = "batchRegisterInstance";
    let body = json!({"type": kind, "serviceName": shape.service(), "instances": instances});
    Call::grpc("BatchInstanceRequest", &body)
}

fn subscribe(server: &mut Server, shape: Shape) {
    let body = json!({"serviceName": shape.service(), "subscribe": true});
    server.succeed((0..shape.waiting).map(|_| Call::grpc("SubscribeServiceRequest", &body)));
    server.confirm_pushes();
}

fn edit(method: &str, shape: Shape, keys: usize) -> Call {
    let form = format!("serviceName={}&metadata={}", shape.service(), metadata('\u{4e00}', keys));
    Call::http(format!("{method} /nacos/v1/ns/instance/metadata/batch"), form)
}

fn add_metadata(server: &mut Server, shape: Shape) -> Call {
    server.succeed([registration(shape, shape.stored)]);
    subscribe(server, shape);
    edit("PUT", shape, shape.argument)
}

fn remove_metadata(server: &mut Server, shape: Shape) -> Call {
    // The overrides come first, because an edit of the largest instances is rejected.
    server.succeed([registration(shape, 0)]);
    server.succeed([edit("PUT", shape, 1)]);
    server.succeed([registration(shape, shape.stored)]);
    subscribe(server, shape);
    edit("DELETE", shape, shape.argument)
}

fn register(server: &mut Server, shape: Shape) -> Call {
    server.succeed([registration(shape, shape.stored)]);
    subscribe(server, shape);
    // The additional key makes this a change in every shape.
    registration(shape, shape.argument + 1)
}

fn count_subscribers(server: &mut Server, shape: Shape) -> Call {
    server.succeed([registration(Shape { count: 1, ..shape }, shape.stored)]);
    subscribe(server, shape);
    let services = vec![shape.service(); shape.count].join("+");
    Call::http(format!("GET /v1/subscriber-counts?services={services}"), "")
}

fn listening(shape: Shape) -> Call {
    let keys = shape.data_ids().map(|id| json!({"group": "g", "dataId": id, "md5": ""}));
    let body = json!({"listen": true, "configListenContexts": keys.collect::<Value>()});
    Call::grpc("ConfigBatchListenRequest", &body)
}

fn store_configs(server: &mut Server, shape: Shape) {
    let content = "s".repeat(shape.stored * UNIT_BYTES);
    let put = |id| Call::http(format!("PUT /v1/configs/{id}?group=g"), content.clone());
    server.succeed(shape.data_ids().map(put));
    server.succeed((0..shape.waiting).map(|_| listening(Shape { count: 1, ..shape })));
}

/// Like `store_configs`, and returns the numeric ids.
fn store_with_ids(server: &mut Server, shape: Shape) -> Vec<String> {
    store_configs(server, shape);
    let search = "GET /nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=500";
    let page = server.succeed([Call::http(search, "")]).remove(0);
    let page: Value = serde_json::from_str(&page).expect("JSON");
    let items = page["pageItems"].as_array().expect("a list");
    assert_eq!(items.len(), shape.count);
    items.iter().map(|item| item["id"].as_str().expect("an id").to_owned()).collect()
}

fn change_configs(server: &mut Server, shape: Shape, line: &str) -> Call {
    store_configs(server, shape);
    let content = "a".repeat(shape.argument * UNIT_BYTES);
    let change = |id| json!({"group": "g", "data_id": id, "content": content});
    Call::http(line, shape.data_ids().map(change).collect::<Value>().to_string())
}

fn search(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    Call::http("GET /v1/config-search?text=S", "")
}

fn store_in_two_namespaces(server: &mut Server, shape: Shape) {
    store_configs(server, shape);
    let content = "a".repeat(shape.argument * UNIT_BYTES);
    let put =
        |id| Call::http(format!("PUT /v1/configs/{id}?group=g&namespace=dev"), content.clone());
    server.succeed(shape.data_ids().map(put));
}

fn compare(server: &mut Server, shape: Shape) -> Call {
    store_in_two_namespaces(server, shape);
    Call::http("GET /v1/config-comparison?from=dev&to=public", "")
}

fn promote(server: &mut Server, shape: Shape) -> Call {
    store_in_two_namespaces(server, shape);
    let configs: Value =
        shape.data_ids().map(|id| json!({"group": "g", "data_id": id, "whole": true})).collect();
    let body = json!({"from": "dev", "to": "public", "configs": configs});
    Call::http("POST /v1/config-promotion", body.to_string())
}

fn request_review(server: &mut Server, shape: Shape) -> Call {
    let call = change_configs(server, shape, "POST /v1/configs?request=why");
    server.log_in();
    server.succeed([Call::http("PUT /v1/namespaces/public/protection", "")]);
    call
}

fn revert(server: &mut Server, shape: Shape) -> Call {
    server.drops_rows = false;
    let publish = change_configs(server, shape, "POST /v1/configs");
    let written: Value = serde_json::from_str(&server.succeed([publish])[0]).expect("JSON");
    Call::http(format!("POST /v1/config-changes/{}/revert", written["revision"]), "")
}

fn import(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    let content = "a".repeat(shape.argument * UNIT_BYTES);
    let file = |id| (format!("g/{id}").into(), content.as_str().into());
    let files: Vec<_> = shape.data_ids().map(file).collect();
    Call::http("POST /v1/config-archive?policy=overwrite", archive::pack(&files))
}

fn export(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    Call::http("GET /v1/config-archive", "")
}

fn clone(server: &mut Server, shape: Shape) -> Call {
    let ids = store_with_ids(server, shape);
    let copies: Value = ids.iter().map(|id| json!({"cfgId": id, "group": "copy"})).collect();
    Call::http("POST /nacos/v1/cs/configs?clone=true&tenant=public", copies.to_string())
}

fn delete_by_id(server: &mut Server, shape: Shape) -> Call {
    let ids = store_with_ids(server, shape).join(",");
    Call::http(format!("DELETE /nacos/v1/cs/configs?delType=ids&ids={ids}"), "")
}

fn delete_atomically(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    let changes = shape.data_ids().map(|id| json!({"group": "g", "data_id": id, "remove": true}));
    Call::http("POST /v1/configs", changes.collect::<Value>().to_string())
}

fn listen(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    listening(shape)
}

fn long_poll(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    let lines: Vec<String> = shape.data_ids().map(|id| format!("{id}%02g%02%01")).collect();
    Call::http(
        "POST /nacos/v1/cs/configs/listener",
        format!("Listening-Configs={}", lines.concat()),
    )
}

fn count_listeners(server: &mut Server, shape: Shape) -> Call {
    store_configs(server, shape);
    let names: Vec<String> = shape.data_ids().map(|id| format!("public/g/{id}")).collect();
    Call::http(format!("GET /v1/config-listeners?configs={}", names.join(",")), "")
}
