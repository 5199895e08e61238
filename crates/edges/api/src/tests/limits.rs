//! Random requests, and more calls and streams than a connection may have.

use super::scripts::Conversation;
use crate::Input;
use edge::{CallId, Login};
use proptest::prelude::*;
use testkit::run;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]

    #[test]
    fn random_request_never_panics_session(
        path in "/(v1|livez|readyz)(/(login|status|services|configs|namespaces|cluster|members|leader|[%a-z@:.]{0,6})){0,5}",
        query in "[a-z%=&0-9()]{0,20}",
        body in any::<Vec<u8>>(),
        method in prop_oneof!["GET", "PUT", "POST", "DELETE", "PATCH"],
    ) {
        let mut conversation = Conversation::new(Login::Open);
        let uri = format!("{path}?{query}");
        let request = http::Request::builder().method(&*method).uri(uri).body(body.into());
        let Ok(request) = request else { return Ok(()) };
        conversation.step(Input::Http { call: CallId(1), forwarded: None, request });
        // The session must output something: a response, or a request to the node.
        prop_assert_ne!(conversation.output(), "");
    }
}

#[test]
fn connection_at_call_limit_refuses_and_recovers() {
    let mut conversation = Conversation::new(Login::Open);
    for call in 1..=crate::CALLS_MAX {
        run(&mut conversation, &format!("{call} - GET /v1/status"));
    }
    let refused = run(&mut conversation, "999 - GET /v1/status");
    assert!(refused.contains("\"code\":\"overloaded\""), "{refused}");
    run(&mut conversation, "answer q1 status");
    let accepted = run(&mut conversation, "1000 - GET /v1/status");
    assert!(accepted.ends_with("Status\n"), "{accepted}");
}

#[test]
fn stream_above_limit_is_refused() {
    let mut conversation = Conversation::new(Login::Open);
    let mut watch = |number: usize, id: usize| {
        run(&mut conversation, &format!("{number} - GET /v1/configs/app?watch=true"));
        run(&mut conversation, &format!("answer q{id} listening"))
    };
    let answers: Vec<String> = (1..=crate::STREAMS_MAX + 1).map(|n| watch(n, n)).collect();
    let refused = &answers[crate::STREAMS_MAX];
    assert!(refused.contains("\"code\":\"limit\""), "{refused}");
    assert!(refused.contains(&format!("Unlisten {{ listener: {}", crate::STREAMS_MAX + 1)));
    run(&mut conversation, "drop 1");
    run(&mut conversation, "999 - GET /v1/configs/app?watch=true");
    let accepted = run(&mut conversation, &format!("answer q{} listening", crate::STREAMS_MAX + 4));
    assert!(accepted.contains("999 chunk"), "{accepted}");
}
