//! Tests the `explain` API. Each case makes an instance missing or unused in a simulated cluster,
//! and compares the reported cause with the expected cause.

use base::Duration;
use http::{Method, StatusCode};
use serde_json::Value;
use sim::{Fault, World, WorldSettings, seeded};

/// Path of the instance that most cases explain.
const INSTANCE: &str = "/v1/services/orders/instances/10.9.0.1:80";
/// Path that registers this instance over HTTP.
const REGISTRATION: &str = "/nacos/v1/ns/instance?serviceName=orders&ip=10.9.0.1&port=80";
const PATIENCE: Duration = Duration::from_secs(6);

/// A test case: `plant` creates the cause, and the other fields are the explanation expected from
/// the first machine.
struct Case {
    plant: fn(&mut Cluster),
    /// Ids of the causes, the main one first.
    ids: &'static str,
    /// Rest of the sentence after the name of the instance. Machines are called `m0`, `m1`, `m2`.
    sentence: &'static str,
}

struct Cluster {
    world: World,
    token: Option<String>,
    /// Path of the instance that is explained.
    instance: String,
}

impl Cluster {
    fn start(login: bool) -> Self {
        let settings = WorldSettings { login, ..WorldSettings::default() };
        let mut world = World::cluster(seeded(7), 3, settings, false);
        assert!(world.run_until(Duration::from_secs(20), World::is_ready), "the start");
        Self { world, token: None, instance: INSTANCE.to_owned() }
    }

    /// Sends a request to a machine, and asserts that the request succeeds.
    fn request(&mut self, machine: usize, method: Method, path: &str) -> String {
        let token = self.token.clone();
        let reply = self.world.request_with(machine, method, path, token.as_deref(), PATIENCE);
        let reply = reply.unwrap_or_else(|| panic!("no reply to {path}"));
        assert_eq!(reply.status, StatusCode::OK, "{path}: {}", reply.text);
        reply.text
    }

    fn register(&mut self, more: &str) {
        self.request(1, Method::POST, &format!("{REGISTRATION}{more}"));
    }

    /// Tries to register the instance at a machine, and asserts that the machine refuses.
    fn refuse(&mut self, machine: usize, more: &str) {
        let (token, path) = (self.token.clone(), format!("{REGISTRATION}{more}"));
        let reply =
            self.world.request_with(machine, Method::POST, &path, token.as_deref(), PATIENCE);
        assert_ne!(reply.expect("a reply").status, StatusCode::OK);
    }

    fn log_in(&mut self, user: &str, password: &str) {
        let path = format!("/nacos/v1/auth/login?username={user}&password={password}");
        let reply: Value =
            serde_json::from_str(&self.request(0, Method::POST, &path)).expect("JSON");
        self.token = Some(reply["accessToken"].as_str().expect("a token").to_owned());
    }

    fn run(&mut self, seconds: u64) {
        self.world.run(Duration::from_secs(seconds));
    }

    /// Registers an instance over the gRPC connection of a client that only knows this machine.
    /// `explain` then refers to this instance. Returns the client.
    fn connect(&mut self, machine: usize) -> usize {
        let client = self.world.add_manual_client(vec![machine], &["orders"]);
        self.world.register(client, "orders");
        self.run(3);
        let listed = self.world.listed(machine, "orders").unwrap_or_default();
        let address = listed.first().expect("the client has registered");
        self.instance = format!("/v1/services/orders/instances/{address}");
        client
    }

    fn fault(&mut self, machine: usize, fault: Fault) {
        self.world.plan_on(machine, self.world.now(), fault);
        self.run(1);
    }

    /// Switches a machine off permanently.
    fn kill(&mut self, machine: usize) {
        self.world.stay_down(machine);
        self.world.plan_on(machine, self.world.now(), Fault::Kill);
    }

    /// Ids of the causes, and the sentence after the name of the instance.
    fn explain(&mut self, names: &[String]) -> (String, String) {
        self.explain_with("", names)
    }

