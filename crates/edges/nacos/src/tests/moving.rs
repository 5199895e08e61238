//! How a node in a minority sends each SDK away.

use super::*;

fn connected_to_minority(agent: &str) -> TestSession {
    let mut test = TestSession::new(Login::Open);
    test.views.is_in_minority = true;
    test.command("members alive alive down down down");
    test.command("open");
    test.command(&format!(r#"stream ConnectionSetupRequest {{"clientVersion":"{agent}"}}"#));
    test.outputs.clear();
    test
}

fn is_movable(test: &TestSession) -> bool {
    test.session.movable(test.now.instant).is_some()
}

fn is_closed(test: &TestSession) -> bool {
    test.outputs.iter().any(|output| matches!(output, Output::Close(_)))
}

#[test]
fn minority_recommends_no_node_of_its_own_side() {
    let mut test = connected_to_minority("Test:1");
    assert!(is_movable(&test));
    test.command("drain");
    let Some(Output::Stream(request)) = test.poll() else { panic!("the client is not asked") };
    assert_eq!(request, session::setup::reset(1, None));
    assert!(!is_movable(&test));
}

#[test]
fn only_java_gets_time_to_search_for_a_node() {
    for (agent, timeout_ms) in [("Nacos-Java-Client:v3.2.1", 12_000), ("Nacos-Go-Client", 3_000)] {
        let mut test = connected_to_minority(agent);
        test.command("drain");
        test.command(&format!("wait {}", timeout_ms - 1));
        assert!(!is_closed(&test), "{agent}");
        test.command("wait 1");
        assert!(is_closed(&test), "{agent}");
    }
}

#[test]
fn slow_sdk_stays_until_it_has_had_time_to_register() {
    let test = connected_to_minority("Nacos-Python-Client:v3.2.0");
    assert!(!is_movable(&test));
    let later = test.now.instant.after(::naming::SLOW_ORPHAN_LISTED_TIME);
    assert!(test.session.movable(later).is_some());
}
