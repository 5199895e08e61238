//! The columns of the comparison.
//!
//! To add one, add an entry to [`CONTENDERS`] and record the results again, as `results.rs`
//! describes. The page, the command and the manual's tables follow from this list.

/// A protocol with its settings. Texts are in English and Chinese.
pub(super) struct Contender {
    /// Identifies the column in URLs and story names.
    pub(super) id: &'static str,
    pub(super) name: [&'static str; 2],
    pub(super) detail: [&'static str; 2],
    /// The protocol in the step `cluster`.
    pub(super) cluster: &'static str,
    /// Arguments of `set` steps. They name a key that `n1` is in charge of, in clusters of all
    /// sizes.
    pub(super) settings: &'static [&'static str],
    /// The consistency level that reads ask for.
    pub(super) read_level: Option<&'static str>,
    pub(super) is_stale_fallback: bool,
}

const RAFT: Contender = Contender {
    id: "raft",
    name: ["Raft", "Raft"],
    detail: ["linearizable reads", "线性一致读"],
    cluster: "raft",
    settings: &["key value"],
    read_level: Some("linearizable"),
    is_stale_fallback: false,
};

pub(super) const CONTENDERS: &[Contender] = &[
    RAFT,
    Contender {
        id: "raft-stale",
        name: ["Raft + fallback", "Raft + 降级读"],
        detail: ["allows stale reads", "允许读到旧数据"],
        read_level: None,
        is_stale_fallback: true,
        ..RAFT
    },
    Contender { id: "paxos", name: ["Multi-Paxos", "Multi-Paxos"], cluster: "paxos", ..RAFT },
    Contender { id: "zab", name: ["ZAB", "ZAB"], cluster: "zab", ..RAFT },
    Contender {
        id: "distro",
        name: ["Distro", "Distro"],
        detail: ["service registry", "注册中心"],
        cluster: "distro",
        settings: &["key X"],
        read_level: None,
        is_stale_fallback: false,
    },
    Contender {
        id: "gossip",
        name: ["Gossip", "Gossip"],
        detail: ["Redis Cluster, two copies", "Redis Cluster，两份数据"],
        cluster: "slots",
        settings: &["key hello"],
        read_level: None,
        is_stale_fallback: false,
    },
    // These two differ only in their consistency. Like the consensus engines, both have a copy on
    // each node.
    Contender {
        id: "auto",
        name: ["Auto cache", "Auto 缓存"],
        detail: ["a copy on each node", "每个节点一份副本"],
        cluster: "shard",
        settings: &["key hello"],
        read_level: None,
        is_stale_fallback: false,
    },
    Contender {
        id: "linearizable",
        name: ["Linearizable cache", "线性一致缓存"],
        detail: ["a copy on each node", "每个节点一份副本"],
        cluster: "shard",
        settings: &["key hello", "consistency linearizable"],
        read_level: None,
        is_stale_fallback: false,
    },
];