    fn explain_with(&mut self, query: &str, names: &[String]) -> (String, String) {
        let path = format!("{}/explain?{query}", self.instance);
        let text = self.request(0, Method::GET, &path);
        let explanation: Value = serde_json::from_str(&text).expect("JSON");
        let also = explanation["also"].as_array().expect("a list");
        let ids: Vec<&str> = std::iter::once(&explanation["cause"])
            .chain(also)
            .map(|cause| cause["id"].as_str().expect("an id"))
            .collect();
        let sentence = explanation["sentence"].as_str().expect("a sentence");
        (ids.join(" "), plain(sentence, names))
    }

    /// Names of the nodes, by machine.
    fn names(&mut self) -> Vec<String> {
        let name = |machine| {
            let status = self.request(machine, Method::GET, "/v1/status");
            let status: Value = serde_json::from_str(&status).expect("JSON");
            status["node"].as_str().expect("a name").to_owned()
        };
        (0..3).map(name).collect()
    }
}

/// Removes the instance name from the start of a sentence, and replaces node names, times and ids
/// with placeholders.
fn plain(sentence: &str, names: &[String]) -> String {
    let mut text = sentence.to_owned();
    for (machine, name) in names.iter().enumerate() {
        text = text.replace(name.as_str(), &format!("m{machine}"));
    }
    let mut plain = String::new();
    let mut rest = text.split_once("@@orders").expect("the name of the service").1;
    while let Some((before, after)) = rest.split_once(" UTC (") {
        plain += &before[..before.len() - "12:00:00".len()];
        plain += "TIME";
        rest = after.split_once(')').expect("the age ends").1;
    }
    plain += rest;
    let words = plain.split(' ').map(|word| {
        if word.ends_with("Z:") {
            return "TIME:".to_owned();
        }
        let id = word.trim_end_matches('.');
        let is_connection =
            id.starts_with(|letter: char| letter.is_ascii_digit()) && id.matches('-').count() == 2;
        if is_connection { word.replace(id, "ID") } else { word.to_owned() }
    });
    words.collect::<Vec<_>>().join(" ")
}

