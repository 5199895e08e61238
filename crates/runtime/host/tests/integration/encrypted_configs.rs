//! A write without a data key never turns an encrypted config into plain text.

use crate::server::{Call, Server};
use edge::Login;
use serde_json::{Value, json};

const CONFIG: &str = "/v1/configs/cipher-db";
const NAMES: &str = "dataId=cipher-db&group=DEFAULT_GROUP&groupName=DEFAULT_GROUP";

fn send(server: &mut Server, call: Call) -> Result<String, String> {
    server.call_as(Login::Open, None, call)
}

#[track_caller]
fn ok(server: &mut Server, line: &str, body: &str) -> Value {
    let response = send(server, Call::http(line, body.to_owned()));
    serde_json::from_str(&response.expect(line)).expect("JSON")
}

fn with_encrypted_config() -> Server {
    let mut server = Server::start();
    ok(&mut server, &format!("PUT {CONFIG}?encrypted_data_key=k"), "c2VjcmV0");
    server
}

#[track_caller]
fn assert_encrypted(server: &mut Server) {
    let config = ok(server, &format!("GET {CONFIG}"), "");
    assert_eq!([&config["content"], &config["encrypted_data_key"]], ["c2VjcmV0", "k"]);
}

#[test]
fn publish_without_key_is_refused_on_every_nacos_route() {
    let mut server = with_encrypted_config();
    let mut calls = Vec::new();
    for (path, further) in [
        ("v1/cs/configs", ""),
        ("v1/cs/configs", "&encryptedDataKey="),
        ("v1/cs/configs", "&tag=blue"),
        ("v1/cs/configs", "&betaIps=127.0.0.2"),
        ("v2/cs/config", ""),
        ("v3/admin/cs/config", ""),
        ("v3/admin/cs/config", "&changeMessage=why"),
        ("v3/admin/cs/config/gray", "&grayName=g&grayVersion=1&grayRuleExp=a%3Db"),
    ] {
        calls.push(Call::http(format!("POST /nacos/{path}?{NAMES}&content=plain{further}"), ""));
    }
    for additions in [json!({}), json!({"encryptedDataKey": ""}), json!({"tag": "blue"})] {
        let body = json!({"dataId": "cipher-db", "group": "DEFAULT_GROUP", "content": "plain", "additionMap": additions});
        calls.push(Call::grpc("ConfigPublishRequest", &body));
    }
    for call in calls {
        let error = send(&mut server, call).expect_err("the key is missing");
        assert!(error.contains("has no data key"), "{error}");
    }
    // An editor that changes only the description sends the stored content without its key.
    ok(&mut server, &format!("POST /nacos/v1/cs/configs?{NAMES}&content=c2VjcmV0&desc=new"), "");
    assert_encrypted(&mut server);
}

#[test]
fn clone_and_import_without_key_keep_the_encrypted_config() {
    let mut server = with_encrypted_config();
    let id = ok(&mut server, "PUT /v1/configs/other", "plain")["revision"].take();
    let selection = json!([{"cfgId": id, "dataId": "cipher-db"}]).to_string();
    for (policy, list) in [("OVERWRITE", "failData"), ("ABORT", "failData"), ("SKIP", "skipData")] {
        let line = format!("POST /nacos/v1/cs/configs?clone=true&tenant=&policy={policy}");
        let response = ok(&mut server, &line, &selection);
        assert_eq!(response["data"][list][0]["dataId"], "cipher-db", "{response}");
    }
    let files = ["DEFAULT_GROUP/cipher-db", "DEFAULT_GROUP/new"];
    let zip = archive::pack(&files.map(|name| (name.into(), "plain".into())));
    let import = Call::http("POST /v1/config-archive?policy=overwrite", zip);
    let response = send(&mut server, import).expect("a report");
    assert!(response.contains("has no data key"), "{response}");
    assert_encrypted(&mut server);
}

#[test]
fn cipher_config_in_plain_text_is_named_in_a_warning() {
    let mut server = with_encrypted_config();
    let named = |server: &mut Server| {
        let warnings = ok(server, "GET /v1/warnings", "");
        let mut items = warnings["items"].as_array().expect("a list").iter();
        items
            .find(|it| it["kind"] == "configs-unencrypted")
            .map(|it| it["values"]["configs"].clone())
    };
    ok(&mut server, "PUT /v1/configs/other", "plain");
    assert_eq!(named(&mut server), None);
    ok(&mut server, &format!("PUT {CONFIG}?encrypted_data_key="), "plain");
    assert_eq!(named(&mut server), Some(json!("public/DEFAULT_GROUP/cipher-db")));
}

#[test]
fn gray_version_from_before_the_encryption_is_not_promoted() {
    let mut server = Server::start();
    ok(&mut server, &format!("POST /nacos/v1/cs/configs?{NAMES}&content=plain&tag=blue"), "");
    ok(&mut server, &format!("PUT {CONFIG}?encrypted_data_key=k"), "c2VjcmV0");
    let promote = Call::http(format!("POST {CONFIG}/gray/tag_blue/publish"), "");
    let error = send(&mut server, promote).expect_err("the key is missing");
    assert!(error.contains("has no data key"), "{error}");
    assert_encrypted(&mut server);
}
