//! The cost of reads in a large installation, as numbers and sizes of allocations.

use crate::server::{Call, Server};
use allocation_counter::AllocationInfo;
use base::Rng;
use edge::Login;
use serde_json::{Value, json};

fn register(server: &mut Server, services: usize, instances: usize) {
    let batch = |service: usize| {
        let instance = |number: usize| {
            let metadata =
                json!({"zone": "east", "app.version": "1.4", "number": number.to_string()});
            let ip = format!("127.1.{}.{}", number / 250, number % 250 + 1);
            json!({"ip": ip, "port": 80, "metadata": metadata})
        };
        let instances: Value = (0..instances).map(instance).collect();
        let (kind, name) = ("batchRegisterInstance", format!("web-{service}"));
        let body = json!({"type": kind, "serviceName": name, "instances": instances});
        Call::grpc("BatchInstanceRequest", &body)
    };
    server.succeed((0..services).map(batch));
}

fn get_as(server: &mut Server, token: Option<&str>, path: &str) -> (AllocationInfo, String) {
    let login = if token.is_some() { Login::Required } else { Login::Open };
    let mut response = None;
    let cost = allocation_counter::measure(|| {
        response = Some(server.call_as(login, token, Call::http(format!("GET {path}"), "")));
    });
    (cost, response.expect("it was sent").expect("a success"))
}

