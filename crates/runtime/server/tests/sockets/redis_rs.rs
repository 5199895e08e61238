//! Tests of the cache with the Rust crate `redis`, both as a standalone client and as a cluster
//! client.

use redis::{
    Client, Commands, Connection, ConnectionLike, RedisResult, cluster::ClusterClient, pipe,
};
use server::{CacheCluster, CacheSettings, Limits, RunningServer, Settings};
use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

const PASSWORD: &str = "password-of-these-tests";
/// Timeout for events that must happen. It is only reached if something is broken.
const PATIENCE: Duration = Duration::from_secs(60);

async fn start(listen: SocketAddr) -> RunningServer {
    let cache = CacheSettings {
        cluster: CacheCluster::Single,
        listen: Some(listen),
        answers_as_cluster: true,
        ..Default::default()
    };
    let settings = Settings { cache, ..Settings::in_memory(PASSWORD, Limits::default()) };
    let running = server::start(settings).await.expect("free ports");
    tokio::time::timeout(PATIENCE, running.ready()).await.expect("ready");
    running
}

/// Runs blocking client code on a separate thread.
async fn run(steps: impl FnOnce() -> RedisResult<()> + Send + 'static) {
    tokio::task::spawn_blocking(steps).await.expect("no panic").expect("no error");
}

/// Runs the key commands that are tested with both the standalone client and the cluster client.
fn use_keys(redis: &mut impl ConnectionLike) -> RedisResult<()> {
    let _: () = redis.set_ex("greeting", "hello", 100)?;
    assert_eq!(redis.get::<_, Option<String>>("greeting")?.as_deref(), Some("hello"));
    assert_eq!(redis.get::<_, Option<String>>("absent")?, None);
    assert_eq!(redis.incr::<_, _, i64>("counter", 5)?, 5);
    let _: () = redis.hset_multiple("session", &[("user", "bob"), ("visits", "1")])?;
    let session: BTreeMap<String, String> = redis.hgetall("session")?;
    assert_eq!(session["visits"], "1");
    let _: () = redis.zadd_multiple("scores", &[(3.0, "ann"), (1.5, "bob")])?;
    let scores: Vec<(String, f64)> = redis.zrange_withscores("scores", 0, -1)?;
    assert_eq!(scores, [("bob".to_owned(), 1.5), ("ann".to_owned(), 3.0)]);
    let _: () = redis.rpush("jobs", &["a", "b"])?;
    assert_eq!(redis.blpop::<_, (String, String)>("jobs", 1.0)?.1, "a");
    assert_eq!(redis.del::<_, i64>("jobs")?, 1);
    Ok(())
}

/// Pipelines, transactions, `SCAN` and channels.
fn use_connection(client: &Client) -> RedisResult<()> {
    let mut redis: Connection = client.get_connection()?;
    let mut writes = pipe();
    for number in 0..1000 {
        writes.set(format!("key:{number}"), number).ignore();
    }
    let _: () = writes.query(&mut redis)?;
    assert_eq!(redis.scan_match::<_, String>("key:*")?.count(), 1000);

    // In a pipeline, the client reads no reply before it has sent the last request. So the server
    // must cope with many unread replies.
    let _: () = redis.set("large", vec![b'x'; 4096])?;
    let mut reads = pipe();
    for _ in 0..40_000 {
        reads.get("large");
    }
    let replies: Vec<Vec<u8>> = reads.query(&mut redis)?;
    assert!(replies.len() == 40_000 && replies.iter().all(|reply| reply.len() == 4096));

    let mut attempts = 0;
    let (doubled,): (i64,) = redis::transaction(&mut redis, &["key:7"], |redis, transaction| {
        let value: i64 = redis.get("key:7")?;
        attempts += 1;
        if attempts == 1 {
            let _: () = client.get_connection()?.set("key:7", 8)?;
        }
        transaction.set("key:7", value * 2).ignore().get("key:7").query(redis)
    })?;
    assert_eq!((attempts, doubled), (2, 16));

    let mut subscriber = client.get_connection()?;
    subscriber.set_read_timeout(Some(PATIENCE))?;
    let mut channels = subscriber.as_pubsub();
    channels.psubscribe("news.*")?;
    let _: () = redis.publish("news.today", "hello")?;
    assert_eq!(channels.get_message()?.get_payload::<String>()?, "hello");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn redis_rs_uses_both_protocols() {
    let running = start(SocketAddr::from(([127, 0, 0, 1], 0))).await;
    let address = running.redis().expect("open");
    run(move || {
        let refused = Client::open(format!("redis://nacos:wrong@{address}"))?.get_connection();
        assert!(refused.is_err_and(|error| error.to_string().contains("password")));
        Ok(())
    })
    .await;
    for protocol in ["resp2", "resp3"] {
        run(move || {
            let url = format!("redis://nacos:{PASSWORD}@{address}/?protocol={protocol}");
            let client = Client::open(url)?;
            let mut redis = client.get_connection()?;
            use_keys(&mut redis)?;
            use_connection(&client)?;
            redis.flushdb()
        })
        .await;
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn redis_rs_cluster_client_survives_restart() {
    let running = start(SocketAddr::from(([127, 0, 0, 1], 0))).await;
    let address = running.redis().expect("open");
    let client = ClusterClient::builder([format!("redis://nacos:{PASSWORD}@{address}")])
        .connection_timeout(PATIENCE)
        .response_timeout(PATIENCE)
        .build()
        .expect("valid settings");
    let mut redis = tokio::task::spawn_blocking(move || {
        let mut redis = client.get_connection()?;
        use_keys(&mut redis)?;
        RedisResult::Ok(redis)
    })
    .await
    .expect("no panic")
    .expect("no error");
    running.stop().await;
    let running = start(address).await;
    run(move || use_keys(&mut redis)).await;
    running.stop().await;
}
