//! Fuzzy watches of configs.

use super::*;
use crate::routes::grpc;

/// Client with a fuzzy watch. Tracks the config names that it has received, and can confirm or
/// ignore messages.
struct Watcher {
    test: TestSession,
    held: std::collections::BTreeSet<String>,
    finished: bool,
    messages: usize,
}

impl Watcher {
    fn start(configs: usize) -> Self {
        let mut test = TestSession::new(Login::Open);
        test.command("setup");
        for number in 0..configs {
            test.command(&format!("config public/G/d{number:04} 1 text x"));
        }
        let mut watcher =
            Self { test, held: std::collections::BTreeSet::new(), finished: false, messages: 0 };
        watcher.test.command(r#"unary ConfigFuzzyWatchRequest {"groupKeyPattern":"public>>G>>d*","watchType":"WATCH","initializing":true}"#);
        watcher.test.command("answer q1 watching");
        watcher
    }

    /// Processes all messages that the session has ready. If `confirms` is true, confirms each
    /// message, and also processes the messages that the session sends in response.
    fn process_messages(&mut self, confirms: bool) -> String {
        let mut answers = String::new();
        while let Some(output) = self.test.poll() {
            let Output::Stream(payload) = &output else {
                writeln!(answers, "{}", format_output(&output)).unwrap();
                continue;
            };
            let body: serde_json::Value = serde_json::from_slice(grpc::body(payload)).unwrap();
            let text = |value: &serde_json::Value| value.as_str().unwrap().to_owned();
            self.messages += 1;
            if confirms {
                for name in body["contexts"].as_array().into_iter().flatten() {
                    assert_eq!(name["changedType"], "ADD_CONFIG");
                    self.held.insert(text(&name["groupKey"]));
                }
                match body["changeType"].as_str() {
                    Some("ADD_CONFIG") => self.held.insert(text(&body["groupKey"])),
                    Some(_) => self.held.remove(&text(&body["groupKey"])),
                    None => false,
                };
                self.finished |= body["syncType"] == "FINISH_FUZZY_WATCH_INIT_NOTIFY";
                let confirmed = format!("stream Any {{\"requestId\":{}}}", body["requestId"]);
                self.test.command(&confirmed);
            }
        }
        answers
    }
}

/// The response contains the error code that official Nacos 3.0.3 returns.
#[test]
fn config_watch_over_name_limit_sends_first_500_names() {
    let mut watcher = Watcher::start(501);
    let answers = watcher.process_messages(true);
    assert!(answers.contains(r#"ConfigFuzzyWatchResponse {"resultCode":500,"errorCode":50311,"message":"fuzzy watch pattern matched count over limit","success":false}"#), "{answers}");
    assert_eq!((watcher.held.len(), watcher.finished, watcher.messages), (500, true, 26));
    watcher.test.command("exists public/G/d9999");
    watcher.process_messages(true);
    assert_eq!(watcher.held.len(), 500, "beyond the limit nothing is told");
    watcher.test.command("gone public/G/d0007");
    watcher.test.command("exists public/G/d8888");
    watcher.process_messages(true);
    assert!(!watcher.held.contains("d0007+G+public") && watcher.held.contains("d8888+G+public"));
    let mut fewer = Watcher::start(500);
    assert!(!fewer.process_messages(true).contains("50311"));
    assert_eq!((fewer.held.len(), fewer.finished), (500, true));
}

#[test]
fn config_watch_over_pattern_limit_is_refused() {
    let transcript = run(r#"
        setup
        unary ConfigFuzzyWatchRequest {"groupKeyPattern":"public>>G>>a*","watchType":"WATCH","initializing":true}
        answer q1 too-many-patterns
    "#);
    assert!(transcript.contains(r#"unary 1 ConfigFuzzyWatchResponse {"resultCode":500,"errorCode":50310,"message":"fuzzy watch pattern over limit","success":false}"#), "{transcript}");
    assert!(!transcript.contains("stream"), "{transcript}");
}

/// After five attempts nothing more is sent, until something changes or the client repeats its
/// request.
#[test]
fn unconfirmed_watch_message_is_sent_five_times() {
    let mut watcher = Watcher::start(1);
    watcher.process_messages(false);
    for _ in 0..100 {
        watcher.test.command("unary HealthCheckRequest {}");
        watcher.test.command("wait 1000");
        watcher.process_messages(false);
    }
    assert_eq!(watcher.messages, 5);
    watcher.test.command("exists public/G/d0001");
    watcher.process_messages(true);
    assert_eq!((watcher.held.len(), watcher.finished), (2, true), "a change begins anew");
}

#[test]
fn new_stream_repeats_unconfirmed_watch_messages() {
    let mut watcher = Watcher::start(3);
    watcher.process_messages(false);
    watcher.test.command("open");
    watcher.process_messages(true);
    assert_eq!((watcher.held.len(), watcher.finished), (3, true));
}

#[test]
fn invalid_config_pattern_is_refused() {
    for (body, expected) in [
        ("{}", "invalid groupKeyPattern : : namespace>>group>>dataId is taken"),
        (
            r#"{"groupKeyPattern":"a>>b"}"#,
            "invalid groupKeyPattern : a>>b: namespace>>group>>dataId is taken",
        ),
        (r#"{"groupKeyPattern":"a>>>>c","watchType":"WATCH"}"#, "a part is blank"),
        (
            r#"{"groupKeyPattern":"a*>>b>>c","watchType":"WATCH"}"#,
            "Param 'namespaceId/tenant' is illegal",
        ),
        (r#"{"groupKeyPattern":"a>>b c>>c","watchType":"WATCH"}"#, "Param 'group' is illegal"),
        (r#"{"groupKeyPattern":"a>>b>>c/d","watchType":"WATCH"}"#, "Param 'dataId' is illegal"),
        (r#"{"groupKeyPattern":"a>>b>>c","watchType":"LOOK"}"#, "invalid watchType : LOOK"),
        (r#"{"groupKeyPattern":"a>>b>>c"}"#, "invalid watchType : "),
        (
            r#"{"groupKeyPattern":"a>>b>>c","watchType":"WATCH","receivedGroupKeys":7}"#,
            "deserialize",
        ),
    ] {
        let transcript = run(&format!("setup\nunary ConfigFuzzyWatchRequest {body}"));
        assert!(transcript.contains(expected), "{body}: {transcript}");
        assert!(!transcript.contains("ask "), "{body}: {transcript}");
        assert!(transcript.contains(r#""success":false"#), "{body}: {transcript}");
    }
    let many = vec!["\"a+b+c\""; 1_001].join(",");
    let body = format!(
        r#"{{"groupKeyPattern":"a>>b>>c","watchType":"WATCH","receivedGroupKeys":[{many}]}}"#
    );
    let transcript = run(&format!("setup\nunary ConfigFuzzyWatchRequest {body}"));
    assert!(transcript.contains("more than 1000 receivedGroupKeys"), "{transcript}");
}

/// The permission for a pattern covers all names that it matches.
#[test]
fn config_watch_needs_permission_for_whole_pattern() {
    for (pattern, allowed) in [
        ("public>>G>>a*", true),
        ("public>>G>>ab*", true),
        ("public>>G>>*", false),
        ("public>>*>>a*", false),
        ("ns1>>G>>a*", false),
    ] {
        let mut test = TestSession::new(Login::Required);
        test.command("setup");
        test.command("user ann team");
        test.command("remember ann pw");
        let permission =
            access::Permission { resource: "public:G:config/a*".into(), action: "r".into() };
        test.views.access.permissions.entry("team".into()).or_default().insert(permission);
        let request = format!(
            r#"unary ConfigFuzzyWatchRequest @username=ann @password=pw {{"groupKeyPattern":"{pattern}","watchType":"WATCH"}}"#
        );
        let transcript = run_script(&mut test, &request);
        assert_eq!(
            transcript.starts_with("ask q2 Config(Watch"),
            allowed,
            "{pattern}: {transcript}"
        );
        assert_eq!(transcript.contains("authorization failed!"), !allowed, "{pattern}");
    }
}
