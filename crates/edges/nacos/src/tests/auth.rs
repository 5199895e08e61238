//! Authentication and authorization: tokens, passwords, logins.

use super::*;

/// A wrong password and an unknown user cause the same sequence of requests to the node, and get
/// the same response.
#[test]
fn failed_login_does_not_reveal_users() {
    let mut test = TestSession::new(Login::Required);
    let transcript = run_script(
        &mut test,
        r"
        user nacos ROLE_ADMIN
        http POST /nacos/v1/auth/users/login?username=nacos | password=wrong
        answer q1 proceed
        answer q2 verified no
        answer q3 attempt-recorded
        http POST /nacos/v1/auth/login?username=nobody&password=x
        answer q4 proceed
        answer q5 verified no
        answer q6 attempt-recorded
        http POST /nacos/v3/auth/user/login | username=nacos&password=x
        answer q7 wait
        http POST /nacos/v1/auth/login | username=nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn&password=x
        ",
    );
    check(
        &transcript,
        r#"
        ask q1 Access(Attempt(LoginAttempt { user: "nacos", address: "10.0.0.9", password: .. }))
        ask q2 Verify { user: "nacos", password: Password(..), hash: Some("hash-of-nacos") }
        ask q3 Access(Attempted { attempt: LoginAttempt { user: "nacos", address: "10.0.0.9", password: .. }, right: false })
        http 1 403 text/plain;charset=UTF-8 | user not found!
        ask q4 Access(Attempt(LoginAttempt { user: "nobody", address: "10.0.0.9", password: .. }))
        ask q5 Verify { user: "nobody", password: Password(..), hash: None }
        ask q6 Access(Attempted { attempt: LoginAttempt { user: "nobody", address: "10.0.0.9", password: .. }, right: false })
        http 2 403 text/plain;charset=UTF-8 | user not found!
        ask q7 Access(Attempt(LoginAttempt { user: "nacos", address: "10.0.0.9", password: .. }))
        http 3 403 text/plain;charset=UTF-8 | too many failed logins: try again in 2 s
        http 4 403 text/plain;charset=UTF-8 | user not found!
        "#,
    );
}

