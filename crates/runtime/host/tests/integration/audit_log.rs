//! Attempts to act without leaving an audit record that a search finds.

use crate::server::{Call, Server};
use access::{ExternalUser, Provider};
use base::Duration;
use edge::{IdentityError, IdentityReply, Login};
use serde_json::{Value, json};

/// Some fields of the records that match a query, oldest first.
fn search(server: &mut Server, query: &str, fields: &[&str]) -> Vec<String> {
    let pages = server.succeed([Call::http(format!("GET /v1/audit?{query}"), "")]);
    let page: Value = serde_json::from_str(&pages[0]).expect("JSON");
    let line = |record: &Value| {
        let texts = fields.iter().map(|name| record[name].as_str().expect("a text"));
        texts.collect::<Vec<_>>().join(" ")
    };
    page["items"].as_array().expect("a list").iter().rev().map(line).collect()
}

#[test]
fn long_names_hide_no_changed_config() {
    let mut server = Server::start();
    let absent = |number| json!({"data_id": format!("{number:0256}"), "remove": true});
    let changes: Value =
        (0..255).map(absent).chain([json!({"data_id": "victim", "content": "x"})]).collect();
    server.succeed([Call::http("POST /v1/configs", changes.to_string())]);
    assert_eq!(
        search(&mut server, "contains=victim", &["action", "result"]),
        ["config.publish ok"]
    );
}

/// Edits the instance `victim` together with others that have long addresses.
fn edit_among(server: &mut Server, others: usize) -> Result<String, String> {
    let ips = (0..others).map(|number| format!("{number:0128}")).chain(["victim".to_owned()]);
    let instances: Value = ips.map(|ip| json!({"ip": ip, "port": 80})).collect();
    let batch =
        json!({"serviceName": "web", "type": "batchRegisterInstance", "instances": instances});
    server.succeed([Call::grpc("BatchInstanceRequest", &batch)]);
    let form = r#"serviceName=web&metadata={"a":"b"}"#;
    server.measure(Call::http("PUT /nacos/v1/ns/instance/metadata/batch", form)).1
}

#[test]
fn long_addresses_hide_no_edited_instance() {
    let mut server = Server::start();
    edit_among(&mut server, 100).expect("a success");
    assert_eq!(search(&mut server, "contains=victim", &["action"]), ["instance.override"]);
}

#[test]
fn change_that_exceeds_its_record_is_rejected() {
    let mut server = Server::start();
    assert!(edit_among(&mut server, 8_000).is_err());
    assert_eq!(server.limits_hit(), [edge::limits::LOG_ENTRY]);
    assert_eq!(search(&mut server, "event=instance.", &["result"]), ["failed"]);
}

#[test]
fn persistent_registration_is_recorded_on_each_transport() {
    let mut server = Server::start();
    let instance = json!({"ip": "127.0.0.9", "port": 80, "ephemeral": false});
    let request = json!({"serviceName": "db", "type": "registerInstance", "instance": instance});
    server.succeed([Call::grpc("PersistentInstanceRequest", &request)]);
    let form = "serviceName=db&ip=127.0.0.9&port=80&ephemeral=false&enabled=false";
    server.succeed([Call::http("POST /nacos/v1/ns/instance", form)]);
    let expected = [true, false].map(|enabled| {
        format!(
            "127.0.0.9:80 persistent, cluster=DEFAULT, enabled={enabled}, healthy=true, weight=1"
        )
    });
    assert_eq!(search(&mut server, "event=instance.register&result=ok", &["detail"]), expected);
}

#[test]
fn ephemeral_instance_is_recorded_only_if_it_lasts() {
    let mut server = Server::start();
    server.wait(Duration::from_secs(10));
    for (name, timeout_ms) in [("short", "60000"), ("long", "86400000")] {
        let metadata = json!({"preserved.ip.delete.timeout": timeout_ms});
        let form = format!("serviceName={name}&ip=127.0.0.9&port=80&metadata={metadata}");
        server.succeed([Call::http("POST /nacos/v1/ns/instance", form)]);
        let beat = json!({"ip": "127.0.0.9", "port": 80, "metadata": metadata});
        for _ in 0..3 {
            let form = format!("serviceName={name}-beat&beat={beat}");
            server.succeed([Call::http("PUT /nacos/v1/ns/instance/beat", form)]);
        }
    }
    let expected = ["public/DEFAULT_GROUP@@long ok", "public/DEFAULT_GROUP@@long-beat ok"];
    assert_eq!(search(&mut server, "event=instance.register", &["resource", "result"]), expected);
}

fn person(name: &str, provider: Provider, roles: &[&str]) -> IdentityReply {
    let roles = roles.iter().map(|role| (*role).into()).collect();
    IdentityReply::User(ExternalUser { name: name.into(), provider, subject: "id-7".into(), roles })
}

fn oidc_login() -> Call {
    Call::http("POST /v1/login/oidc/code", r#"{"secret": "s", "state": "s", "code": "c"}"#)
}

#[test]
fn renamed_user_is_found_by_subject() {
    let mut server = Server::start();
    for name in ["eve", "ann"] {
        let answer = Ok(person(name, Provider::Oidc, &["ROLE_ADMIN"]));
        let login = server.call_with_provider(Login::Required, oidc_login(), &answer);
        let login: Value = serde_json::from_str(&login.expect("a token")).expect("JSON");
        let token = login["token"].as_str().expect("a text");
        let line = format!("POST /nacos/v1/cs/configs?accessToken={token}");
        let publish = Call::http(line, format!("group=G&dataId=app&content={name}"));
        server.call_with_provider(Login::Required, publish, &answer).expect("a success");
    }
    let found = search(
        &mut server,
        "contains=provider%3Doidc%20subject%3D%22id-7%22",
        &["action", "actor"],
    );
    let expected = [
        "user.sync ",
        "login eve",
        "config.publish eve",
        "user.sync ",
        "login ann",
        "config.publish ann",
    ];
    assert_eq!(found, expected);
}

#[test]
fn search_for_logins_finds_every_kind_of_failure() {
    let form = "username=eve&password=secret";
    let read = format!("GET /nacos/v1/ns/instance/list?serviceName=web&{form}");
    for (answer, expected) in [
        (Ok(person("eve", Provider::Ldap, &[])), "eve no_right"),
        (Err(IdentityError::WrongPassword), "(unknown) wrong_password"),
        (Err(IdentityError::Invalid("forged")), "(unknown) token_invalid"),
        (Err(IdentityError::Unavailable), "(unknown) provider_unavailable"),
    ] {
        for login in [Login::Required, Login::Warn] {
            let mut server = Server::start();
            for call in [
                Call::http("POST /v1/login", r#"{"username": "eve", "password": "secret"}"#),
                Call::http("POST /nacos/v1/auth/login", form),
                Call::http(&read, ""),
                oidc_login(),
            ] {
                let response = server.call_with_provider(login, call, &answer);
                assert!(response.is_err() || login == Login::Warn, "{response:?}");
            }
            server.wait(Duration::from_secs(61));
            let found = search(&mut server, "event=login&result=denied", &["actor", "detail"]);
            assert_eq!(found.len(), 4, "{login:?}: {found:?}");
            // An OIDC login has no name until the provider has confirmed one.
            let unnamed = expected.replace("(unknown)", "");
            assert!(found.iter().all(|it| it.starts_with(expected) || *it == unnamed), "{found:?}");
        }
    }
}