const CASES: &[Case] = &[
    Case {
        plant: |_| {},
        ids: "service-unknown",
        sentence: ": it knows no service of this name in this namespace and group.",
    },
    Case {
        plant: |cluster| {
            cluster.register("");
            cluster.request(1, Method::DELETE, REGISTRATION);
        },
        ids: "deregistered",
        sentence: ": it was deregistered at TIME by connection ID.",
    },
    // No beats are sent.
    Case {
        plant: |cluster| {
            cluster.register("");
            cluster.run(20);
        },
        ids: "beat-missed listed",
        sentence: " since TIME; registered by connection ID. It is unhealthy since TIME: no beat came; it \
                   will be removed unless one comes.",
    },
    Case {
        plant: |cluster| {
            cluster.register("");
            cluster.run(40);
        },
        ids: "beat-lost",
        sentence: ": no beat came, so it was removed at TIME.",
    },
    Case {
        plant: |cluster| {
            let client = cluster.connect(1);
            cluster.fault(1, Fault::ClientDies { client, silent: false });
        },
        ids: "connection-closed",
        sentence: ": its connection closed at TIME (closed by the client).",
    },
    // The application hangs, or its network is gone.
    Case {
        plant: |cluster| {
            let client = cluster.connect(1);
            cluster.fault(1, Fault::ClientDies { client, silent: true });
            cluster.run(40);
        },
        ids: "connection-closed",
        sentence: ": its connection closed at TIME (silent: no answer to the detection request).",
    },
    Case {
        plant: |cluster| {
            cluster.connect(1);
            cluster.kill(1);
            cluster.run(10);
        },
        ids: "preserved listed-unexplained",
        sentence: "; its registration is unknown: no event was found, but those of m1 are missing. It is preserved \
                   until TIME: its node has stopped or restarted, so its client must reconnect.",
    },
    Case {
        plant: |cluster| {
            cluster.connect(1);
            cluster.kill(1);
            cluster.run(40);
        },
        ids: "owner-down",
        sentence: ": its owner was gone and its client did not reconnect, so it was hidden at TIME; the \
                   events of m1 are missing.",
    },
    Case {
        plant: |cluster| {
            cluster.connect(1);
            cluster.world.split(&[&[0], &[1, 2]]);
            cluster.connect(0);
            cluster.run(188);
        },
        ids: "link-cut kept-as-fallback",
        sentence: ": m0 has no link to m1 and m2, so it was hidden at TIME. Its client may be connected to a silent node; \
                   until ID it is listed again if no other instance takes traffic.",
    },
    Case {
        plant: |cluster| cluster.register("&namespaceId=team"),
        ids: "other-namespace",
        sentence: ": it is registered in the namespace team (group DEFAULT_GROUP).",
    },
    Case {
        plant: |cluster| cluster.register("&groupName=shop"),
        ids: "other-group",
        sentence: ": it is registered in the group shop.",
    },
    Case {
        plant: |cluster| cluster.register("&clusterName=beijing"),
        ids: "other-cluster",
        sentence: ": it is registered under the cluster name beijing.",
    },
    Case {
        plant: |cluster| cluster.register("&enabled=false"),
        ids: "disabled listed",
        sentence: " since TIME; registered by connection ID. It is disabled: callers do not see it.",
    },
    Case {
        plant: |cluster| cluster.register("&weight=0"),
        ids: "weight-zero listed",
        sentence: " since TIME; registered by connection ID. Its weight is 0: it gets no traffic.",
    },
    Case {
        plant: |cluster| cluster.register("&metadata=trine.copied-from%3Dnacos%3A%2F%2Fold"),
        ids: "copied listed",
        sentence: " since TIME; registered by connection ID. `trine migrate --follow` copies it from nacos://old.",
    },
    Case {
        plant: |cluster| {
            let service = "/nacos/v1/ns/service?serviceName=orders&protectThreshold=0.8";
            cluster.request(1, Method::POST, service);
            cluster.register("");
            cluster.run(20);
        },
        ids: "beat-missed listed protected",
        sentence: " since TIME; registered by connection ID. It is unhealthy since TIME: no beat came; it \
                   will be removed unless one comes. Callers see it as healthy, because only 0 of 1 \
                   instances are healthy and the protect threshold is 0.8.",
    },
    Case {
        plant: |cluster| cluster.register("&healthy=false"),
        ids: "unhealthy listed",
        sentence: " since TIME; registered by connection ID. It is unhealthy: it was registered or set so, no beat \
                   came, or its health checks failed.",
    },
    // A caller hangs, so it does not receive the list with the instance.
    Case {
        plant: |cluster| {
            let caller = cluster.world.add_manual_client(vec![2], &["orders"]);
            cluster.world.subscribe(caller, "orders");
            cluster.run(3);
            cluster.fault(2, Fault::ClientDies { client: caller, silent: true });
            cluster.register("");
            cluster.run(4);
        },
        ids: "stale-subscribers listed",
        sentence: " since TIME; registered by connection ID. 1 of its callers did not confirm the list of TIME \
                   and may use an old one: naming0 10.0.0.1:40001.",
    },
    // The only node that recorded the end of the instance restarts.
    Case {
        plant: |cluster| {
            let client = cluster.connect(1);
            cluster.fault(1, Fault::ClientDies { client, silent: false });
            cluster.fault(1, Fault::Kill);
            cluster.run(10);
        },
        ids: "node-restarted list-shrank",
        sentence: ": no event since m1 started at TIME, and a restart clears the journal. The list of m0 \
                   last shrank at TIME, from 1 to 0.",
    },
    Case {
        plant: |cluster| {
            let metadata = format!("&metadata=note%3D{}", "x".repeat(20_000));
            cluster.refuse(1, &metadata);
        },
        ids: "registration-refused",
        sentence: ": its registration was refused at TIME: metadata has more than 16384 characters: shorten it, or \
                   raise the server setting limits.instance_metadata.",
    },
    // A persistent service accepts no ephemeral instance.
    Case {
        plant: |cluster| {
            let other =
                "/nacos/v1/ns/instance?serviceName=orders&ip=10.9.0.2&port=80&ephemeral=false";
            cluster.request(1, Method::POST, other);
            cluster.refuse(1, "");
        },
        ids: "registration-refused",
        sentence: ": its registration was refused at TIME: service DEFAULT_GROUP@@orders has persistent \
                   instances: use another service for ephemeral ones.",
    },
];

