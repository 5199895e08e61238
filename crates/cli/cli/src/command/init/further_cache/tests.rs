//! The files that `--add-cache` writes, as a server reads them.

use super::*;
use clap::Parser;
use tempfile::TempDir;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: super::super::Args,
}

/// A directory with the settings of a node. `rest` follows its `[cache]` line.
fn machine(rest: &str) -> TempDir {
    let directory = tempfile::tempdir().expect("a directory");
    let root = directory.path().display();
    let text = format!(
        "name = 'n1'\nadvertise = '127.0.0.1:21848'\ndata = '{root}/data/'\nexpect = 3\n\
         join = ['a', 'b', 'c']\ncluster_secret_file = '{root}/secret'\nzone = 'east'\n\
         [listen]\napi = '127.0.0.1:22848'\npeer = '127.0.0.1:21848'\nredis = '127.0.0.1:20379'\n\
         dns = '127.0.0.1'\n[cache]\ncluster = 'single'\n{rest}"
    );
    fs::write(directory.path().join("trine.toml"), text).expect("written");
    fs::write(directory.path().join("secret"), "s".repeat(32)).expect("written");
    directory
}

fn add(machine: &TempDir, name: &str, options: &str) -> Result<Settings, String> {
    let file = machine.path().join("trine.toml").display().to_string();
    let words = ["init", "--add-cache", name, "--file", &file];
    let line = Line::parse_from(words.into_iter().chain(options.split_whitespace()));
    super::super::run(&line.args).map_err(|failure| format!("{failure:?}"))?;
    Ok(read_settings(&machine.path().join(format!("{name}.toml"))).expect("valid settings"))
}

#[test]
fn further_cache_shares_the_cluster_and_nothing_else() {
    let machine =
        machine("replicas = 1\neviction = 'allkeys-lru'\nanonymous_from = ['10.0.0.0/8']");
    let node = read_settings(&machine.path().join("trine.toml")).expect("valid");
    fs::create_dir(machine.path().join("data")).expect("created");
    let queue =
        add(&machine, "queue", "--consistency linearizable --max-memory 1GiB").expect("new");
    let cluster = &queue.cluster;
    assert!(cluster.never_votes && cluster.expect.is_none());
    assert_eq!(cluster.name.as_deref(), Some("n1-queue"));
    assert_eq!((&cluster.join, &cluster.secret), (&node.cluster.join, &node.cluster.secret));
    assert_eq!(cluster.zone, node.cluster.zone);
    assert_eq!(
        cluster.advertise.as_ref().and_then(|it| it.port),
        queue.listen.peer.map(|it| it.port())
    );
    assert_eq!(queue.data, Some(machine.path().join("data-queue")));
    assert!(machine.path().join("data-queue").is_dir());
    assert_eq!(queue.cache.default_user.as_deref(), Some("queue"));
    assert_eq!((&*queue.cache.shards.name, queue.cache.shards.policy.replicas), ("queue", 2));
    assert!(queue.cache_anonymous_from.is_empty() && queue.listen.dns.is_none());

    // The first one does not run, so only its file reserves its ports.
    let third = add(&machine, "pages", "--cache auto --eviction allkeys-lfu").expect("new");
    assert!(third.listen.api > queue.listen.api && queue.listen.api > node.listen.api);
    assert_eq!((third.cache.cluster, third.cache.listen_primary), (CacheCluster::Auto, None));
}

#[test]
fn refused_cache_leaves_no_file() {
    let (replicated, standalone) = (machine("replicas = 1"), machine(""));
    for (machine, name, options, reason) in [
        (&standalone, "queue", "", "without replicas"),
        (&replicated, "default", "", "already runs"),
        (&replicated, "trine", "", "exists"),
        (&replicated, "../x", "", "a name has"),
        (&replicated, "backup", "", "another service"),
        (&replicated, "a-name-of-more-than-16-bytes", "", "1 to 16"),
        (&replicated, "queue", "--port-offset 0", "in use"),
        (&replicated, "queue", "--port-offset 65000", "out of range"),
        (&replicated, "queue", "--max-memory much", "cache-max-memory"),
        (&replicated, "queue", "--eviction oldest", "cache-eviction"),
        (
            &replicated,
            "queue",
            "--consistency linearizable --eviction allkeys-lru",
            "keep all keys",
        ),
    ] {
        let error = add(machine, name, options).expect_err(name);
        assert!(error.contains(reason), "{name} {options}: {error}");
        assert_eq!(fs::read_dir(machine.path()).expect("it exists").count(), 2, "{name} {options}");
    }
}
