//! Random input in random order never causes a panic or a second answer to a call, and JSON
//! responses are valid.

use super::*;
use proptest::{collection::vec, prelude::*, sample::select};

const TYPES: [&str; 20] = [
    "ServerCheckRequest",
    "HealthCheckRequest",
    "InstanceRequest",
    "BatchInstanceRequest",
    "PersistentInstanceRequest",
    "ServiceQueryRequest",
    "ServiceListRequest",
    "SubscribeServiceRequest",
    "ConfigQueryRequest",
    "ConfigPublishRequest",
    "ConfigRemoveRequest",
    "ConfigBatchListenRequest",
    "ConfigFuzzyWatchRequest",
    "ConfigFuzzyWatchSyncResponse",
    "ConnectionSetupRequest",
    "NotifySubscriberResponse",
    "ClientDetectionResponse",
    "DistroDataRequest",
    "NoSuchRequest",
    "",
];

const PATHS: [&str; 14] = [
    "/nacos/v1/ns/instance",
    "/nacos/v1/ns/instance/metadata/batch",
    "/nacos/v1/ns/health/instance",
    "/nacos/v1/ns/instance/list",
    "/nacos/v1/ns/instance/beat",
    "/nacos/v1/ns/service",
    "/nacos/v1/ns/service/list",
    "/nacos/v1/cs/configs",
    "/nacos/v1/cs/configs/listener",
    "/nacos/v1/auth/login",
    "/nacos/v1/auth/roles",
    "/nacos/v1/console/namespaces",
    "/nacos/v1/ns/operator/metrics",
    "/nacos/v1/x",
];

const NAMES: [&str; 28] = [
    "ephemeral",
    "enabled",
    "instances",
    "selector",
    "serviceName",
    "groupName",
    "namespaceId",
    "ip",
    "port",
    "weight",
    "metadata",
    "beat",
    "clusterName",
    "clusters",
    "dataId",
    "group",
    "tenant",
    "content",
    "Listening-Configs",
    "username",
    "password",
    "role",
    "pageNo",
    "pageSize",
    "accessToken",
    "healthyOnly",
    "show",
    "protectThreshold",
];

fn value() -> impl Strategy<Value = String> {
    prop_oneof![
        select(vec![
            "",
            "a",
            "public",
            "-1",
            "1",
            "8080",
            "18446744073709551616",
            "NaN",
            "{}",
            "{\"a\":1}",
            "a@@b",
            "true",
            "WATCH",
            "public>>*>>*"
        ])
        .prop_map(str::to_owned),
        "[ -~]{0,12}",
        any::<String>(),
        // Lines of a long poll, mostly malformed.
        vec(select(vec!["a", "G", "\u{1}", "\u{2}", "\u{2}\u{2}", ""]), 0..12)
            .prop_map(|parts| parts.concat()),
    ]
}

fn json() -> impl Strategy<Value = String> {
    let fields = select(vec![
        "requestId",
        "serviceName",
        "groupName",
        "namespace",
        "type",
        "instance",
        "instances",
        "ip",
        "port",
        "weight",
        "metadata",
        "dataId",
        "group",
        "tenant",
        "content",
        "additionMap",
        "listen",
        "configListenContexts",
        "groupKeyPattern",
        "watchType",
        "receivedGroupKeys",
        "md5",
        "subscribe",
        "clusters",
        "pageNo",
        "pageSize",
        "labels",
        "abilityTable",
    ]);
    let leaf = prop_oneof![
        Just("null".to_owned()),
        Just("true".to_owned()),
        any::<i64>().prop_map(|n| n.to_string()),
        any::<f64>()
            .prop_filter("JSON has no such numbers", |n| n.is_finite())
            .prop_map(|n| n.to_string()),
        value().prop_map(|text| serde_json::Value::from(text).to_string()),
        select(vec!["\"registerInstance\"", "\"batchRegisterInstance\"", "\"s\"", "\"1\""])
            .prop_map(str::to_owned),
    ];
    let tree = leaf.prop_recursive(4, 32, 6, move |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(|items| format!("[{}]", items.join(","))),
            vec((fields.clone(), inner), 0..8).prop_map(|pairs| {
                let pairs: Vec<String> =
                    pairs.iter().map(|(k, v)| format!("\"{k}\":{v}")).collect();
                format!("{{{}}}", pairs.join(","))
            }),
        ]
    });
    prop_oneof![9 => tree, 1 => any::<String>()]
}

