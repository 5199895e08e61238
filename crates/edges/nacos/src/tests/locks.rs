//! Locks over gRPC: `LockOperationRequest`.

use super::*;

#[test]
fn grant_of_a_silent_waiter_is_released() {
    let acquire = r#"{"lockInstance":{"key":"a","lockType":"REENTRANT","owner":"u","waitTime":9},"lockOperationEnum":"ACQUIRE"}"#;
    let waits = "wait 500\n".repeat(25);
    let script = format!(
        "setup\nunary LockOperationRequest {acquire}\nanswer q1 lock-held\nanswer q2 granted\n{waits}"
    );
    let transcript = run(&script);
    assert_eq!(transcript.matches("AVAILABLE").count(), 20);
    assert!(transcript.contains(r#"Lock(Cancel { key: "a", id: RequestId(2) })"#), "{transcript}");
}

#[test]
fn lock_needs_its_own_permission() {
    let mut test = TestSession::new(Login::Required);
    let grants =
        [("all", "grpc/lock"), ("one", "lock/a*"), ("other", "lock/b"), ("ns", "public:*:*")];
    for (name, resource) in grants {
        test.views.user(name, name);
        let right = access::Permission { resource: resource.into(), action: "rw".into() };
        test.views.access.permissions.entry(name.into()).or_default().insert(right);
        test.views.verified_passwords.push((name.into(), "pw".into()));
    }
    for (name, allowed) in [("all", true), ("one", true), ("other", false), ("ns", false)] {
        let line = format!(
            r#"unary LockOperationRequest @username={name} @password=pw {{"requestId":"1","lockInstance":{{"key":"ab","lockType":"NACOS_LOCK"}},"lockOperationEnum":"RELEASE"}}"#
        );
        let transcript = run_script(&mut test, &format!("setup\n{line}"));
        assert_eq!(transcript.contains("Lock(Release"), allowed, "{name}: {transcript}");
        assert_eq!(transcript.contains("authorization failed!"), !allowed, "{name}: {transcript}");
    }
}
