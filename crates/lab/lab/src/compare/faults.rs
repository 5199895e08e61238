//! The faults of the comparison, and their stories.

use super::{Contender, FROM, INTERVAL, LENGTH, Network, Row, UNTIL, parse, text};
use crate::{Story, trace::Node};
use base::Duration;
use std::collections::BTreeMap;

/// The client of each side.
const CLIENTS: [&str; 2] = ["Ann", "Ben"];
/// Number of writes whose costs are measured.
pub(super) const COST_WRITES: u32 = 20;
const SLOW_DISK: Duration = Duration::from_millis(400);
/// Time for which the hub of a star misses writes before the leader dies.
const HUB_BEHIND: Duration = Duration::from_millis(600);

/// A side of a fault.
#[derive(Clone, Copy)]
pub(super) struct Location {
    pub(super) name: [&'static str; 2],
    /// The name within a sentence. In Chinese, spaces surround a Latin word.
    pub(super) subject: [&'static str; 2],
}

pub(super) struct Scenario {
    /// Without runs.
    pub(super) row: Row,
    pub(super) locations: Vec<Location>,
    /// The node of each side's client.
    clients: Vec<usize>,
    /// A link that is cut shortly before the fault.
    cut_early: Option<(usize, usize)>,
    /// The step that ends the dead nodes.
    death: &'static str,
}

impl Scenario {
    /// `texts` has name, detail and note. `sides` has the node of each client, and the name of its
    /// side.
    fn new(id: &'static str, texts: [[&str; 2]; 3], sides: &[(usize, Location)]) -> Self {
        let [name, detail, note] = texts.map(text);
        let (clients, locations): (Vec<usize>, Vec<Location>) = sides.iter().copied().unzip();
        let row = Row {
            id,
            name,
            detail,
            note,
            dead: Vec::new(),
            slow: Vec::new(),
            cut: Vec::new(),
            sides: locations.iter().map(|location| text(location.name)).collect(),
            runs: BTreeMap::new(),
        };
        Self { row, locations, clients, cut_early: None, death: "kill" }
    }

    fn cutting(mut self, nodes: usize, is_cut: impl Fn(usize, usize) -> bool) -> Self {
        let links = (0..nodes).flat_map(|b| (0..b).map(move |a| (a, b)));
        self.row.cut = links.filter(|(a, b)| is_cut(*a, *b)).collect();
        self
    }

    /// The prefix sets it apart from built-in stories, such as `zab-star`.
    pub(super) fn story_name(&self, contender: &Contender) -> String {
        format!("compare-{}-{}", contender.id, self.row.id)
    }

    pub(super) fn story_text(
        &self,
        contender: &Contender,
        nodes: usize,
        network: Network,
    ) -> String {
        let Row { id, name, dead, slow, cut, .. } = &self.row;
        let [en, zh] = contender.name;
        let quarter = INTERVAL / 4;
        let level = contender.read_level.map(|it| format!(" consistency={it}")).unwrap_or_default();
        let mut text = format!("#en {en}: {}\n#zh {zh}：{}\n", name.en, name.zh);
        text += &head(contender, nodes, network);
        for (client, node) in CLIENTS.iter().zip(&self.clients) {
            text += &format!("> client {client} {}\n", Node::new(*node));
        }
        // Each client reads after the other one's write.
        let clients = &CLIENTS[..self.clients.len()];
        for (writer, reader) in clients.iter().zip(clients.iter().rev()) {
            text += &format!("> every {INTERVAL:?} write {writer}\n> +{quarter:?}\n");
            text += &format!("> every {INTERVAL:?} read {reader}{level}\n> +{quarter:?}\n");
        }
        text += &format!("> until {:?}\n", FROM / 2);
        text += "#en Each client writes and reads the same key four times a second.\n#zh 每个客户端每秒对同一个键读写各四次。\n";
        let cut_line =
            |(a, b): &(usize, usize)| format!("> cut {} {}\n", Node::new(*a), Node::new(*b));
        text.extend(
            self.cut_early
                .iter()
                .map(|link| format!("> until {:?}\n{}", FROM - HUB_BEHIND, cut_line(link))),
        );
        text += &format!("> until {FROM:?}\n");
        if *id == "split" {
            text += "> split n1\n";
        } else {
            text.extend(cut.iter().map(cut_line));
        }
        text.extend(
            slow.iter().map(|node| format!("> slow-disk {} {SLOW_DISK:?}\n", Node::new(*node))),
        );
        text.extend(dead.iter().map(|node| format!("> {} {}\n", self.death, Node::new(*node))));
        text += &format!("> until {UNTIL:?}\n> heal\n");
        text.extend(dead.iter().map(|node| format!("> start {}\n", Node::new(*node))));
        // `measures` counts on the last two steps.
        text += &format!("> until agreed\n> until {LENGTH:?}\n");
        text
    }
}

fn head(contender: &Contender, nodes: usize, network: Network) -> String {
    let latency = match network {
        Network::Lan => "0.5ms",
        Network::Wan => "30ms",
    };
    let mut text = format!("> cluster {} {nodes}\n> set latency {latency}\n", contender.cluster);
    text.extend(contender.settings.iter().map(|setting| format!("> set {setting}\n")));
    text
}

/// Writes at the node in charge. `measures` takes the costs of the last three steps.
pub(super) fn cost_story(contender: &Contender, nodes: usize, network: Network) -> Story {
    let time = INTERVAL * COST_WRITES - INTERVAL / 10;
    let writes =
        format!("> write n1\n> +1s\n> every {INTERVAL:?} write n1\n> +{time:?}\n> every off\n");
    let text = head(contender, nodes, network) + &writes;
    parse(contender.id, &text)
}

const IN_CHARGE: Location = Location { name: ["n1", "n1"], subject: ["n1", " n1 "] };
const SECOND: Location = Location { name: ["n2", "n2"], subject: ["n2", " n2 "] };
const OTHERS: Location =
    Location { name: ["others", "其余节点"], subject: ["the others", "其余节点"] };
const HUB: Location =
    Location { name: ["hub", "中心节点"], subject: ["the hub", "中心节点"] };
const MAJORITY: Location =
    Location { name: ["majority", "多数派"], subject: ["the majority", "多数派"] };
const MINORITY: Location =
    Location { name: ["minority", "少数派"], subject: ["the minority", "少数派"] };

const NONE: [[&str; 2]; 3] = [
    ["No fault", "无故障"],
    ["n1 is the leader or owner", "n1 是 Leader 或责任节点"],
    [
        "Raft, Multi-Paxos and ZAB wait for a majority before they acknowledge a write, and the linearizable cache waits for all in-sync replicas. Asynchronous replication is faster, but can lose writes.",
        "Raft、Multi-Paxos 和 ZAB 要等多数派保存后才确认写入，线性一致缓存则要等所有同步副本。异步复制更快，但可能丢失写入。",
    ],
];
const KILLED: [[&str; 2]; 3] = [
    ["Killed process", "进程被终止"],
    ["n1's connections close", "n1 的连接随即关闭"],
    [
        "The host closes the connections of a killed process and refuses new ones, so the consensus engines elect a successor at once. The caches wait for the old primary's lease to expire. In Distro, any node can take over the record.",
        "进程被终止后，主机会关闭它的连接并拒绝新连接，所以共识引擎立即开始选举。缓存要等旧主节点的租约到期。Distro 的任何节点都可以接管记录。",
    ],
];
const DEAD_HOST: [[&str; 2]; 3] = [
    ["Dead host", "主机宕机"],
    ["n1 loses power", "n1 断电"],
    [
        "A host without power closes no connections. To the others, it looks like a slow or partitioned node, so every protocol waits for a timeout. An election therefore takes much longer than after a killed process.",
        "断电的主机不会关闭连接。在其他节点看来，它与缓慢或被隔离的节点没有区别，所以每种协议都要等待超时，选举也比进程被终止时慢得多。",
    ],
];
const SPLIT: [[&str; 2]; 3] = [
    ["Partition", "网络分区"],
    ["n1 is isolated", "n1 被隔离"],
    [
        "Consensus stays consistent: the minority rejects writes and linearizable reads. Distro stays available, but neither side sees the other's writes, and because both change the same instance, one side's writes are overwritten. In the caches, the majority promotes a replica, and the old primary's last writes are lost. Only the linearizable cache has never acknowledged them.",
        "共识协议保持一致：少数派拒绝写入和线性一致读。Distro 保持可用，但两侧互相看不到对方的写入，由于修改的是同一个实例，其中一侧的写入最终被覆盖。各种缓存的多数派都会提升一个从节点，旧主节点最后的写入随之丢失；只有线性一致缓存从未确认过这些写入。",
    ],
];
const LINK: [[&str; 2]; 3] = [
    ["One link fails", "一条链路中断"],
    ["between n1 and n2", "n1 与 n2 之间"],
    [
        "Trine moves the leader to a node that reaches all others, which the consensus protocols alone would not do. A cache client needs a direct connection to the primary. Distro repairs through a third node every 2 s, but here n2 keeps overwriting the same instance. Its own version is newer at each repair, so it never sees the other client's writes.",
        "Trine 会把 Leader 转移到能连通所有节点的节点上，这不属于共识协议本身。缓存的客户端必须自己连得上主节点。Distro 每 2 秒通过第三个节点修复一次，但这里 n2 在不断覆盖同一个实例，每次修复时它自己的版本都更新，所以始终看不到另一个客户端的写入。",
    ],
];
const STAR: [[&str; 2]; 3] = [
    ["Star network", "星形网络"],
    ["only the hub reaches all", "只有中心节点连通所有节点"],
    [
        "Only the hub reaches a majority, so only it can lead. ZAB votes for the newest history and the highest ID, even if that node cannot reach a majority. Gossip recovers about 6 s after the fault: the failure reports arrive only when the links return, a failed primary stays marked for 4 s, and a primary waits 2 s more before it serves.",
        "只有中心节点能连通多数派，所以只有它能当 Leader。ZAB 按历史和节点 ID 投票，不看连通性。Gossip 在故障结束约 6 秒后才恢复：故障报告要等链路恢复才能送达，主节点的故障标记保留 4 秒，之后主节点再等 2 秒才提供服务。",
    ],
];
const OLD_HUB: [[&str; 2]; 3] = [
    ["Star, and n1 is killed", "星形网络，且 n1 被终止"],
    ["the hub's log is behind", "中心节点的日志落后"],
    [
        "Raft and ZAB let no node with an old log lead; Multi-Paxos does. From five nodes on, no other node reaches a majority.",
        "Raft 和 ZAB 不允许日志落后的节点当选，Multi-Paxos 允许。节点数不少于五个时，其他节点都连不上多数派。",
    ],
];
const SLOW: [[&str; 2]; 3] = [
    ["Slow disk", "磁盘变慢"],
    ["400 ms per fsync on n1", "n1 每次写盘 400 毫秒"],
    [
        "Consensus needs the disks of a majority, which need not include the leader. Only clients of n1 wait for its disk. In the linearizable cache, all clients do. Distro uses no disk.",
        "共识需要多数派的磁盘，不一定包括 Leader 的，只有 n1 的客户端要等它的磁盘。线性一致缓存的所有客户端都要等。Distro 不需要磁盘。",
    ],
];

pub(super) fn scenarios(nodes: usize) -> Vec<Scenario> {
    let last = nodes - 1;
    let star = |id, texts| {
        Scenario::new(id, texts, &[(last, HUB), (1, OTHERS)]).cutting(nodes, |_, b| b != last)
    };
    let mut killed = Scenario::new("killed", KILLED, &[(1, OTHERS)]);
    let mut dead_host =
        Scenario { death: "power-off", ..Scenario::new("dead-host", DEAD_HOST, &[(1, OTHERS)]) };
    let mut old_hub = Scenario { cut_early: Some((0, last)), ..star("old-hub", OLD_HUB) };
    let mut slow = Scenario::new("slow-disk", SLOW, &[(1, OTHERS), (0, IN_CHARGE)]);
    killed.row.dead = vec![0];
    dead_host.row.dead = vec![0];
    old_hub.row.dead = vec![0];
    slow.row.slow = vec![0];
    vec![
        Scenario::new("none", NONE, &[(1, OTHERS), (0, IN_CHARGE)]),
        killed,
        dead_host,
        // A larger minority could hold both copies of a cache shard, which would leave no replica
        // to promote.
        Scenario::new("split", SPLIT, &[(last, MAJORITY), (0, MINORITY)])
            .cutting(nodes, |a, _| a == 0),
        Scenario::new("link", LINK, &[(last, OTHERS), (1, SECOND)])
            .cutting(nodes, |a, b| (a, b) == (0, 1)),
        star("star", STAR),
        old_hub,
        slow,
    ]
}
