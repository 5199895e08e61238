//! Details of users, roles and permissions that real clients and scripts depend on. Each test
//! covers one behavior that was recorded from official Nacos. Behaviors in which Trine deviates
//! also have a test.

use super::*;

#[test]
fn account_change_returns_200_with_nacos_text() {
    for (request, answers, text) in [
        (
            "POST /nacos/v1/auth/users | username=u2&password=password2",
            "hashed changed",
            "create user ok!",
        ),
        (
            "PUT /nacos/v1/auth/users | username=u2&newPassword=password3",
            "hashed changed",
            "update user ok!",
        ),
        ("DELETE /nacos/v1/auth/users?username=u2", "changed", "delete user ok!"),
        ("POST /nacos/v1/auth/roles | role=r2&username=u2", "changed", "add role ok!"),
        ("DELETE /nacos/v1/auth/roles?role=r2&username=u2", "changed", "delete role of user ok!"),
        ("DELETE /nacos/v1/auth/roles?role=r2", "changed", "delete role ok!"),
        (
            "POST /nacos/v1/auth/permissions | role=r2&resource=:*:*&action=r",
            "changed",
            "add permission ok!",
        ),
        (
            "DELETE /nacos/v1/auth/permissions?role=r2&resource=:*:*&action=r",
            "changed",
            "delete permission ok!",
        ),
    ] {
        let transcript = answered(request, answers);
        let expected =
            format!(r#"200 application/json | {{"code":200,"message":null,"data":"{text}"}}"#);
        assert!(transcript.trim_end().ends_with(&expected), "{request}: {transcript}");
    }
}

fn answered(request: &str, answers: &str) -> String {
    let mut script = format!("http {request}\n");
    for (number, answer) in answers.split(' ').enumerate() {
        script.push_str(&format!("answer q{} {answer}\n", number + 1));
    }
    run(&script)
}

#[test]
fn delete_of_unknown_account_returns_200() {
    for request in [
        "DELETE /nacos/v1/auth/users?username=nobody",
        "DELETE /nacos/v1/auth/roles?role=none&username=nobody",
        "DELETE /nacos/v1/auth/roles?role=none",
        "DELETE /nacos/v1/auth/permissions?role=none&resource=:*:*&action=r",
    ] {
        let transcript = answered(request, "unknown-account");
        assert!(
            transcript.contains(r#"http 1 200 application/json | {"code":200"#),
            "{transcript}"
        );
    }
}

#[test]
fn create_of_existing_user_is_refused() {
    let transcript =
        answered("POST /nacos/v1/auth/users | username=u2&password=password2", "hashed exists");
    assert!(
        transcript
            .ends_with("http 1 400 text/plain;charset=UTF-8 | caused: user 'u2' already exist!;\n"),
        "{transcript}"
    );
}

#[test]
fn new_user_can_log_in_immediately() {
    let transcript = run_with_login(
        "
        http POST /nacos/v1/auth/login | username=u2&password=password2
        answer q1 proceed
        answer q2 verified no
        answer q3 attempt-recorded
        user u2 r2
        http POST /nacos/v1/auth/login | username=u2&password=password2
        answer q4 proceed
        answer q5 verified yes
        answer q6 attempt-recorded
        ",
    );
    assert!(transcript.contains("http 1 403 "), "{transcript}");
    assert!(
        transcript.contains(r#"http 2 200 application/json | {"accessToken":"#),
        "{transcript}"
    );
    assert!(transcript.contains(r#""globalAdmin":false,"username":"u2"}"#), "{transcript}");
}

/// Creates a session whose views contain the user `u2`, with a role that has only this permission.
fn with_right(resource: &str, action: &str) -> TestSession {
    let mut test = TestSession::new(Login::Required);
    test.command("setup");
    test.command("user u2 r2");
    test.command("remember u2 pw");
    permit(&mut test, resource, action);
    test
}

fn permit(test: &mut TestSession, resource: &str, action: &str) {
    let permission = access::Permission { resource: resource.into(), action: action.into() };
    test.views.access.permissions.entry("r2".into()).or_default().insert(permission);
}

#[test]
fn new_permission_applies_immediately() {
    let mut test = with_right("other:*:*", "rw");
    let get = "http GET /nacos/v1/cs/configs?dataId=a&group=G&tenant=ns1&username=u2&password=pw";
    assert!(run_script(&mut test, get).contains("authorization failed!"));
    permit(&mut test, "ns1:*:*", "r");
    assert!(run_script(&mut test, get).contains("404"), "it may look, and finds nothing");
}

/// Tests `r`, `w` and `rw` over HTTP and gRPC.
#[test]
fn namespace_permission_separates_read_and_write() {
    for (action, reads, writes) in [("r", true, false), ("w", false, true), ("rw", true, true)] {
        let mut test = with_right("ns1:*:*", action);
        let transcript = run_script(
            &mut test,
            r#"
            unary ConfigQueryRequest @username=u2 @password=pw {"dataId":"a","group":"G","tenant":"ns1"}
            unary ConfigPublishRequest @username=u2 @password=pw {"dataId":"a","group":"G","tenant":"ns1","content":"x"}
            http GET /nacos/v2/cs/config?dataId=a&group=G&namespaceId=ns1&username=u2&password=pw
            http POST /nacos/v1/cs/configs?username=u2&password=pw | dataId=a&group=G&tenant=ns1&content=x
            unary ConfigQueryRequest @username=u2 @password=pw {"dataId":"a","group":"G","tenant":"ns2"}
            unary ConfigPublishRequest @username=u2 @password=pw {"dataId":"a","group":"G","content":"x"}
            "#,
        );
        let denied = transcript.matches("authorization failed!").count();
        let expected = 2 + 2 * usize::from(!reads) + 2 * usize::from(!writes);
        assert_eq!(denied, expected, "{action}: {transcript}");
        assert_eq!(transcript.matches("ask ").count(), 2 * usize::from(writes), "{action}");
        assert_eq!(transcript.contains("config data not exist"), reads, "{action}: {transcript}");
    }
}

#[test]
fn denied_grpc_request_returns_error_code_403() {
    let mut test = with_right("ns1:*:*", "r");
    check(
        &run_script(
            &mut test,
            r#"
            unary ConfigQueryRequest @username=u2 @password=pw {"requestId":"1","dataId":"a","group":"G"}
            unary ConfigPublishRequest @username=u2 @password=pw {"requestId":"2","dataId":"a","group":"G","tenant":"ns1","content":"x"}
            unary ConfigRemoveRequest @username=u2 @password=pw {"requestId":"3","dataId":"a","group":"G","tenant":"ns1"}
            "#,
        ),
        r#"
        unary 1 ConfigQueryResponse {"resultCode":500,"errorCode":403,"message":"authorization failed!","requestId":"1","success":false}
        unary 2 ConfigPublishResponse {"resultCode":500,"errorCode":403,"message":"authorization failed!","requestId":"2","success":false}
        unary 3 ConfigRemoveResponse {"resultCode":500,"errorCode":403,"message":"authorization failed!","requestId":"3","success":false}
        "#,
    );
}

#[test]
fn listener_without_read_permission_gets_no_content() {
    let mut test = with_right("ns1:*:*", "w");
    let transcript = run_script(
        &mut test,
        r#"
        config ns1/G/a m1 text secret
        unary ConfigBatchListenRequest @username=u2 @password=pw {"listen":true,"configListenContexts":[{"dataId":"a","group":"G","tenant":"ns1","md5":"0"}]}
        unary ConfigFuzzyWatchRequest @username=u2 @password=pw {"groupKeyPattern":"ns1>>G>>*","watchType":"WATCH","initializing":true}
        notify 0 ns1/G/a m2
        exists ns1/G/b
        unary ConfigQueryRequest @username=u2 @password=pw {"dataId":"a","group":"G","tenant":"ns1"}
        http POST /nacos/v1/cs/configs/listener?username=u2&password=pw | Listening-Configs=a%02G%020%02ns1%01
        "#,
    );
    assert_eq!(transcript.matches("authorization failed!").count(), 4, "{transcript}");
    for never in ["secret", "stream ", "ask ", "changedConfigs"] {
        assert!(!transcript.contains(never), "{never}: {transcript}");
    }
}

/// If a login request contains the token of another user, official Nacos returns this token, even
/// if the password is wrong. Trine ignores the token.
#[test]
fn login_ignores_token_of_another_user() {
    let mut test = TestSession::new(Login::Required);
    run_script(&mut test, "user nacos ROLE_ADMIN\nuser u2 r2\nremember nacos secret123");
    test.command("http POST /nacos/v1/auth/login | username=nacos&password=secret123");
    let Some(Output::Http { response, .. }) = test.poll() else { panic!("no answer") };
    let body: serde_json::Value = serde_json::from_slice(response.body()).unwrap();
    let token = body["accessToken"].as_str().unwrap();
    for path in ["/nacos/v1/auth/login", "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"]
    {
        let mut other = TestSession::new(Login::Required);
        let transcript = run_script(
            &mut other,
            &format!(
                "user nacos ROLE_ADMIN\nuser u2 r2\nhttp POST {path}?accessToken={token} | username=u2&password=wrong\nanswer q1 proceed\nanswer q2 verified no\nanswer q3 attempt-recorded"
            ),
        );
        assert!(transcript.contains(r#"LoginAttempt { user: "u2""#), "{transcript}");
        assert!(transcript.contains("http 1 403 text/plain;charset=UTF-8 | user not found!"));
        assert!(!transcript.contains(token), "{transcript}");
    }
}

/// Trine differs here from official Nacos, whose user list contains the password hashes.
#[test]
fn user_list_contains_no_password_hashes() {
    let transcript = run("
        user ann r
        http GET /nacos/v1/auth/users?search=accurate&pageNo=1&pageSize=9
        http GET /nacos/v1/auth/users?search=blur&username=a*&pageNo=1&pageSize=9
    ");
    assert_eq!(
        transcript.matches(r#""pageItems":[{"username":"ann","password":""}]"#).count(),
        2,
        "{transcript}"
    );
    assert!(!transcript.contains("hash-of"), "{transcript}");
}
