//! Steps for the requests of operators that concern a whole service.

use super::{PUSH_TIMEOUT, SETTLE, SUBSCRIBERS};
use crate::{
    callgrind::Callgrind,
    http::{Http, form},
    problem::{Problem, WrongReply},
    workload::{naming, push},
};
use http::Method;
use serde_json::Value;
use std::time::{Duration, Instant};

/// Time within which the checks of all instances have failed.
const CHECKS_TIMEOUT: Duration = Duration::from_secs(900);

/// An operator lists the clients of a large service and the subscribers of a small one, and
/// compares the nodes.
pub(super) async fn queries(counter: &Callgrind, hosts: usize) -> Result<Vec<u64>, Problem> {
    let server = counter.source.server().await?;
    let _owners = naming::fill(server.grpc, "large", hosts as u16).await?;
    let (_pushed, mut subscribers) = (naming::fill(server.grpc, "pushed", 10).await?, Vec::new());
    for _ in 0..SUBSCRIBERS {
        subscribers.push(push::subscribe(server.grpc).await?);
    }
    tokio::time::sleep(SETTLE).await;
    // The merged response of all nodes would exceed its limits of size and time.
    let pushed =
        list(&mut Http::open(server.api).await?, "/v1/services/pushed/instances", "items").await?;
    let node = pushed.first().and_then(|instance| instance["owner"].as_str()).unwrap_or_default();
    let own = |path| format!("/v1/services/{path}?node={node}");
    let work = async {
        let http = &mut Http::open(server.api).await?;
        let publishers = "/nacos/v2/ns/client/service/publisher/list?serviceName=large";
        verify_len(&list(http, publishers, "data").await?, hosts)?;
        verify_len(&list(http, &own("large/instances"), "items").await?, hosts)?;
        verify_len(&list(http, &own("pushed/subscribers"), "items").await?, subscribers.len())?;
        list(http, "/nacos/v1/ns/service/subscribers?serviceName=pushed", "subscribers").await?;
        list(http, "/nacos/v2/ns/client/list", "data").await?;
        verify_len(&list(http, "/v1/cluster/verify", "differences").await?, 0)
    };
    counter.count(&[server.pid], work).await
}

/// The checks of all persistent instances have failed. An operator removes the checker, so they
/// become healthy.
pub(super) async fn checker(counter: &Callgrind, hosts: usize) -> Result<Vec<u64>, Problem> {
    let server = counter.source.server().await?;
    let http = &mut Http::open(server.api).await?;
    for number in 0..hosts {
        let ip = format!("127.1.{}.{}", number / 250, number % 250 + 1);
        let instance =
            [("serviceName", "checked"), ("ip", &ip), ("port", "1"), ("ephemeral", "false")];
        change(http, Method::POST, "instance", &instance).await?;
    }
    wait_until_unhealthy(http).await?;
    // Results of checks arrive in batches, which are no part of this count.
    let switch = [("entry", "healthCheckEnabled"), ("value", "false")];
    change(http, Method::PUT, "operator/switches", &switch).await?;
    tokio::time::sleep(SETTLE).await;
    let cluster = [
        ("serviceName", "checked"),
        ("clusterName", "DEFAULT"),
        ("checkPort", "1"),
        ("useInstancePort4Check", "true"),
        ("healthChecker", r#"{"type":"NONE"}"#),
    ];
    let steps =
        counter.count(&[server.pid], change(http, Method::PUT, "cluster", &cluster)).await?;
    verify_len(&healthy(&mut Http::open(server.api).await?).await?, hosts)?;
    Ok(steps)
}

async fn wait_until_unhealthy(http: &mut Http) -> Result<(), WrongReply> {
    let until = Instant::now() + CHECKS_TIMEOUT;
    while !healthy(http).await?.is_empty() {
        if Instant::now() > until {
            return Err(WrongReply::new("instances without a server are still healthy"));
        }
        tokio::time::sleep(SETTLE).await;
    }
    Ok(())
}

async fn healthy(http: &mut Http) -> Result<Vec<Value>, WrongReply> {
    let mut instances = list(http, "/v1/services/checked", "instances").await?;
    instances.retain(|instance| instance["healthy"] == true);
    Ok(instances)
}

async fn change(
    http: &mut Http,
    method: Method,
    path: &str,
    pairs: &[(&str, &str)],
) -> Result<(), WrongReply> {
    let path = format!("/nacos/v1/ns/{path}");
    http.call_within(CHECKS_TIMEOUT, method, &path, form(pairs), &[]).await.map(drop)
}

/// Reads the list in a field of a JSON response.
async fn list(http: &mut Http, path: &str, field: &str) -> Result<Vec<Value>, WrongReply> {
    let reply = http.call_within(PUSH_TIMEOUT, Method::GET, path, String::new(), &[]).await?;
    let json: Value = serde_json::from_slice(&reply).unwrap_or_default();
    json[field].as_array().cloned().ok_or_else(|| WrongReply::expected("a list", &reply))
}

fn verify_len(items: &[Value], expected: usize) -> Result<(), WrongReply> {
    if items.len() == expected {
        Ok(())
    } else {
        Err(WrongReply(format!("{} of {expected} items", items.len())))
    }
}
