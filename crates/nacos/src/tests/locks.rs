//! Locks over gRPC: `LockOperationRequest`.

use super::*;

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