fn get(server: &mut Server, path: &str) -> (AllocationInfo, String) {
    get_as(server, None, path)
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

#[test]
fn page_of_services_allocates_nothing_for_each_check() {
    let mut server = Server::start();
    register(&mut server, 400, 1);
    server.succeed([Call::http("PUT /v1/users/ann", r#"{"password":"simulated"}"#)]);
    server.succeed([Call::http("PUT /v1/roles/team/users/ann", "")]);
    server.succeed((0..50).map(|number| {
        let resource = format!("public:*:naming/web-{}", 2 * number);
        Call::http(format!("PUT /v1/roles/team/permissions?action=r&resource={resource}"), "")
    }));
    let [(administrator, all), (user, some)] = ["nacos", "ann"].map(|name| {
        let body = json!({"username": name, "password": "simulated"}).to_string();
        let login = server.call_as(Login::Required, None, Call::http("POST /v1/login", body));
        let login = parse(&login.expect("a login"));
        let (cost, page) = get_as(&mut server, login["token"].as_str(), "/v1/services?limit=10");
        (cost.count_total, parse(&page)["count"].take())
    });
    assert_eq!([all, some], [400, 50]);
    assert!(user < administrator + 100, "{user} allocations against {administrator}");
}

#[test]
fn dns_answer_among_many_instances_costs_as_among_few() {
    let cost = |instances| {
        let mut server = Server::start();
        register(&mut server, 1, instances);
        let query = b"\0\x01\0\0\0\x01\0\0\0\0\0\0\x05web-0\x05nacos\0\0\x01\0\x01";
        let answers = |server: &Server| {
            let (zone, rng) = (dns::Zone::default(), &mut Rng::from_seed([1; 32]));
            zone.respond(server.registry(), query, dns::Transport::Udp, rng).expect("a response")[7]
        };
        answers(&server);
        let cost = allocation_counter::measure(|| {
            assert_eq!(usize::from(answers(&server)), instances.min(dns::RECORDS_MAX));
        });
        let add = "POST /nacos/v1/ns/instance?serviceName=web-0&ip=127.2.0.1&port=80";
        server.succeed([Call::http(add, "")]);
        assert_eq!(usize::from(answers(&server)), (instances + 1).min(dns::RECORDS_MAX));
        cost.bytes_total
    };
    let (few, many) = (cost(10), cost(1_000));
    assert!(many < 3 * few, "{many} bytes against {few}");
}

#[test]
fn instances_with_clients_are_not_parsed_on_one_node() {
    const INSTANCES: usize = 500;
    let mut server = Server::start();
    register(&mut server, 1, INSTANCES);
    let (cost, list) = get(&mut server, "/v1/services/web-0/instances");
    assert_eq!(list.matches(r#""sdk":"test""#).count(), INSTANCES);
    assert!(cost.count_total < 12 * INSTANCES as u64, "{cost:?}");
}

#[test]
fn discovery_and_search_allocate_nothing_for_each_instance() {
    const INSTANCES: usize = 1_000;
    let mut server = Server::start();
    register(&mut server, 2, INSTANCES / 2);
    let (cost, targets) = get(&mut server, "/nacos/prometheus");
    assert_eq!(parse(&targets).as_array().map(Vec::len), Some(INSTANCES));
    assert!(cost.count_total < INSTANCES as u64 / 2, "{cost:?}");
    // The harness makes a copy of its own.
    assert!(cost.bytes_max < 5 * targets.len() as u64 / 2, "{cost:?}");

    let (cost, found) = get(&mut server, "/v1/instance-search?text=NUMBER%3D499");
    assert_eq!(parse(&found)["count"], 2);
    assert!(cost.count_total < INSTANCES as u64 / 2, "{cost:?}");
}

#[test]
fn further_page_of_a_comparison_parses_only_its_own_pairs() {
    let mut server = Server::start();
    let publish = |server: &mut Server, namespace: &str, numbers: std::ops::Range<usize>, value| {
        let content: String = (0..20).map(|key| format!("key-{key}={value}\n")).collect();
        let config = |number| json!({"namespace": namespace, "data_id": format!("{number}.properties"), "content": content});
        let configs: Value = numbers.map(config).collect();
        server.succeed([Call::http("POST /v1/configs", configs.to_string())]);
    };
    publish(&mut server, "dev", 0..200, "new");
    publish(&mut server, "public", 0..200, "old");
    let page = |server: &mut Server, offset: usize| {
        let path = "/v1/config-comparison?from=dev&to=public&fold=true&limit=5";
        let (cost, page) = get(server, &format!("{path}&offset={offset}"));
        let page = parse(&page);
        (cost.count_total, [page["count"].clone(), page["folded"].clone()])
    };
    let ((first, _), (further, counts)) = (page(&mut server, 0), page(&mut server, 5));
    assert_eq!(counts, [200, 0]);
    assert!(further < first / 10, "{further} allocations against {first}");

    // The same keys and values in another text.
    publish(&mut server, "dev", 0..3, " old");
    assert_eq!(page(&mut server, 5).1, [197, 3]);
}

#[test]
fn comparison_allocates_little_for_each_key() {
    const KEYS: u64 = 1_000;
    let mut server = Server::start();
    for (namespace, port) in [("dev", 1), ("public", 2)] {
        let lines: String = (0..KEYS).map(|key| format!("  pool-size-{key}: value\n")).collect();
        let line = format!("PUT /v1/configs/app.yaml?namespace={namespace}");
        server.succeed([Call::http(line, format!("app:\n{lines}  port: {port}\n"))]);
    }
    let (cost, page) = get(&mut server, "/v1/config-comparison?from=dev&to=public");
    assert_eq!(parse(&page)["items"][0]["keys"][0]["key"], "app.port");
    let per_key = cost.count_total / (2 * KEYS);
    assert!(per_key < 13, "{per_key} allocations for each key");
}

#[test]
fn export_allocates_no_compressor_for_each_config() {
    const CONFIGS: u64 = 100;
    let mut server = Server::start();
    let config = |number| json!({"data_id": format!("app-{number}"), "content": "text"});
    let configs: Value = (0..CONFIGS).map(config).collect();
    server.succeed([Call::http("POST /v1/configs", configs.to_string())]);
    let (cost, archive) = get(&mut server, "/v1/config-archive");
    assert!(archive.contains("DEFAULT_GROUP/app-99"));
    assert!(cost.bytes_total < CONFIGS * 20_000, "{cost:?}");
}

#[test]
fn registrations_beyond_the_answer_are_only_counted() {
    let allocations = |services| {
        let mut server = Server::start();
        server.log_in();
        register(&mut server, services, 1_000);
        let call = Call::http("GET /v1/registrations?user=nacos", "");
        let mut list = String::new();
        let cost = allocation_counter::measure(|| list = server.succeed([call]).remove(0));
        let list = parse(&list);
        let listed = list["items"].as_array().expect("a list").len();
        assert_eq!(list["omitted"], services * 1_000 - listed);
        cost.count_total
    };
    let (fewer, more) = (allocations(4), allocations(6));
    assert!(more < fewer + 1_000, "{more} allocations against {fewer}");
}
