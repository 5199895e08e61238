//! Stories in the terminal, in a file, and over HTTP.

use super::send;
use crate::harness::{Home, Server};
use serde_json::{Value, json};
use std::fs;

#[test]
fn story_of_a_user_is_a_test() {
    let (home, folder) = (Home::new(), tempfile::tempdir().expect("a folder"));
    let (file, page) = (folder.path().join("mine.txt"), folder.path().join("mine.html"));
    let run = |text: Option<&str>, options: &str| {
        text.into_iter().for_each(|text| fs::write(&file, text).expect("written"));
        home.run(&format!("lab run {}{options}", file.display()))
    };
    let story = "> cluster raft 3\n> write n2 a\n> until answer\nn2 refused\n#en </script>\n";
    let (code, _, errors) = run(Some(story), "");
    assert!(
        code == 1 && errors.contains("line 3") && errors.contains("but got `n2 ok`"),
        "{errors}"
    );
    assert_eq!(run(None, " --record").0, 0);
    assert_eq!(fs::read_to_string(&file).expect("read"), story.replace("refused", "ok"));
    let (code, printed, _) = run(None, &format!(" --html {}", page.display()));
    assert!(code == 0 && printed.contains("n2 ok") && printed.contains("</script>"), "{printed}");
    let page = fs::read_to_string(page).expect("read");
    assert!(page.contains(r#""en":"\u003c/script>""#));

    let (code, _, errors) = run(Some("> cluster raft 3\n> kil n1\n"), "");
    assert!(
        code == 2 && errors.contains("line 2") && errors.contains("did you mean `kill`?"),
        "{errors}"
    );
    let (code, _, errors) = home.run("lab run saly");
    assert!(code == 3 && errors.contains("did you mean `sally`?"), "{errors}");
    assert_eq!(home.run("lab compare --nodes 4").0, 2);
}

#[test]
fn story_is_replayed_with_another_engine() {
    let home = Home::new();
    let (code, printed, _) = home.run("lab run bob-and-tom --consensus zab");
    assert!(code == 0 && printed.contains("n1 leader epoch="), "{printed}");
    assert!(!printed.contains("term"), "{printed}");
    let (code, _, notes) = home.run("lab run star --consensus zab");
    assert!(code == 0 && notes.contains("`not within` is not a failure"), "{notes}");
    let (code, _, errors) = home.run("lab run rumour --consensus zab");
    assert!(code == 2 && errors.contains("is not about consensus"), "{errors}");
}

#[test]
fn route_and_command_give_the_same_trace() {
    let home = Home::new();
    let lab = Server::start(&home, "lab serve --listen 127.0.0.1:0");
    let post = |path, body: Value| {
        let (status, body) = send(lab.address("lab"), "POST", path, "", &body.to_string());
        (status, serde_json::from_str::<Value>(&body).expect("JSON"))
    };
    let printed: Value = serde_json::from_str(&home.run("lab run sally -o json").1).expect("JSON");
    assert_eq!(post("/v1/lab/runs", json!({ "story": "sally" })), (200, printed.clone()));
    let (_, branched) = post(
        "/v1/lab/runs",
        json!({ "text": printed["text"], "then": { "at": 9.5, "line": "kill n1" } }),
    );
    assert!(branched["text"].as_str().expect("a text").contains("ms\n> kill n1\n"), "{branched}");
    for (path, body, status) in [
        ("/v1/lab/runs", json!({}), 400),
        ("/v1/lab/runs", json!({ "story": "nothing" }), 404),
        ("/v1/lab/runs", json!({ "text": "> cluster raft 99" }), 400),
        ("/v1/lab/runs", json!({ "story": "sally", "then": { "at": -1, "line": "heal" } }), 400),
        ("/v1/lab/comparisons", json!({ "nodes": 4, "network": "lan" }), 400),
    ] {
        assert_eq!(post(path, body.clone()).0, status, "{body}");
    }
}

#[test]
fn default_comparison_runs_no_simulation() {
    let home = Home::new();
    let (code, printed, progress) = home.run("lab compare");
    assert_eq!((code, progress.as_str()), (0, ""));
    assert!(printed.contains("Gossip") && !printed.contains("fallback"), "{printed}");
    assert!(home.run("lab compare --stale-reads").1.contains("Raft + fallback"));
}
