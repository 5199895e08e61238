//! Searches in 100 000 configs of 1 KB, against the aim of 200 ms.

use super::config::content_of;
use crate::{
    http::{Http, REPLY_TIMEOUT, form},
    problem::{Problem, WrongReply},
    row::Row,
    server::Server,
};
use http::Method;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const CONFIGS: u64 = 100_000;
const CONTENT_BYTES: usize = 1_024;
const NAMESPACES: u64 = 4;
const CONFIGS_PER_PUBLISH: u64 = 250;
const ATTEMPTS_MAX: usize = 10;
const PAGE_ITEMS: u64 = 100;
/// Each row shows the median of this many searches.
const ROUNDS: usize = 11;
const AIM: Duration = Duration::from_millis(200);

/// Description, text, and number of matches.
const SEARCHES: [(&str, &str, u64); 4] = [
    ("one name", "SERVICE-77777.", 1),
    ("one content", "Revision=99999", 1),
    ("all contents", ".SETTING=", CONFIGS),
    ("no match", "app.module-订单", 0),
];

pub(crate) async fn run(server: &Server) -> Result<Vec<Row>, Problem> {
    let mut client = Http::open(server.api).await?;
    publish(&mut client).await?;
    let mut rows = Vec::new();
    for (name, text, count) in SEARCHES {
        let mut times = Vec::new();
        for _ in 0..ROUNDS {
            times.push(search(&mut client, text, count).await?);
        }
        times.sort_unstable();
        let median = times[ROUNDS / 2];
        let name = format!("search in {CONFIGS} configs: {name}");
        let mut row = Row::of(&name, median.as_secs_f64() * 1e3, "ms");
        if median > AIM {
            row.check(Err(WrongReply::new(format!("slower than the aim of {AIM:?}"))));
        }
        rows.push(row);
    }
    Ok(rows)
}

async fn publish(client: &mut Http) -> Result<(), WrongReply> {
    let change = |number: u64| {
        json!({
            "namespace": format!("team-{}", number % NAMESPACES),
            "data_id": format!("service-{number}.properties"),
            "content": format!("# 配置\n{}", content_of(number, CONTENT_BYTES).replace(';', "\n")),
        })
    };
    for batch in 0..CONFIGS / CONFIGS_PER_PUBLISH {
        let first = batch * CONFIGS_PER_PUBLISH;
        let body = (first..first + CONFIGS_PER_PUBLISH).map(change).collect::<Value>().to_string();
        publish_batch(client, &body).await?;
    }
    Ok(())
}

/// Repeating a publish changes nothing, so a slow machine may miss a deadline during the
/// preparation.
async fn publish_batch(client: &mut Http, body: &str) -> Result<(), WrongReply> {
    // The last line of a content is cut off, and may then repeat a key.
    let path = "/v1/configs?allow_invalid=true";
    let headers = [("content-type", "application/json")];
    let mut attempts = 1;
    loop {
        match client.call_within(REPLY_TIMEOUT, Method::POST, path, body.into(), &headers).await {
            Err(error) if attempts < ATTEMPTS_MAX => eprintln!("publishing again: {}", error.0),
            result => return result.map(drop),
        }
        attempts += 1;
    }
}

/// Verifies the result, and returns the time until it has arrived.
async fn search(client: &mut Http, text: &str, count: u64) -> Result<Duration, WrongReply> {
    let path = format!("/v1/config-search?{}", form(&[("text", text)]));
    let start = Instant::now();
    let body = client.call(Method::GET, &path, String::new()).await?;
    let elapsed = start.elapsed();
    let page: Value = serde_json::from_slice(&body).unwrap_or_default();
    let items = page["items"].as_array().map(|items| items.len() as u64);
    if page["count"] == count && items == Some(count.min(PAGE_ITEMS)) {
        return Ok(elapsed);
    }
    Err(WrongReply::expected(&format!("{count} matches"), &body))
}
