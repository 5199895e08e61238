//! Tests of the command line with a real server of the same binary.

use crate::harness::Server;
use std::fs;

/// Reads a service list like an SDK of version 1.x. This request also subscribes the client to
/// pushes over UDP.
fn poll_as_old_sdk(server: &Server, service: &str) -> String {
    let login = format!(r#"{{"username":"nacos","password":"{}"}}"#, server.password());
    let reply = server.request("POST", "/v1/login", &login).body;
    let reply: serde_json::Value = serde_json::from_str(&reply).expect("JSON");
    let token = reply["token"].as_str().expect("a token");
    let list =
        format!("/nacos/v1/ns/instance/list?serviceName={service}&udpPort=9&accessToken={token}");
    let agent = "user-agent: Nacos-Java-Client:v1.4.8\r\n";
    server.connect().request("GET", &list, agent, "").expect("an answer").body
}

#[test]
fn cluster_commands_need_login_and_valid_arguments() {
    let server = Server::in_memory();
    assert_eq!(server.addresses("grpc"), [], "the gRPC port is disabled");
    assert!(server.fails(4, "cluster members").starts_with("error[unauthenticated]: "));
    server.log_in();
    let cluster = server.json("cluster members");
    assert_eq!(cluster["formation"], "formed");
    assert_eq!(cluster["id"].as_str().map(str::len), Some(16));
    let api = cluster["members"][0]["api"].as_str().expect("an address");
    assert_eq!(format!("http://{api}"), server.url(), "an API on loopback has no other address");
    assert!(server.run("cluster members").starts_with("NODE\tSTATE\tROLE\tLINK\t"));
    assert!(server.run("status").contains("\ncluster\t"));
    assert!(
        server
            .fails(3, "cluster remove no-such-name")
            .starts_with("error[not-found]: there is no member no-such-name")
    );
    server.fails(3, "cluster transfer-leader -- -1");
    server.fails(2, "cluster join-token --ttl 5");
    // The only node is the leader, which cannot be removed.
    let me = cluster["members"][0]["node"].as_str().expect("the node itself").to_owned();
    assert_eq!(cluster["members"][0]["leader"], true);
    assert!(server.fails(5, &format!("cluster remove {me}")).starts_with("error[conflict]"));
    assert!(server.fails(3, "cluster remove n1").starts_with("error[not-found]"));
    assert!(server.fails(5, "cluster transfer-leader n1").starts_with("error[conflict]"));
    let join = server.run("cluster join-token --ttl 2h");
    // The printed command must pass the token in a file, because other users of the machine can
    // read the arguments of a process.
    assert!(join.contains("echo trine-"), "{join}");
    assert!(join.contains("trine server --join ") && !join.contains(" --token "), "{join}");
    let invited = server.json("cluster members");
    let id = invited["tokens"][0]["id"].as_str().expect("an open invitation").to_owned();
    let list = server.run("cluster join-token list");
    assert!(list.lines().nth(1).expect("a row").starts_with(&format!("{id}\tone node\t")));
    server.run(&format!("cluster join-token revoke {id}"));
    server.fails(3, &format!("cluster join-token revoke {id}"));
    server.fails(2, "cluster join-token revoke x");
    assert_eq!(server.run("cluster join-token list").lines().count(), 1);
}

#[test]
fn json_output_covers_messages_and_errors() {
    let server = Server::logged_in();
    for line in [
        "health",
        "cluster verify",
        "cluster warnings",
        "status --wrong",
        "config get none",
        "server --cache-stores 2",
        "logout",
    ] {
        let (code, output, errors) = server.run_with(&format!("{line} -o json"), "");
        assert_eq!(code == 0, !output.is_empty(), "{line}: {errors}");
        let text = output + &errors;
        let documents = serde_json::Deserializer::from_str(&text).into_iter::<serde_json::Value>();
        let documents: Vec<_> = documents.collect::<Result<_, _>>().expect(&text);
        assert!(
            documents.iter().all(serde_json::Value::is_object) && !documents.is_empty(),
            "{text}"
        );
    }
}

#[test]
fn next_server_answers_if_the_first_is_down() {
    let server = Server::logged_in();
    // Nothing listens on port 1.
    let servers = format!("--server 127.0.0.1:1,{}", server.url());
    server.run(&format!("config put app --content a {servers}"));
    assert_eq!(server.run(&format!("config get app {servers}")), "a");
    server.fails(1, &format!("health {servers}"));
}

#[test]
fn login_stores_token_and_logout_removes_it() {
    let server = Server::in_memory();
    assert!(server.fails(4, "status").starts_with("error[unauthenticated]: "));
    let (code, _, errors) = server.run_with("login", "not the password\n");
    assert_eq!(code, 4);
    assert!(errors.starts_with("error[wrong-password]: "), "{errors}");
    assert_eq!(server.run_with("login", "\n").0, 2);
    server.log_in();
    let status = server.json("status");
    assert_eq!(status["state"], "ready");
    assert_eq!(status["auth"], true);
    server.run("logout");
    server.fails(4, "status");
    // The health check needs no token.
    server.run("health");
    server.run("health --live");
    let errors = server.fails(1, "health --server 127.0.0.1:1");
    assert!(errors.starts_with("error[unreachable]: "), "{errors}");
}

#[test]
fn account_commands_create_user_with_permission() {
    let server = Server::in_memory();
    assert!(server.run("whoami").contains("user\tnot logged in\n"));
    server.fails(4, "user list");
    server.log_in();
    assert_eq!(server.run_with("user put orders", "too few\n").0, 2);
    assert_eq!(server.run_with("user put orders", "first password\n").0, 0);
    // The first grant fails, because a role exists only after it was granted to a user.
    server.fails(3, "permission grant developer public:*:* r");
    server.run("role grant developer orders");
    server.run("permission grant developer public:*:* r");
    assert!(server.run("role list").contains("developer\torders\t1\n"));
    assert!(server.run("permission list").contains("developer\tpublic:*:*\tr\n"));
    assert!(server.fails(5, "user delete nacos").contains("there must always be an administrator"));

    assert_eq!(server.run_with("login orders", "first password\n").0, 0);
    let me = server.run("whoami");
    assert!(me.contains("user\torders\n") && me.contains("all configs of public\tread\n"), "{me}");
    server.run("config list");
    server.fails(4, "config put app --content x");
    server.fails(4, "user list");
    assert_eq!(server.run_with("user password", "wrong password\nsecond password\n").0, 4);
    assert_eq!(server.run_with("user password", "first password\nsecond password\n").0, 0);
    assert_eq!(server.run_with("login orders", "first password\n").0, 4);
    assert_eq!(server.run_with("login orders", "second password\n").0, 0);

    server.log_in();
    server.run("user delete orders");
    assert!(!server.run("user list").contains("orders"));
}

#[test]
fn config_commands_publish_compare_and_remove() {
    let server = Server::logged_in();
    let (code, _, errors) = server.run_with("config put app --type yaml --tags a,b", "a: 1\n");
    assert_eq!(code, 0, "{errors}");
    assert_eq!(server.run("config get app"), "a: 1\n", "the very bytes");
    let md5 = "0cc175b9c0f1b6a831c399e269772661";
    let errors = server.fails(5, &format!("config put app --content x --if-md5 {md5}"));
    assert!(errors.starts_with("error[cas-conflict]: "), "{errors}");
    server.run("config put app --content a:2");
    let now = server.json("config get app");
    assert_eq!((&now["type"], &now["tags"]), (&"yaml".into(), &"a,b".into()), "they stay");
    let list = server.run("config list --contains ap");
    assert!(list.lines().nth(1).expect("a row").starts_with("DEFAULT_GROUP\tapp\tyaml\t3\t"));
    let history = server.run("config history app");
    let rows: Vec<Vec<&str>> =
        history.lines().skip(1).map(|row| row.split('\t').collect()).collect();
    assert_eq!((rows[0][1], rows[1][1], rows[0][3]), ("update", "insert", "nacos"));
    assert_eq!(server.run(&format!("config history app --revision {}", rows[1][0])), "a: 1\n");
    let explanation = server.run("explain config app");
    assert!(explanation.contains("a write was refused: "), "{explanation}");
    assert!(
        explanation.lines().last().expect("a sentence").contains("has public/DEFAULT_GROUP/app")
    );
    server.run("config delete app");
    // The condition `--if-md5` fails, because the config was deleted.
    let errors = server.fails(5, &format!("config put app --content x --if-md5 {md5}"));
    assert!(errors.contains("does not exist"), "{errors}");
    server.fails(3, "config get app");
    server.fails(3, "config delete app");
    server.fails(2, "config get app --consistency never");
}

#[test]
#[cfg(target_os = "linux")]
fn output_to_full_disk_fails_the_command() {
    let server = Server::logged_in();
    let full = fs::File::create("/dev/full").expect("Linux has it");
    let output = server.command("status").stdout(full).output().expect("it ends");
    assert_eq!(output.status.code(), Some(1));
    assert!(output.stderr.starts_with(b"error[output]: "), "{output:?}");
}

#[test]
fn events_are_printed_as_they_happen() {
    let server = Server::logged_in();
    server.run("config put first --content a");
    let mut events = server.spawn_command("events --since 2026-01-01T00:00:00Z");
    let mut next = |subject: &str| loop {
        let line = events.output_line();
        if line.contains(subject) {
            break line;
        }
    };
    assert!(next("config public/DEFAULT_GROUP/first").contains("published as revision"));
    server.run("config put second --content a");
    next("config public/DEFAULT_GROUP/second");
}

#[test]
fn config_put_derives_type_from_data_id() {
    let server = Server::logged_in();
    server.run("config put n.yml --content a:1");
    server.run("config put n.json --type text --content {}");
    let list = server.run("config list");
    assert!(list.contains("\tn.yml\tyaml\t") && list.contains("\tn.json\ttext\t"), "{list}");
}

#[test]
fn config_put_over_limit_names_limit_and_setting() {
    let server = Server::logged_in();
    let (code, _, errors) = server.run_with("config put big", &"x".repeat(27 << 20));
    assert_eq!(code, 2, "{errors}");
    assert!(errors.starts_with("error[too-large]: nothing was done\n"), "{errors}");
    assert!(errors.contains(" bytes\n") && errors.contains("`--limits-config-body`"), "{errors}");
}

#[test]
fn config_apply_changes_all_configs_or_none() {
    let server = Server::logged_in();
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = |name: &str, text: &str| {
        let path = folder.path().join(name);
        fs::write(&path, text).expect("it is ours");
        path.display().to_string()
    };
    let (one, two) = (file("one.yaml", "a: 1"), file("two.json", "{}"));
    server.run("config put old --content x");
    let errors = server.run_with(&format!("config apply {one} {two} --remove old"), "").2;
    assert!(errors.starts_with("3 configs applied together, revision "), "{errors}");
    assert_eq!(server.run("config get one.yaml"), "a: 1");
    let list = server.run("config list");
    assert!(list.contains("\ttwo.json\tjson\t") && !list.contains("\told\t"), "{list}");
    let plan = file(
        "plan.json",
        r#"[{"data_id":"new","content":"n"},{"data_id":"one.yaml","content":"b","cas_md5":""}]"#,
    );
    let errors = server.fails(5, &format!("config apply --plan {plan}"));
    assert!(errors.contains("public/DEFAULT_GROUP/one.yaml has changed"), "{errors}");
    server.fails(3, "config get new");
    server.fails(2, "config apply");
    server.fails(2, "config apply /nowhere/at/all");
}

#[test]
fn config_plan_and_gray_show_who_gets_what() {
    let server = Server::logged_in();
    server.run("config put app.yaml --content a:");
    let folder = tempfile::tempdir().expect("a temporary directory");
    let path = folder.path().join("app.yaml");
    fs::write(&path, "a: 1\nb: 2\n").expect("it is ours");
    let (_, plan, errors) = server.run_with(&format!("config plan {}", path.display()), "");
    assert!(plan.contains("\tapp.yaml\tb\tadded\t\t2\n"), "{plan}");
    assert_eq!(errors, "app.yaml: 0 clients receive it\n");
    assert_eq!(server.run("config get app.yaml"), "a:", "nothing was published");
    assert_eq!(server.run("config listeners app.yaml").lines().count(), 1, "only the heading");
    let list = server.run("config list --listeners");
    assert!(list.ends_with("\t0\t0\n"), "{list}");

    let outdated = r#"[{"data_id":"app.yaml","content":"b","cas_md5":""}]"#;
    fs::write(&path, outdated).expect("it is ours");
    let (code, _, errors) = server.run_with(&format!("config plan --plan {}", path.display()), "");
    assert_eq!(code, 5, "`apply` would be refused: {errors}");

    server.fails(2, "config gray put app.yaml --content a:2");
    server.run("config gray put app.yaml --content a:2 --ips 10.0.0.1,10.0.0.2");
    server.run("config gray put app.yaml --content a:3 --tag blue");
    let versions = server.run("config gray list app.yaml");
    assert!(versions.contains("beta\t10.0.0.1,10.0.0.2\t3\t"), "{versions}");
    server.run("config gray delete app.yaml");
    server.fails(3, "config gray delete app.yaml");
    server.run("config gray publish app.yaml --tag blue");
    assert_eq!(server.run("config get app.yaml"), "a:3");
    assert_eq!(server.run("config gray list app.yaml").lines().count(), 1, "only the heading");
    server.fails(3, "config get app.yaml --at 2020-01-01T00:00:00Z");
    server.fails(2, "config get app.yaml --at 2999-01-01T00:00:00Z");
    let config = server.json("config get app.yaml");
    let changed = config["modified_at"].as_str().expect("a time");
    assert_eq!(server.run(&format!("config get app.yaml --at {changed}")), "a:3");
}

#[test]
fn config_rollout_publishes_in_steps_or_rolls_back() {
    let server = Server::logged_in();
    server.run("config put app --content old");
    server.fails(3, "config rollout status app");
    let progress =
        server.run("config rollout start app --content new --steps 50,100 --interval 1s");
    // Checks only the last line, because a slow command may not print every step of the rollout.
    assert!(progress.ends_with("  published to all clients\n"), "{progress}");
    assert_eq!(server.run("config get app"), "new");

    server.fails(3, "config rollout start app --content newer --guard web");
    server.run("instance put web 10.0.0.7:80 --once");
    let mut start = server.spawn_command("config rollout start app --content newer --guard web");
    while !start.output_line().contains("10% of the clients") {}
    server.fails(5, "config rollout start app --content newest");
    server.run("instance delete web 10.0.0.7:80");
    assert!(start.output_line().ends_with("  rolled back by its guard, unhealthy instances: 1"));
    let (code, _, error) = start.finish();
    assert_eq!(code, 1, "{error}");
    assert!(error.starts_with("error[guard-failed]: "), "{error}");

    server.run("config rollout start app --content newer --no-wait");
    let status = server.run("config rollout status app");
    assert_eq!(status.lines().count(), 1, "it does not wait for the end: {status}");
    server.run("config rollout stop app");
    let (code, _, errors) = server.run_with("config rollout status app --wait", "");
    assert_eq!(code, 5, "{errors}");
    server.fails(3, "config rollout stop app");
    assert_eq!(server.run("config get app"), "new");

    let history = server.run("config history app");
    let changes = history.lines().skip(1).map(|row| row.split('\t').nth(1).expect("a change"));
    let (started, rolled_back) = ("rollout started", "rollout rolled back");
    let expected =
        [rolled_back, started, rolled_back, started, "rollout published to all", started, "insert"];
    assert_eq!(changes.collect::<Vec<_>>(), expected);
    let explanation = server.run("explain config app");
    assert!(explanation.contains("\trollout rolled back at revision "), "{explanation}");
    assert!(!explanation.contains("\tremoved at revision "), "{explanation}");
}

#[test]
fn exported_configs_can_be_imported_again() {
    let server = Server::logged_in();
    server.run("config put a.yaml --content a:1 --tags x");
    server.run("config put b --content b -g other");
    let folder = tempfile::tempdir().expect("a temporary directory");
    let archive = folder.path().join("all.zip").display().to_string();
    server.run(&format!("config export {archive}"));
    server.run("config put a.yaml --content a:2");
    server.run("config delete b -g other");

    server.fails(5, &format!("config import {archive}"));
    server.run(&format!("config import {archive} --policy skip"));
    assert_eq!(server.run("config get b -g other"), "b");
    assert_eq!(server.run("config get a.yaml"), "a:2", "it was skipped");
    server.run(&format!("config import {archive} --policy overwrite"));
    assert_eq!(server.run("config get a.yaml"), "a:1");
    server.fails(3, &format!("config import {archive} -n missing"));
    fs::write(&archive, "no archive").expect("it is ours");
    server.fails(2, &format!("config import {archive}"));
}

#[test]
fn lock_commands_acquire_wait_and_release() {
    let server = Server::logged_in();
    let token = server.run("lock acquire job --owner alice --ttl 60s");
    let token: u64 = token.trim().parse().expect("the token, and nothing else");
    assert!(server.fails(5, "lock acquire job --owner bob").starts_with("error[held]: "));
    server.fails(5, "lock run job -- true");
    let list = server.run("lock list --contains jo");
    assert!(list.contains(&format!("job\talice\t{token}\t60000\t")), "{list}");
    let waiting = server.spawn_command("lock run job --wait 60s -- printenv TRINE_FENCING_TOKEN");
    server.run(&format!("lock release job {token}"));
    let (code, output, errors) = waiting.finish();
    assert_eq!(code, 0, "{errors}");
    let later: u64 = output.trim().parse().expect("a token");
    assert!(later > token, "{later} after {token}");
    assert!(server.fails(5, &format!("lock release job {token}")).starts_with("error[not-held]: "));
    assert!(server.fails(3, "lock get job").starts_with("error[not-found]: "));
    let explanation = server.run("explain lock job");
    let mut lines = explanation.lines();
    for what in ["granted to alice with token ", "released (token ", "granted to "] {
        assert!(
            lines.any(|line| line.contains(what)),
            "{what} is missing or out of order:\n{explanation}"
        );
    }
    assert!(
        explanation
            .lines()
            .last()
            .expect("a sentence")
            .contains(" the lock job as free: the lease of "),
        "{explanation}"
    );
    // `lock run` exits with the code of the command that it runs. `grep` without arguments exits
    // with 2.
    let (code, _, _) = server.run_with("lock run job -- grep", "");
    assert_eq!(code, 2);
    server.fails(2, "lock run job -- /nowhere/at/all");
    assert!(!server.run("lock list").contains("job"), "it was released all the same");
}

#[test]
fn lock_run_stops_command_when_lock_is_lost() {
    let server = Server::logged_in();
    let running = server.spawn_command("lock run job --ttl 600ms -- sleep 600");
    while !server.run("lock list").contains("job") {}
    server.run("lock release job --force");
    let (code, _, errors) = running.finish();
    assert_eq!(code, 5, "{errors}");
    assert!(
        errors.contains("the lock job is lost") && errors.contains("error[lock-lost]: "),
        "{errors}"
    );
}

#[test]
fn instance_put_registers_until_interrupted() {
    let server = Server::logged_in();
    let mut put = server.spawn_command("instance put web 10.0.0.7:80 -m zone=a");
    let message = put.error_line();
    assert_eq!(message, "registered 10.0.0.7:80 of web; sending beats until interrupted");
    let listed = server.run("instance list web");
    assert!(listed.contains("10.0.0.7:80\tDEFAULT\thealthy\t1\tephemeral\tzone=a"), "{listed}");
    let explanation = server.run("explain instance web 10.0.0.7:80");
    let sentence = explanation.lines().last().expect("a sentence");
    assert!(
        sentence.contains(" lists 10.0.0.7:80 of public/DEFAULT_GROUP@@web since "),
        "{explanation}"
    );
    let mut watch = server.spawn_command("service watch web");
    assert!(watch.output_line().ends_with("  + 10.0.0.7:80 DEFAULT healthy weight 1"));
    put.signal("INT");
    assert_eq!(put.finish().0, 0);
    assert!(watch.output_line().ends_with("  - 10.0.0.7:80 DEFAULT healthy weight 1"));
    let explanation = server.run("explain instance web 10.0.0.7:80");
    let sentence = explanation.lines().last().expect("a sentence");
    assert!(sentence.contains(" does not list 10.0.0.7:80 "), "{explanation}");
    assert!(sentence.contains(": it was deregistered at "), "{explanation}");
    server.fails(3, "instance get web 10.0.0.7:80");
    assert_eq!(server.run("instance history web 10.0.0.7:80").lines().count(), 3);
}

#[test]
fn instance_changes_outlast_its_registration() {
    let server = Server::logged_in();
    server.run("instance put web 10.0.0.7:80 --once -m zone=a");
    let changed = server.run("instance weight web 10.0.0.7:80 0.5");
    assert!(changed.contains("10.0.0.7:80\tDEFAULT\thealthy\t0.5\t"), "{changed}");
    server.run("instance metadata web 10.0.0.7:80 zone=b by=me");
    server.run("instance disable web 10.0.0.7:80");
    server.run("instance put web 10.0.0.7:80 --once -m zone=a");
    let listed = server.run("instance list web");
    assert!(listed.contains("\tdisabled\t0.5\tephemeral\tby=me zone=b"), "{listed}");
    server.run("instance metadata web 10.0.0.7:80");
    let enabled = server.run("instance enable web 10.0.0.7:80");
    assert!(enabled.contains("\thealthy\t0.5\tephemeral\tzone=a"), "{enabled}");
    let history = server.run("instance history web 10.0.0.7:80");
    for change in ["weight 0.5", "metadata", "disabled", "enabled"] {
        let event = format!("\tedited by an operator: {change}\t");
        assert!(history.contains(&event), "{change}: {history}");
    }
    server.fails(3, "instance disable web 10.0.0.8:80");
    server.fails(2, "instance weight web 10.0.0.7:80 10001");
    // A drain that is kept can be ended while the instance is gone.
    server.run("drain web 10.0.0.7:80 --last --keep");
    server.run("instance delete web 10.0.0.7:80");
    server.run("instance enable web 10.0.0.7:80");
    server.fails(3, "instance enable web 10.0.0.7:80");
    server.run("instance put web 10.0.0.7:80 --once");
    assert!(server.run("instance list web").contains("\thealthy\t"));
}

#[test]
fn drain_succeeds_only_if_all_callers_confirm() {
    let server = Server::logged_in();
    server.run("instance put web 10.0.0.7:80 --once");
    let errors = server.fails(5, "drain web 10.0.0.7:80");
    assert!(
        errors.contains("no other instance of public/DEFAULT_GROUP@@web takes traffic"),
        "{errors}"
    );
    server.run("instance put web 10.0.0.9:80 --once");
    let mut watch = server.spawn_command("service watch web");
    watch.output_line();
    let (code, output, errors) = server.run_with("drain web 10.0.0.7:80 --settle 10ms", "");
    assert_eq!(code, 0, "{errors}");
    assert!(output.contains("confirmed  127.0.0.1:"), "{output}");
    assert!(
        errors.ends_with("drained 10.0.0.7:80: every caller has a list without it (1)\n"),
        "{errors}"
    );

    // A 1.x client subscribes by polling once. It never confirms a newer list, so the drain must
    // time out.
    server.run("instance enable web 10.0.0.7:80");
    let subscribed = poll_as_old_sdk(&server, "web");
    assert!(subscribed.contains("10.0.0.7"), "{subscribed}");
    let (code, _, errors) = server.run_with("drain web 10.0.0.7:80 --timeout 300ms", "");
    assert_eq!(code, 7, "{errors}");
    assert!(errors.starts_with("error[not-drained]: "), "{errors}");
    assert!(errors.contains("Nacos-Java-Client:v1.4.8"), "it names the caller: {errors}");
    let subscribers = server.run("service subscribers web");
    assert!(subscribers.contains("\tNacos-Java-Client:v1.4.8\t"), "{subscribers}");
    assert!(subscribers.contains("\tudp\told\n"), "{subscribers}");
    let members = server.json("cluster members");
    let member = &members["members"][0];
    assert_eq!((&member["clients"], &member["streams"]), (&1.into(), &0.into()), "{member}");
    assert!(member["subscriptions"].as_u64() > Some(0), "{member}");
    server.fails(3, "drain web 10.0.0.8:80");
}

#[test]
fn explain_without_a_cluster_name_finds_the_instance() {
    let server = Server::logged_in();
    server.run("instance put web 10.0.0.7:80 --cluster east --once");
    let found = server.run("explain instance web 10.0.0.7:80");
    assert!(found.contains(" lists 10.0.0.7:80 "), "{found}");
    let missing = server.run("explain instance web 10.0.0.7:80 --cluster DEFAULT");
    assert!(missing.contains("under the cluster name east"), "{missing}");
}

#[test]
fn namespace_and_service_commands_create_and_delete() {
    let server = Server::logged_in();
    server.run("ns put team --name Team");
    assert!(server.run("ns list").contains("team\tTeam\t"));
    server.fails(5, "ns put public");
    server.run("service put empty -n team");
    assert!(server.run("service list -n team").contains("DEFAULT_GROUP\tempty\t0\t0\t"));
    server.run("service delete empty -n team");
    server.fails(3, "service delete empty -n team");
    server.run("ns delete team");
    server.fails(3, "ns get team");
}

#[test]
fn usage_error_and_missing_server_have_own_exit_codes() {
    let mut server = Server::in_memory();
    assert!(server.fails(2, "confg list").contains("config"), "it says what was meant");
    assert!(server.fails(2, "config get app --token-file /no/such/file").contains("/no/such/file"));
    server.process.kill();
    let errors = server.fails(6, "status -o json");
    let problem: serde_json::Value = serde_json::from_str(&errors).expect("JSON");
    assert_eq!(problem["code"], "unreachable");
}
