//! `trine config export` and `trine config import`.

use crate::harness::Server;
use std::{
    fs,
    os::unix::fs::{MetadataExt, PermissionsExt},
};

const NOT_FOUND: i32 = 3;
const CONFLICT: i32 = 5;

fn messages(server: &Server, line: &str) -> String {
    let (code, _, messages) = server.run_with(line, "");
    assert_eq!(code, 0, "{line}: {messages}");
    messages
}

#[test]
fn import_names_conflicts_first_and_can_be_repeated() {
    let server = Server::logged_in();
    for data_id in ["a", "b", "c"] {
        server.run(&format!("config put {data_id} -g G --content new"));
    }
    server.run("config export all.zip");
    server.run("ns put copy");
    server.run("config put b -g G -n copy --content old");

    let errors = server.fails(CONFLICT, "config import all.zip -n copy");
    assert!(errors.starts_with("conflict G/b: it exists with another content\n"), "{errors}");
    assert!(errors.contains("--policy skip"), "{errors}");
    assert_eq!(server.json("config list -n copy")["count"], 1);

    assert_eq!(
        messages(&server, "config import all.zip -n copy --policy skip"),
        "skipped G/b: it exists with another content\n\
         2 configs imported, 0 unchanged, 1 skipped, 0 failed\n"
    );
    server.run("config delete b -g G -n copy");
    assert_eq!(
        messages(&server, "config import all.zip -n copy"),
        "1 configs imported, 2 unchanged, 0 skipped, 0 failed\n"
    );
}

#[test]
fn import_as_a_request_names_what_it_leaves_out() {
    let server = Server::logged_in();
    server.run("config put kept -g G --content old");
    server.run("ns protect public");
    let item = |name| format!("- {{dataId: {name}, group: G, type: text}}\n");
    let metadata = format!("metadata:\n{}", ["new", "kept", "gone"].map(item).concat());
    let files = [".metadata.yml", "README.md", "G/new", "G/kept"];
    let zip = archive::pack(&files.map(|name| (name.into(), metadata.as_str().into())));
    fs::write(server.home.path("all.zip"), zip).expect("it is ours");

    let notes = messages(&server, "config import all.zip --policy skip --request why");
    let skipped: Vec<_> = notes.lines().filter_map(|it| it.strip_prefix("skipped ")).collect();
    let expected = [
        "README.md: it is not a config",
        "G/gone: it is listed in .metadata.yml, but has no file",
        "G/kept: it exists already",
    ];
    assert_eq!(skipped, expected);
    assert_eq!(server.json("review show 1")["configs"], serde_json::json!(["G/new"]));
}

#[test]
fn export_is_private_and_never_loses_a_good_file() {
    let server = Server::logged_in();
    let path = server.home.path("saved.zip");
    // An empty export may replace an empty file, and another empty export.
    server.home.write("saved.zip", "");
    server.run("config export saved.zip");
    server.run("config export saved.zip");

    server.run("config put a --content secret");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).expect("it is ours");
    let before = fs::metadata(&path).expect("a file");
    assert_eq!(messages(&server, "config export saved.zip"), "1 configs exported to saved.zip\n");
    let after = fs::metadata(&path).expect("a file");
    assert_eq!(after.mode() & 0o777, 0o600);
    assert_ne!(after.ino(), before.ino(), "a write in place could fail halfway");

    let good = fs::read(&path).expect("a file");
    let errors = server.fails(NOT_FOUND, "config export saved.zip --group TYPO");
    assert!(errors.contains("saved.zip was not replaced"), "{errors}");
    assert_eq!(fs::read(&path).expect("a file"), good);
    assert_eq!(server.command("config export -").output().expect("it runs").stdout, good);
}

#[test]
fn export_names_encrypted_configs_and_keeps_their_keys() {
    let server = Server::logged_in();
    server.run("config put cipher-db -g G --content c2VjcmV0 --encrypted-data-key k");
    let notes = messages(&server, "config export all.zip");
    assert!(notes.contains("G/cipher-db is encrypted, so an import into Nacos skips"), "{notes}");
    server.run("ns put copy");
    server.run("config import all.zip -n copy");
    assert_eq!(server.json("config get cipher-db -g G -n copy")["encrypted_data_key"], "k");

    server.run("config put cipher-db -g G -n copy --content c2VjcmV0 --encrypted-data-key other");
    server.fails(CONFLICT, "config import all.zip -n copy");
}
