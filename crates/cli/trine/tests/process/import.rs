//! `--import`, and the refusal to found an empty cluster, on one machine. `cluster::import` has
//! several.

use crate::harness::{Home, Server};
use std::{fs, net::TcpListener};

pub const DUMP: &str = include_str!("../../../migrate/tests/nacos-2.5.sql");
/// An SDK's request for a config in the dump, and its content.
pub const APP: &str = "/nacos/v1/cs/configs?dataId=app.yaml&group=DEFAULT_GROUP";
pub const APP_CONTENT: &str = "name: it's\nport: 2\n";

const SERVER: &str = "server --listen-api 127.0.0.1:0 --data data --file mysql.properties";

pub fn write_files(home: &Home) {
    home.write("dump.sql", DUMP);
    home.write("mysql.properties", "spring.sql.init.platform=mysql\n");
}

fn home() -> Home {
    let home = Home::new();
    write_files(&home);
    home
}

fn start(home: &Home, flags: &str) -> Server {
    Server::start(home, &format!("{SERVER} --auth off {flags}"))
}

#[test]
fn mysql_settings_refuse_an_empty_cluster_but_not_a_restore() {
    let home = home();
    let (code, _, errors) = home.run(SERVER);
    assert!(code == 1 && errors.contains("--import FILE"), "{errors}");
    let other = Server::start(
        &home,
        "server --listen-api 127.0.0.1:0 --memory --auth off --import dump.sql",
    );
    other.run("backup create saved");
    other.stop();
    let (code, _, errors) = home.run("backup restore saved --data data");
    assert_eq!(code, 0, "{errors}");
    assert_eq!(start(&home, "").request("GET", APP, "").body, APP_CONTENT);
}

#[test]
fn import_has_all_data_and_shows_a_generated_password() {
    let server = Server::start(&home(), &format!("{SERVER} --import dump.sql"));
    server.log_in();
    assert_eq!(server.json("migrate dump.sql --dry-run")["plan"], serde_json::json!([]));
}

#[test]
fn password_of_the_dump_is_kept_unless_the_settings_have_one() {
    let home = home();
    // With another digest, the hash is no longer that of the default password.
    home.write("dump.sql", DUMP.replace("YirDdFAZ", "AAAAAAAA"));
    home.write("password", "a long password");
    let line = "server --listen-api 127.0.0.1:0 --memory --import dump.sql";
    let server = Server::start(&home, &format!("{line} --auth off"));
    assert!(!server.printed().contains("password"));
    assert_eq!(server.json("migrate dump.sql --dry-run")["plan"], serde_json::json!([]));
    server.stop();
    let server = Server::start(&home, &format!("{line} --admin-password-file password"));
    server.run("login --password-file password");
}

#[test]
fn second_start_keeps_changes_and_warns() {
    let home = home();
    let server = start(&home, "--import dump.sql");
    assert_eq!(server.request("POST", APP, "content=changed").body, "true");
    server.stop();
    for flags in ["--import dump.sql", "--import deleted.sql", ""] {
        let server = start(&home, flags);
        server.wait_printed("ready in");
        assert_eq!(server.request("GET", APP, "").body, "changed");
        let (_, warnings, _) = server.run_with("cluster warnings -o json", "");
        assert_eq!(warnings.contains("import-remains"), !flags.is_empty(), "{warnings}");
    }
    assert_eq!(home.log("server").matches("--import is ignored").count(), 2);
}

#[test]
fn rights_of_a_deleted_user_are_named_and_left_out() {
    let home = home();
    let rights = "INSERT INTO roles VALUES ('gone','readers');\
                  INSERT INTO permissions VALUES ('readers','dev:*:*','r');";
    home.write("dump.sql", [DUMP, rights].concat());
    let server = start(&home, "--import dump.sql");
    assert_eq!(server.request("GET", APP, "").body, APP_CONTENT);
    let (code, _, notes) = server.run_with("migrate dump.sql --yes", "");
    assert_eq!(code, 0, "{notes}");
    for item in ["role readers of user gone: ", "permission dev:*:* r of role readers: "] {
        assert!(home.log("server").contains(item) && notes.contains(item), "{item}: {notes}");
    }
}

#[test]
fn bad_file_leaves_no_data() {
    let home = home();
    home.write("cut.sql", DUMP.split_once("INSERT INTO `users`").expect("it has users").0);
    home.write("one-bad-config.sql", DUMP.replace("db.json", "db json?"));
    home.write("bad.zip", "not an archive");
    for file in ["missing.sql", "cut.sql", "one-bad-config.sql", "bad.zip"] {
        let (code, _, errors) = home.run(&format!("{SERVER} --import {file}"));
        assert!(code == 2 && errors.contains(&format!("{file} was not imported")), "{errors}");
        assert!(!home.path("data").exists(), "{file}");
    }
}

/// The tests of `host::restore_backup` show that a crash at any moment leaves a complete disk, or
/// tables without a log.
#[test]
fn interrupted_import_is_never_served_and_starts_over() {
    let home = home();
    let line = format!("{SERVER} --import dump.sql");
    let killed = Server::spawn(&home, "killed", home.command(&line));
    killed.wait_logged("importing");
    drop(killed);
    assert_eq!(start(&home, "--import dump.sql").request("GET", APP, "").body, APP_CONTENT);

    fs::remove_dir_all(home.path("data")).expect("a directory");
    let disk = storage::Location::Directory(home.path("data"));
    drop(storage::NewDisk::create(disk).expect("an empty directory"));
    let (code, _, errors) = home.run("server --listen-api 127.0.0.1:0 --data data");
    assert!(code == 1 && errors.contains("an import was interrupted"), "{errors}");
    assert_eq!(start(&home, "--import dump.sql").request("GET", APP, "").body, APP_CONTENT);
}

#[test]
fn dev_imports_a_dump_and_server_an_export() {
    let home = home();
    let ports = "--listen-api 127.0.0.1:0 --listen-peer 127.0.0.1:0 --listen-redis 127.0.0.1:0";
    let dev = Server::start(&home, &format!("dev {ports} --import dump.sql"));
    dev.run("config export public.zip");
    drop(dev);
    let server = start(&home, "--import public.zip --import-options --namespace=shop");
    assert_eq!(server.request("GET", &format!("{APP}&tenant=shop"), "").body, APP_CONTENT);
}

#[test]
fn occupied_cache_port_is_reported_before_the_import() {
    let home = home();
    let old_redis = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = old_redis.local_addr().expect("an address");
    let cache = format!("--cache-cluster single --listen-redis {address}");
    let (code, _, errors) = home.run(&format!("{SERVER} --import dump.sql {cache}"));
    assert!(code != 0 && errors.contains(&address.to_string()), "{errors}");
    assert!(!home.path("data").exists());
}
