//! Heavy requests run on a worker, and jobs of different kinds do not wait for each other.

use crate::server::{Call, Server};
use base::Duration;
use edge::{CallId, Login};
use host::{Arrival, HEAVY_LEN_MAX, Sending, TransportId, WorkLane};
use serde_json::{Value, json};

/// One heavy read of each edge.
const LISTS: [&str; 2] = [
    "GET /v1/configs",
    "GET /nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=500",
];

fn has_response(server: &Server, connection: TransportId) -> bool {
    server.host.connections.take_sending(connection).is_some()
}

/// Runs one job of the heavy lane, and no other.
fn run_heavy_job(server: &Server) {
    server.host.work_done(server.now, server.take_work(WorkLane::Heavy).run());
}

/// Returns the token of a new login.
fn log_in_as(server: &mut Server, user: &str, password: &str) -> String {
    let body = json!({"username": user, "password": password}).to_string();
    let login = server.call_as(Login::Required, None, Call::http("POST /v1/login", body));
    let login: Value = serde_json::from_str(&login.expect("a login")).expect("JSON");
    login["token"].as_str().expect("a token").to_owned()
}

#[test]
fn heavy_reads_wait_for_a_worker_and_lookups_do_not() {
    let mut server = Server::start();
    server.succeed([Call::http("PUT /v1/configs/app", "a")]);
    let others = ["GET /v1/services", "GET /v1/users", "GET /nacos/prometheus"];
    let calls = LISTS.into_iter().chain(others).map(|line| Call::http(line, ""));
    for call in calls.chain([Call::grpc("QueryMcpServerRequest", &json!({"mcpName": "m"}))]) {
        let heavy = server.send(call);
        assert!(!has_response(&server, heavy));
        for line in [
            "GET /v1/configs/app",
            "GET /nacos/v1/cs/configs?dataId=app&group=DEFAULT_GROUP",
            "GET /nacos/v1/ns/instance/list?serviceName=web",
        ] {
            let lookup = server.send(Call::http(line, ""));
            server.response(lookup).expect(line);
        }
        run_heavy_job(&server);
        assert!(has_response(&server, heavy));
    }
}

#[test]
fn syntax_check_does_not_wait_for_a_comparison() {
    let mut server = Server::start();
    server.succeed([Call::http("PUT /v1/namespaces/team", "{}")]);
    let comparison = server.send(Call::http("GET /v1/config-comparison?from=public&to=team", ""));
    let publish = server.send(Call::http("PUT /v1/configs/app.json", "x".repeat(100_000)));
    server.host.work_done(server.now, server.take_work(WorkLane::Checks).run());
    assert!(server.response(publish).expect_err("not JSON").contains("invalid-syntax"));
    run_heavy_job(&server);
    server.response(comparison).expect("a comparison");
}

