//! Files as Windows editors and PowerShell save them.

use crate::harness::{Home, Server};
use std::fs;

const INVALID: i32 = 2;
const PASSWORD: &str = "a-long-password";
const CHECK_TLS: &str = "server --check --memory --tls-cert c/n1/tls.crt --tls-key c/n1/tls.key";

fn utf_8(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").into_bytes()
}

fn utf_16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn save_again(home: &Home, file: &str, encode: fn(&str) -> Vec<u8>) {
    home.write(file, encode(&fs::read_to_string(home.path(file)).expect("a text")));
}

#[track_caller]
fn run(home: &Home, line: &str) -> String {
    let (code, _, errors) = home.run(line);
    assert_eq!(code, 0, "{line}: {errors}");
    errors
}

fn with_cluster_files() -> Home {
    let home = Home::new();
    run(&home, "init --tls --dir c n1=127.0.0.1 n2=127.0.0.2 n3=127.0.0.3");
    home
}

#[test]
fn byte_order_mark_is_no_part_of_a_password_or_token() {
    for encode in [utf_8, utf_16] {
        let home = Home::new();
        home.write("password", encode(&format!("{PASSWORD}\r\n")));
        home.write("trine.toml", encode("admin_password_file = 'password'\r\n"));
        let line = "server --file trine.toml --memory --listen-api 127.0.0.1:0 --listen-grpc=";
        let server = Server::start(&home, line);
        assert_eq!(server.run_with("login", PASSWORD).0, 0);
        server.run("login --password-file password");
        server.run("role grant ci nacos");
        home.write("token", encode(&server.run("token create ci --role ci")));
        assert!(server.run("whoami --token-file token").contains("token:ci"));
        home.write("plan", encode(r#"[{"data_id": "app", "content": "a"}]"#));
        server.run("config apply --plan plan");
    }
}

#[test]
fn certificates_and_keys_may_have_a_byte_order_mark() {
    for encode in [utf_8, utf_16] {
        let home = with_cluster_files();
        for file in ["c/n1/tls.crt", "c/n1/tls.key", "c/ca.crt", "c/ca.key", "c/cluster.json"] {
            save_again(&home, file, encode);
        }
        run(&home, &format!("{CHECK_TLS} --tls-client-ca c/ca.crt"));
        run(&home, "init --dir c --renew n1");
    }
}

#[test]
fn private_key_with_a_passphrase_is_named() {
    let home = with_cluster_files();
    let header = "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n";
    for (label, header) in [("ENCRYPTED PRIVATE KEY", ""), ("RSA PRIVATE KEY", header)] {
        let key = format!("-----BEGIN {label}-----\n{header}AAAA\n-----END {label}-----\n");
        home.write("c/n1/tls.key", &key);
        home.write("c/ca.key", &key);
        for line in [CHECK_TLS, "init --dir c --renew n1"] {
            let (code, _, errors) = home.run(line);
            assert!(code == INVALID && errors.contains("has a passphrase"), "{line}: {errors}");
        }
    }
}

#[test]
fn cluster_secret_keeps_its_byte_order_mark() {
    let home = with_cluster_files();
    save_again(&home, "c/cluster-secret", utf_8);
    run(&home, "init --dir c --add n4=127.0.0.4");
    let read = |file| fs::read(home.path(file)).expect("a file");
    assert_eq!(read("c/n4/cluster-secret"), read("c/cluster-secret"));

    let node =
        "server --data data --listen-api 127.0.0.1:0 --listen-grpc= --listen-peer 127.0.0.1:0";
    let marked = format!("{node} --cluster-secret-file c/n4/cluster-secret");
    assert!(run(&home, &format!("{marked} --check")).contains("starts with a byte order mark"));
    let server = Server::start(&home, &marked);
    server.log_in();
    server.run("backup create backup");
    let restore = "backup restore backup --data restored --cluster-secret-file";
    let errors = server.fails(INVALID, &format!("{restore} c/n1/cluster-secret"));
    assert!(errors.contains("byte order mark"), "{errors}");
    server.run(&format!("{restore} c/n4/cluster-secret"));
}

#[test]
fn content_keeps_its_mark_and_properties_fail_the_check() {
    let server = Server::logged_in();
    server.home.write("a.properties", utf_8("a=1"));
    server.home.write("a.yaml", utf_8("a: 1"));
    assert!(server.fails(INVALID, "config apply a.properties").contains("byte order mark"));
    server.run("config apply a.yaml");
    assert_eq!(server.run("config get a.yaml"), "\u{feff}a: 1");
}

#[test]
fn empty_token_file_is_named() {
    let home = Home::new();
    home.write("token", utf_8("\r\n"));
    let (code, _, errors) = home.run("whoami --token-file token");
    assert!(code == INVALID && errors.contains("token: it is empty"), "{errors}");
}

#[test]
fn story_keeps_its_captions_or_names_its_encoding() {
    let home = Home::new();
    home.write("story.txt", utf_16("#en\u{a0}Title\r\n#zh\u{3000}标题\r\n> cluster raft 1\r\n"));
    let (code, output, errors) = home.run("lab run story.txt --lang zh");
    assert!(code == 0 && output.starts_with("标题 "), "{output}{errors}");
    home.write("story.txt", b"#en Caf\xe9\n> cluster raft 1\n");
    let (code, _, errors) = home.run("lab run story.txt");
    assert!(code != 0 && errors.contains("not a text in UTF-8"), "{errors}");
}
