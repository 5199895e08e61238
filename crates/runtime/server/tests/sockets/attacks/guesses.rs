//! The bound on password guesses, on every transport and across a restart.

use super::{
    cache,
    logins::{from, log_in},
    raw_client::{read_response, request},
    setup::{PASSWORD, Target},
};
use base64::{Engine, engine::general_purpose::STANDARD};
use server::{Limits, Settings};
use tokio::io::AsyncWriteExt;

const DELAYED: &str = "too many failed logins";

/// Sends the administrator's name with a password from 127.0.0.`last`, in each possible way.
/// Returns the replies.
async fn try_everywhere(target: &Target, last: u8, password: &str) -> Vec<String> {
    let form = format!("username=nacos&password={}", password.replace(' ', "+"));
    let list = "/nacos/v1/ns/service/list?pageNo=1&pageSize=1";
    let basic =
        format!("Authorization: Basic {}\r\n", STANDARD.encode(format!("nacos:{password}")));
    let bearer = format!("Authorization: Bearer {}\r\n", target.token);
    let change = format!(r#"{{"old_password":"{password}","new_password":"{PASSWORD}"}}"#);
    let mut replies = Vec::new();
    for request in [
        request(
            "POST",
            "/v1/login",
            "",
            &format!(r#"{{"username":"nacos","password":"{password}"}}"#),
        ),
        request("PUT", "/v1/me/password", &bearer, &change),
        request("POST", "/nacos/v1/auth/login", "", &form),
        request("POST", "/nacos/v3/auth/user/login", "", &form),
        request("GET", &format!("{list}&{form}"), "", ""),
        request("GET", list, &basic, ""),
    ] {
        let mut socket = from(last, target.api).await;
        socket.write_all(request.as_bytes()).await.expect("sent");
        replies.push(read_response(&mut socket).await.expect("a reply").text());
    }
    for command in ["auth", "hello 3 auth"] {
        let mut socket = from(last, target.running.redis().expect("open")).await;
        replies.push(cache::ask(&mut socket, &format!("{command} nacos \"{password}\"")).await);
    }
    replies
}

async fn status(target: &Target, last: u8, password: &str) -> u16 {
    log_in(&mut from(last, target.api).await, "nacos", &password.replace(' ', "+")).await.status
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn right_guess_beyond_limit_fails_on_every_transport() {
    let target = Target::with_settings(cache::settings()).await;
    let mut open = from(2, target.running.redis().expect("open")).await;
    for number in 0..5 {
        // A real client behind the same NAT.
        assert_eq!(cache::ask(&mut open, &format!("auth nacos \"{PASSWORD}\"")).await, "+OK");
        assert_eq!(status(&target, 2, &format!("wrong{number}")).await, 403);
    }
    for password in [PASSWORD, "wrong0", "another"] {
        for reply in try_everywhere(&target, 2, password).await {
            assert!(reply.contains(DELAYED), "{reply}");
        }
    }
    for reply in try_everywhere(&target, 3, PASSWORD).await {
        assert!(!reply.contains(DELAYED), "{reply}");
    }
    assert_eq!(cache::ask(&mut open, "set a 1").await, "+OK");
    drop(open);
    target.check_and_stop().await;
}

#[tokio::test]
async fn known_address_logs_in_during_attack_after_restart() {
    let data = tempfile::tempdir().expect("a directory");
    let limits = Limits { login_failures_max: 1, ..Limits::default() };
    let settings = || Settings {
        data: Some(data.path().join("data")),
        ..Settings::in_memory(PASSWORD, limits.clone())
    };
    let target = Target::with_settings(settings()).await;
    assert_eq!(status(&target, 2, PASSWORD).await, 200);
    target.check_and_stop().await;

    let target = Target::with_settings(settings()).await;
    for last in 10..13 {
        assert_eq!(status(&target, last, &format!("wrong{last}")).await, 403);
    }
    assert_eq!(status(&target, 3, PASSWORD).await, 403);
    assert_eq!(status(&target, 2, PASSWORD).await, 200);
    target.check_and_stop().await;
}

#[tokio::test]
async fn fleet_logs_in_at_once_from_new_addresses() {
    let target = Target::start().await;
    let form = "username=orders&password=password-of-orders";
    assert_eq!(target.normal("POST", "/nacos/v1/auth/users", form).await.status, 200);
    let mut pods = Vec::new();
    for last in (2..=251).cycle().take(500) {
        pods.push(from(last, target.api).await);
    }
    for pod in &mut pods {
        pod.write_all(request("POST", "/nacos/v1/auth/login", "", form).as_bytes())
            .await
            .expect("sent");
    }
    for mut pod in pods {
        assert_eq!(read_response(&mut pod).await.expect("a reply").status, 200);
    }
    target.check_and_stop().await;
}