#[test]
fn flood_of_heavy_reads_delays_others_by_one_step() {
    let mut server = Server::start();
    server.log_in();
    server.succeed([Call::http("PUT /v1/users/ann", r#"{"password": "her secret"}"#)]);
    let ann = log_in_as(&mut server, "ann", "her secret");
    let flood = Vec::from_iter((0..HEAVY_LEN_MAX).map(|_| server.send(Call::http(LISTS[0], ""))));
    let surplus = server.send(Call::http(LISTS[0], ""));
    assert!(server.response(surplus).expect_err("the queue is full").contains("overloaded"));
    assert_eq!(server.limits_hit(), [host::limits::HEAVY_REQUESTS]);
    // All calls come from one address.
    let other = server.send_to(Login::Required, Some(&ann), Call::http("GET /v1/me", ""));
    run_heavy_job(&server);
    run_heavy_job(&server);
    assert!(server.response(other).expect("a success").contains("ann"));
    server.settle();
    for connection in flood {
        server.response(connection).expect("a list");
    }
}

#[test]
fn full_queue_rejects_no_request_that_has_begun() {
    let mut server = Server::start();
    server.succeed([Call::http("PUT /v1/namespaces/team", "{}")]);
    let delete = server.send(Call::http("DELETE /v1/namespaces/team", ""));
    run_heavy_job(&server);
    for _ in 0..HEAVY_LEN_MAX {
        server.send(Call::http(LISTS[0], ""));
    }
    server.settle();
    assert!(server.response(delete).expect("a success").contains(r#""changed":true"#));
}

#[test]
fn heavy_read_of_a_client_that_left_does_not_run() {
    let mut server = Server::start();
    server.succeed((0..200).map(|number| Call::http(format!("PUT /v1/configs/c{number}"), "a")));
    for line in LISTS {
        let allocated =
            |server: &Server| allocation_counter::measure(|| run_heavy_job(server)).bytes_total;
        server.send(Call::http(line, ""));
        assert!(allocated(&server) > 20_000);

        let dropped = server.send(Call::http(line, ""));
        server.host.deliver(server.now, dropped, Arrival::Dropped(CallId(1)));
        assert!(allocated(&server) < 2_000);
        assert!(!has_response(&server, dropped));

        let closed = server.send(Call::http(line, ""));
        server.host.close(server.now, closed, "the client has left");
        assert!(server.host.work.take().is_none());
    }
}

#[test]
fn full_output_budget_rejects_only_large_heavy_reads() {
    let mut server = Server::start();
    server.succeed([
        Call::http("PUT /v1/configs/large", "a".repeat(100_000)),
        Call::http("PUT /v1/namespaces/team", "{}"),
    ]);
    let budget = server.host.views.output_budget().clone();
    let unread = budget.count(budget.max());
    let small = [LISTS[0], "GET /v1/me", "GET /v1/warnings", "DELETE /v1/namespaces/team"];
    server.succeed(small.map(|line| Call::http(line, "")));
    // This list includes the contents.
    let large = server.send(Call::http(LISTS[1], ""));
    server.settle();
    assert!(server.response(large).expect_err("no room").contains("not read yet"));
    assert_eq!(server.limits_hit(), [edge::limits::OUTPUT]);
    drop(unread);
    server.succeed(LISTS.map(|line| Call::http(line, "")));
    assert_eq!(budget.used(), 0);
}

#[test]
fn login_page_waits_for_no_worker() {
    let mut server = Server::start();
    server.log_in();
    let anonymous = server.send_to(Login::Required, None, Call::http("GET /v1/me", ""));
    assert!(server.response(anonymous).expect("a success").contains(r#""namespaces":[]"#));
    let admin = server.send(Call::http("GET /v1/me", ""));
    assert!(!has_response(&server, admin));
    run_heavy_job(&server);
    assert!(server.response(admin).expect("a success").contains("public"));
}

#[test]
fn sdk_calls_for_a_known_mcp_server_wait_for_no_worker() {
    let mut server = Server::start();
    let specification = json!({"name": "m", "version": "1", "protocol": "mcp-sse"});
    let release =
        Call::grpc("ReleaseMcpServerRequest", &json!({"serverSpecification": specification}));
    server.succeed([release.clone()]);
    let endpoint =
        json!({"mcpName": "m", "type": "registerEndpoint", "address": "10.0.0.1", "port": 80});
    for call in [
        release,
        Call::grpc("McpServerEndpointRequest", &endpoint),
        Call::grpc("QueryMcpServerRequest", &json!({"mcpName": "m"})),
        Call::http("GET /nacos/v3/client/ai/mcp?mcpName=m", ""),
    ] {
        let connection = server.send(call);
        assert!(server.host.work.take_from(WorkLane::Heavy).is_none());
        server.settle();
        server.response(connection).expect("a success");
    }
    let skill = server.send(Call::http("GET /nacos/v3/client/ai/skills?name=s", ""));
    assert!(server.response(skill).expect_err("no such skill").contains("not found"));
}

#[test]
fn only_a_large_skill_is_decoded_by_a_worker() {
    let mut server = Server::start();
    for (name, lines, needs_worker) in [("small", 1, false), ("large", 20_000, true)] {
        let text: String = (0..lines).map(|it| config::md5_hex(&it.to_string())).collect();
        let manifest = format!("---\nname: {name}\ndescription: d\n---\n");
        let files = [("SKILL.md", manifest), ("data", text)];
        let zip = archive::pack(&files.map(|(name, text)| (name.into(), text.into())));
        let head = b"--xx\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n";
        let upload = [head, &zip[..], b"\r\n--xx--\r\n"].concat();
        server.succeed([Call::http("POST /nacos/v3/admin/ai/skills/upload", upload)]);

        let line = format!("GET /nacos/v3/client/ai/skills?name={name}");
        let download = server.send(Call::http(line, ""));
        if needs_worker {
            assert!(!has_response(&server, download));
            server.host.work_done(server.now, server.take_work(WorkLane::Checks).run());
        }
        let Some(Sending::Http { response, .. }) = server.host.connections.take_sending(download)
        else {
            panic!("no response for {name}");
        };
        let zip = archive::Archive::inspect(response.into_body()).expect("a zip file");
        assert_eq!(zip.names().count(), 2);
    }
}

#[test]
fn logout_ends_a_heavy_read_that_waits() {
    let mut server = Server::start();
    for line in LISTS {
        let token = log_in_as(&mut server, "nacos", "simulated");
        let read = server.send_to(Login::Required, Some(&token), Call::http(line, ""));
        let job = server.take_work(WorkLane::Heavy);
        let logout = Call::http("POST /v1/logout", "");
        server.call_as(Login::Required, Some(&token), logout).expect("a logout");
        server.finish_work(job);
        assert!(server.response(read).expect_err("the login has ended").contains("token"));
    }
}

#[test]
fn heavy_read_reports_the_index_that_it_has_read() {
    let mut server = Server::start();
    for (number, line) in LISTS.into_iter().enumerate() {
        let read = server.send(Call::http(line, ""));
        let job = server.take_work(WorkLane::Heavy);
        server.succeed([Call::http(format!("PUT /v1/configs/late-{number}"), "a")]);
        let applied = server.gauges().applied.0;
        server.finish_work(job);
        let Some(Sending::Http { response, .. }) = server.host.connections.take_sending(read)
        else {
            panic!("no response");
        };
        assert!(String::from_utf8_lossy(response.body()).contains(&format!("late-{number}")));
        assert_eq!(response.headers()[edge::INDEX_HEADER], applied.to_string());
    }
}

#[test]
fn login_does_not_wait_for_a_syntax_check() {
    let mut server = Server::start();
    server.log_in();
    let check = server.send(Call::http("PUT /v1/configs/app.json", "x".repeat(100_000)));
    let login =
        server.send(Call::http("POST /v1/login", r#"{"username":"nacos","password":"wrong"}"#));
    let job = server.take_work(WorkLane::Checks);
    server.settle();
    server.response(login).expect_err("the password is wrong");
    server.finish_work(job);
    assert!(server.response(check).expect_err("not JSON").contains("invalid-syntax"));
}

// A node also asks itself for its part of the warnings.
#[test]
fn forwarded_read_has_its_own_lane_and_expires() {
    for (delay, succeeds) in [(Duration::ZERO, true), (node::REPLY_TIMEOUT / 2, false)] {
        let mut server = Server::start();
        let read = server.send(Call::http("GET /v1/warnings", ""));
        run_heavy_job(&server);
        // The waits in both queues add up.
        server.now = server.now.after(delay);
        server.host.work_done(server.now, server.take_work(WorkLane::General).run());
        assert!(server.host.work.take_from(WorkLane::Heavy).is_none());
        let step = server.take_work(WorkLane::Parts);
        server.now = server.now.after(delay);
        server.host.work_done(server.now, step.run());
        let next = server.host.work.take_from(WorkLane::Parts);
        assert_eq!(next.is_some(), succeeds);
        if let Some(step) = next {
            server.finish_work(step);
            server.response(read).expect("the warnings");
        }
    }
}

#[test]
fn light_forwarded_read_does_not_wait_for_a_heavy_one() {
    let mut server = Server::start();
    server.send(Call::http("GET /v1/warnings", ""));
    run_heavy_job(&server);
    server.host.work_done(server.now, server.take_work(WorkLane::General).run());
    let _running = server.take_work(WorkLane::Parts);
    let light = server.send(Call::http("GET /v1/cluster/agreement", ""));
    server.host.work_done(server.now, server.take_work(WorkLane::General).run());
    server.response(light).expect("the agreement");
}