#[derive(Clone, Debug)]
enum Action {
    Unary(&'static str, String),
    Stream(&'static str, String),
    Http(&'static str, &'static str, Vec<(&'static str, String)>, bool),
    Raw(&'static str, Vec<u8>),
    Opened,
    Answer(u64, usize),
    Push(u64),
    Notify(u64),
    Existence(bool),
    Drop(u64),
    Wait(u64),
    Drain,
}

/// Replies that the node can give to a request, besides `no-leader`.
fn replies_to(request: &edge::Request) -> &'static [&'static str] {
    use ::naming::Request as Naming;
    use config::Request as Config;
    use edge::{HostRequest, Request};
    match request {
        Request::Naming(Naming::Beat { .. }) => &["known no", "known yes", "persistent-service s"],
        Request::Naming(Naming::Count) => &["counts"],
        Request::Naming(Naming::EditInstances { .. }) => {
            &["edited", "edited a:1/b", "no-such-service s", "full"]
        }
        Request::Naming(
            Naming::Register { .. }
            | Naming::RegisterBatch { .. }
            | Naming::Deregister { .. }
            | Naming::Subscribe { .. }
            | Naming::Unsubscribe { .. }
            | Naming::Watch { .. }
            | Naming::Unwatch { .. },
        ) => &["done", "persistent-service s"],
        Request::Naming(
            Naming::RegisterPersistent { .. }
            | Naming::DeregisterPersistent { .. }
            | Naming::CreateService { .. }
            | Naming::UpdateService { .. }
            | Naming::RemoveService { .. },
        ) => &["agreed", "no-such-service s", "full"],
        Request::Config(Config::Listen { .. } | Config::Unlisten { .. }) => {
            &["listening", "listening public/G/a"]
        }
        Request::Config(Config::Watch { .. } | Config::Unwatch { .. }) => {
            &["watching", "too-many-patterns"]
        }
        Request::Config(Config::Write(write)) => match write.action {
            config::Action::Publish(_) | config::Action::PublishGray { .. } => {
                &["published", "conflict", "too-large"]
            }
            config::Action::Remove { .. } | config::Action::RemoveGray { .. } => &["removed"],
            _ => &[],
        },
        Request::Access(access::Request::Attempt(_) | access::Request::DirectoryAttempt(_)) => {
            &["proceed", "wait"]
        }
        Request::Access(access::Request::Attempted { .. }) => &["attempt-recorded"],
        Request::Access(access::Request::Change(_)) => &["changed", "exists"],
        Request::Host(HostRequest::Verify { .. }) => &["verified yes", "verified no"],
        Request::Host(HostRequest::Hash(_) | HostRequest::Rehash { .. }) => &["hashed"],
        Request::Fresh(_) => &["fresh"],
        _ => &[],
    }
}

fn actions() -> impl Strategy<Value = Action> {
    prop_oneof![
        4 => (select(&TYPES[..]), json()).prop_map(|(kind, json)| Action::Unary(kind, json)),
        2 => (select(&TYPES[..]), json()).prop_map(|(kind, json)| Action::Stream(kind, json)),
        4 => (
            select(vec!["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"]),
            select(&PATHS[..]),
            vec((select(&NAMES[..]), value()), 0..8),
            any::<bool>(),
        )
            .prop_map(|(verb, path, pairs, long)| Action::Http(verb, path, pairs, long)),
        1 => (select(&PATHS[..]), vec(any::<u8>(), 0..64)).prop_map(|(path, body)| Action::Raw(path, body)),
        1 => Just(Action::Opened),
        5 => (1_u64..8, 0_usize..60).prop_map(|(id, answer)| Action::Answer(id, answer)),
        1 => (1_u64..9).prop_map(Action::Push),
        1 => (0_u64..9).prop_map(Action::Notify),
        1 => any::<bool>().prop_map(Action::Existence),
        1 => (1_u64..9).prop_map(Action::Drop),
        2 => (0_u64..31_000).prop_map(Action::Wait),
        1 => Just(Action::Drain),
    ]
}

fn execute(test: &mut TestSession, requests: &BTreeMap<RequestId, edge::Request>, step: &Action) {
    let grpc = |kind: &str, json: &str| Payload {
        metadata: Some(Metadata { r#type: kind.into(), ..Metadata::default() }),
        body: Some(Any { type_url: String::new(), value: json.to_owned().into() }),
    };
    match step {
        Action::Unary(kind, json) => {
            let call = test.next_call();
            test.step(Input::Unary { call, forwarded: None, payload: grpc(kind, json) });
        }
        Action::Stream(kind, json) => test.step(Input::StreamPayload(grpc(kind, json))),
        Action::Http(verb, path, pairs, long) => {
            let query =
                form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
            let mut request = http::Request::builder().method(*verb).uri(format!("{path}?{query}"));
            if *long {
                request = request.header("long-pulling-timeout", "30000");
            }
            let call = test.next_call();
            test.step(Input::Http {
                call,
                forwarded: None,
                request: request.body(Bytes::new()).unwrap(),
            });
        }
        Action::Raw(path, body) => {
            let request = http::Request::post(*path).body(body.clone().into()).unwrap();
            let call = test.next_call();
            test.step(Input::Http { call, forwarded: None, request });
        }
        Action::Opened => test.step(Input::StreamOpened),
        Action::Answer(id, choice) => {
            let replies = requests.get(&RequestId(*id)).map_or(&[][..], replies_to);
            let what = replies.get(choice % (replies.len() + 1)).unwrap_or(&"no-leader");
            test.step(SessionEvent::Reply { id: RequestId(*id), reply: parse_reply(what) });
        }
        Action::Push(version) => test.command(&format!("push s@{version} 1.1.1.1:1")),
        Action::Notify(listener) => test.command(&format!("notify {listener} public/G/a 5")),
        Action::Existence(true) => test.command("exists public/G/a"),
        Action::Existence(false) => test.command("gone public/G/a"),
        Action::Drop(call) => test.step(SessionEvent::Dropped(CallId(*call))),
        Action::Wait(ms) => test.command(&format!("wait {ms}")),
        Action::Drain => test.step(SessionEvent::Drain),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn random_input_never_breaks_session(
        steps in vec(actions(), 0..40),
        locked in any::<bool>(),
        set_up in any::<bool>(),
    ) {
        let mut test = TestSession::new(if locked { Login::Required } else { Login::Open });
        test.views.user("a", "ROLE_ADMIN");
        if set_up {
            test.command("setup");
        }
        let mut answered = std::collections::BTreeSet::new();
        let mut requests = BTreeMap::new();
        for step in &steps {
            execute(&mut test, &requests, step);
            while let Some(output) = test.poll() {
                match output {
                    Output::Http { call, response, .. } => {
                        prop_assert!(answered.insert(call), "two answers to {call:?}");
                        let kind = response.headers().get("content-type");
                        if kind.is_some_and(|kind| kind == "application/json") && !response.body().is_empty() {
                            let json = serde_json::from_slice::<serde_json::Value>(response.body());
                            prop_assert!(json.is_ok(), "{:?}", response);
                        }
                    }
                    Output::Unary { call, payload, .. } => {
                        prop_assert!(answered.insert(call), "two answers to {call:?}");
                        let body = &payload.body.as_ref().unwrap().value;
                        let json: serde_json::Value = serde_json::from_slice(body).unwrap();
                        prop_assert_eq!(json["success"] == true, json["resultCode"] == 200);
                        prop_assert_eq!(json["success"] == true, json["errorCode"] == 0);
                        let nulls = json.as_object().unwrap().values().filter(|v| v.is_null()).count();
                        prop_assert_eq!(nulls, 0);
                    }
                    Output::Stream(payload) => {
                        let json: serde_json::Value =
                            serde_json::from_slice(&payload.body.unwrap().value).unwrap();
                        prop_assert!(json["headers"].is_object() && json["requestId"].is_string());
                        prop_assert!(json["module"].is_string());
                    }
                    Output::Request { id, request, .. } => drop(requests.insert(id, request)),
                    Output::Opened { .. }
                    | Output::Activity
                    | Output::Moving
                    | Output::StreamSucceeded
                    | Output::Acknowledged { .. }
                    | Output::SubscribeUdp(_)
                    | Output::Close(_) => {}
                }
            }
        }
    }
}