#[test]
fn token_from_login_works_in_every_protocol() {
    let mut test = TestSession::new(Login::Required);
    run_script(&mut test, "user nacos ROLE_ADMIN\nremember nacos secret123");
    test.command("http POST /nacos/v1/auth/login | username=nacos&password=secret123");
    let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
    let body: serde_json::Value = serde_json::from_slice(response.body()).unwrap();
    let token = body["accessToken"].as_str().unwrap().to_owned();
    assert_eq!(body["tokenTtl"], 18_000);
    assert_eq!(body["globalAdmin"], true);
    assert_eq!(body["username"], "nacos");
    assert_eq!(response.headers()["authorization"], format!("Bearer {token}"));
    let list = "/nacos/v1/ns/service/list?pageNo=1&pageSize=10";
    let script = format!(
        "setup
        http GET {list}&accessToken={token}
        http GET {list} accesstoken={token}
        http GET {list} authorization=Bearer_{token}
        unary ServiceListRequest @accessToken={token} {{\"requestId\":\"1\"}}"
    );
    let served = r#"200 application/json stale@7 | {"count":0,"doms":[]}"#;
    let transcript = run_script(&mut test, &script);
    assert_eq!(transcript.matches(served).count(), 3, "{transcript}");
    assert!(transcript.contains(r#"ServiceListResponse {"resultCode":200"#), "{transcript}");
}

#[test]
fn grpc_connection_ends_with_its_api_token() {
    const ENDED: &str = "API token has been revoked";
    let mut test = TestSession::new(Login::Required);
    let (text, token) = access::ApiToken::generate("ci", "secret", 0, None);
    test.views.user("token:ci", "ROLE_ADMIN");
    test.views.access.origins.insert("token:ci".into(), access::Origin::ApiToken(token));
    let script = format!("setup\nunary ServiceListRequest @accessToken={text} {{}}");
    assert!(!run_script(&mut test, &script).contains(ENDED));
    test.views.access.users.remove("token:ci");
    let transcript = run_script(&mut test, "unary HealthCheckRequest {}");
    assert!(transcript.contains(ENDED), "{transcript}");
}

#[test]
fn long_poll_reveals_no_change_after_its_token_is_revoked() {
    let mut test = TestSession::new(Login::Required);
    let (text, token) = access::ApiToken::generate("ci", "secret", 0, None);
    test.views.user("token:ci", "ROLE_ADMIN");
    test.views.access.origins.insert("token:ci".into(), access::Origin::ApiToken(token));
    let poll = format!(
        "http POST /nacos/v1/cs/configs/listener?accessToken={text} long-pulling-timeout=30000 | Listening-Configs=a%02G%021%01"
    );
    run_script(&mut test, &format!("{poll}\nanswer q1 listening\n{poll}\nanswer q2 listening"));
    let allowed = run_script(&mut test, "notify 2 public/G/a 2");
    assert!(allowed.contains("http 1 200") && allowed.contains("a%02G%01"), "{allowed}");
    test.views.access.origins.remove("token:ci");
    test.views.access.users.remove("token:ci");
    let revoked = run_script(&mut test, "notify 3 public/G/a 2");
    assert!(revoked.contains("http 2 200") && !revoked.contains("a%02G%01"), "{revoked}");
}

/// Covers HTTP and gRPC.
#[test]
fn user_without_permission_is_refused() {
    let mut test = TestSession::new(Login::Required);
    let transcript = run_script(
        &mut test,
        r#"
        setup
        user u2 r2
        remember u2 pw
        http POST /nacos/v1/cs/configs?username=u2&password=pw | dataId=x&group=G&content=x
        unary ConfigBatchListenRequest @username=u2 @password=pw {"requestId":"1","listen":true,"configListenContexts":[{"dataId":"x","group":"G"}]}
        http POST /nacos/v1/cs/configs/listener?username=u2&password=pw long-pulling-timeout=30000 | Listening-Configs=a%02G%021%01
        http GET /nacos/v1/auth/users?username=u2&password=pw&search=accurate&pageNo=1&pageSize=10
        "#,
    );
    assert_eq!(transcript.matches("authorization failed!").count(), 4, "{transcript}");
    assert!(!transcript.contains("ask"), "{transcript}");
}

/// If no login is required, a wrong password gets the placeholder token `AUTH_DISABLED`. The
/// correct password gets a real token.
#[test]
fn login_without_auth_accepts_any_password() {
    let transcript = run(r"
        http POST /nacos/v1/auth/login?username=who&password=x
        answer q1 proceed
        answer q2 verified no
        answer q3 attempt-recorded
        user nacos ROLE_ADMIN
        remember nacos pw
        http POST /nacos/v1/auth/login?username=nacos&password=pw
    ");
    assert!(
        transcript.contains(r#"{"accessToken":"AUTH_DISABLED","tokenTtl":18000,"globalAdmin":true,"username":"who"}"#),
        "{transcript}"
    );
    assert!(transcript.contains(r#""tokenTtl":18000,"globalAdmin":true,"username":"nacos"}"#));
    assert_eq!(transcript.matches("AUTH_DISABLED").count(), 1, "{transcript}");
}

#[test]
fn health_endpoints_need_no_login() {
    let transcript = run_with_login(
        "
        http GET /nacos/v1/ns/operator/metrics
        http GET /nacos/v1/ns/ops/metrics
        http GET /nacos/v2/ns/operator/metrics
        http GET /nacos/v2/ns/ops/metrics
        http GET /nacos/v1/ns/operator/metrics?onlyStatus=false
        http GET /nacos/v1/ns/health/server
        http GET /nacos/v1/console/server/state
        ",
    );
    check(
        transcript.split_once("http 7 ").unwrap().0,
        r#"
        http 1 200 application/json | {"status":"UP"}
        http 2 200 application/json | {"status":"UP"}
        http 3 200 application/json | {"code":0,"message":"success","data":{"status":"UP"}}
        http 4 200 application/json | {"code":0,"message":"success","data":{"status":"UP"}}
        ask q1 Naming(Count)
        ask q2 Naming(Count)
        "#,
    );
    assert!(transcript.contains(r#"http 7 200 application/json | {"version":"2.5.1""#));
}

/// Prometheus and curl use basic authentication.
#[test]
fn basic_authentication_is_accepted() {
    let mut test = TestSession::new(Login::Required);
    run_script(&mut test, "user ann ROLE_ADMIN\nremember ann p:w");
    let mut request_status = |header: &str| {
        let request = http::Request::get("/nacos/v1/ns/service/list?pageNo=1&pageSize=10")
            .header("authorization", header)
            .body(Bytes::new());
        let call = test.next_call();
        test.step(Input::Http { call, forwarded: None, request: request.unwrap() });
        let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
        response.status().as_u16()
    };
    assert_eq!(request_status("Basic YW5uOnA6dw=="), 200);
    for wrong in ["Basic", "Basic !", "Basic YW5u", "Basic OnB3", "Digest YW5uOnA6dw=="] {
        assert_eq!(request_status(wrong), 403, "{wrong}");
    }
}

#[test]
fn short_password_error_names_the_setting() {
    let short = "
        http POST /nacos/v1/auth/users | username=u2&password=nacos
        http PUT /nacos/v1/auth/users | username=u2&newPassword=nacos
        http POST /nacos/v1/auth/users/admin | password=nacos
    ";
    let refused = run(short);
    assert_eq!(refused.matches("http").count(), 3, "{refused}");
    assert_eq!(refused.matches("lower the setting min_password_length").count(), 3, "{refused}");
    let mut facts = facts(Login::Open);
    facts.limits.password_chars_min = 5;
    let mut test =
        TestSession { session: Session::new(BEGIN, facts), ..TestSession::new(Login::Open) };
    let accepted = run_script(&mut test, short);
    assert_eq!(accepted.matches("Hash(Password(..))").count(), 3, "{accepted}");
}

#[test]
fn token_that_ends_while_call_waits_for_freshness_is_refused() {
    let mut test = TestSession::new(Login::Required);
    test.views.user("a", "ROLE_ADMIN");
    let token = test.views.access.issue("a", BEGIN.unix_ms, Duration::from_secs(60), "").unwrap();
    let read = format!("http GET /nacos/v1/cs/configs?dataId=a&group=G&accessToken={token}");
    let transcript =
        run_script(&mut test, &format!("fresh no\n{read}\nwait 61000\nanswer q1 fresh"));
    assert!(transcript.starts_with("ask q1 Fresh"), "{transcript}");
    assert!(transcript.contains("token expired!"), "{transcript}");
}

#[test]
fn user_and_password_are_accepted_as_headers() {
    let request = |rest: &str| {
        run_with_login(&format!(
            "user ann ROLE_ADMIN\nremember ann pw\nhttp GET /nacos/v1/auth/users{rest}"
        ))
    };
    assert!(request(" userName=ann password=pw").contains("http 1 200"));
    assert!(request("?username=bob&password=x userName=ann password=pw").contains("http 1 200"));
    assert!(request(" userName=ann password=wrong").starts_with("ask q1"), "it must be verified");
    assert!(request(" userName=ann").contains("http 1 403"));
}

#[test]
fn open_connection_repeats_its_password_without_attempt() {
    let mut test = TestSession::new(Login::Required);
    run_script(&mut test, "user ann ROLE_ADMIN\nremember ann pw\nsetup");
    let query = |password: &str| {
        format!(
            r#"unary ConfigQueryRequest @username=ann @password={password} {{"dataId":"a","group":"g"}}"#
        )
    };
    run_script(&mut test, &query("pw"));
    test.views.verified_passwords.clear();
    for (password, is_attempt) in [("pw", false), ("pw", false), ("guess", true), ("pw", true)] {
        let transcript = run_script(&mut test, &query(password));
        assert_eq!(transcript.contains("Attempt"), is_attempt, "{transcript}");
    }
}