#[test]
fn planted_causes_are_explained() {
    let mut wrong = Vec::new();
    for case in CASES {
        let mut cluster = Cluster::start(false);
        let names = cluster.names();
        (case.plant)(&mut cluster);
        cluster.run(1);
        let (ids, sentence) = cluster.explain(&names);
        // The latencies of a run decide which of the two other nodes is the last to remove an
        // instance.
        let sentence = sentence.replace("The list of m2", "The list of m0");
        if (ids.as_str(), sentence.as_str()) != (case.ids, case.sentence) {
            wrong.push(format!("{ids}{sentence}\n  expected {}{}", case.ids, case.sentence));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// After the cut has healed, each node can still report what it listed during the cut.
#[test]
fn past_link_cut_is_explained_after_it_healed() {
    let mut cluster = Cluster::start(false);
    let names = cluster.names();
    cluster.connect(1);
    cluster.world.split(&[&[0], &[1, 2]]);
    // After the hold time, the instance is hidden only if its service has another one.
    cluster.connect(0);
    cluster.run(200);
    let agreement = cluster.request(0, Method::GET, "/v1/cluster/agreement");
    let agreement: Value = serde_json::from_str(&agreement).expect("JSON");
    let during = format!("at={}", agreement["until"].as_str().expect("a time"));
    cluster.world.heal_network();
    cluster.run(30);
    assert_eq!(cluster.explain(&names).0, "still-listed");
    let (ids, sentence) = cluster.explain_with(&during, &names);
    assert_eq!(ids, "link-cut");
    assert_eq!(sentence, ": m0 has no link to m1 and m2, so it was hidden at TIME.");
    let path = "/v1/services/orders/instances?";
    let listed = cluster.request(0, Method::GET, &format!("{path}{during}"));
    let listed: Value = serde_json::from_str(&listed).expect("JSON");
    let by = listed["items"][0]["listed_by"].as_array().expect("a list");
    let by: Vec<&str> = by.iter().filter_map(Value::as_str).collect();
    assert_eq!(by, [names[1].as_str(), names[2].as_str()]);
}

/// The user `guest` has no permission. Later, its token has expired.
#[test]
fn denied_registrations_are_explained() {
    let mut cluster = Cluster::start(true);
    cluster.log_in("nacos", "simulated");
    let names = cluster.names();
    let administrator = cluster.token.clone();
    cluster.request(0, Method::POST, "/nacos/v1/auth/users?username=guest&password=guest-of-all");
    cluster.log_in("guest", "guest-of-all");
    cluster.refuse(1, "");
    let guest = std::mem::replace(&mut cluster.token, administrator);
    let (ids, sentence) = cluster.explain(&names);
    assert_eq!(ids, "registration-refused");
    assert_eq!(sentence, ": its registration was refused at TIME: the user has no permission.");
    (0..3).for_each(|machine| cluster.fault(machine, Fault::ClockJump(6 * 3_600_000)));
    cluster.run(5);
    cluster.log_in("nacos", "simulated");
    let administrator = std::mem::replace(&mut cluster.token, guest);
    cluster.refuse(2, "");
    cluster.token = administrator;
    let (ids, sentence) = cluster.explain(&names);
    assert_eq!(ids, "registration-refused");
    assert_eq!(sentence, ": its registration was refused at TIME: the token has expired.");
}
