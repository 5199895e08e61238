//! The faults of the comparison, and their stories.

use super::{Contender, FROM, INTERVAL, LENGTH, Network, Row, UNTIL};
use crate::{
    Story,
    trace::{Node, Text},
};
use base::Duration;

/// The client of each side.
pub(super) const CLIENTS: [&str; 2] = ["Ann", "Ben"];
/// Number of writes whose costs are measured.
pub(super) const COST_WRITES: u32 = 20;
const SLOW_DISK: Duration = Duration::from_millis(400);
/// Time for which the hub of a star misses writes before the leader dies.
const HUB_BEHIND: Duration = Duration::from_millis(600);

pub(super) struct Scenario {
    /// Without runs.
    pub(super) row: Row,
    /// The node of each side's client.
    clients: Vec<usize>,
    /// A link that is cut shortly before the fault.
    cut_early: Option<(usize, usize)>,
}

impl Scenario {
    /// `texts` has name, detail and note. `sides` has the node of each client, and the name of its side.
    fn new(id: &'static str, texts: [[&str; 2]; 3], sides: &[(usize, [&str; 2])]) -> Self {
        let text = |[en, zh]: [&str; 2]| Text::new(en, zh);
        let ([name, detail, note], (dead, slow, cut, runs)) = (texts.map(text), Default::default());
        let (clients, sides) = sides.iter().map(|(node, name)| (*node, text(*name))).unzip();
        Self {
            row: Row { id, name, detail, note, dead, slow, cut, sides, runs },
            clients,
            cut_early: None,
        }
    }

    fn cutting(mut self, nodes: usize, is_cut: impl Fn(usize, usize) -> bool) -> Self {
        let links = (0..nodes).flat_map(|b| (0..b).map(move |a| (a, b)));
        self.row.cut = links.filter(|(a, b)| is_cut(*a, *b)).collect();
        self
    }

    pub(super) fn story(&self, contender: &Contender, nodes: usize, network: Network) -> Story {
        let Row { id, name, dead, slow, cut, .. } = &self.row;
        let (protocol, quarter) = (contender.name, INTERVAL / 4);
        let mut text = format!("#en {protocol}: {}\n#zh {protocol}：{}\n", name.en, name.zh);
        text += &head(contender, nodes, network);
        for (client, node) in CLIENTS.iter().zip(&self.clients) {
            text += &format!("> client {client} {}\n", Node::new(*node));
        }
        // Each client reads after the other one's write.
        let clients = &CLIENTS[..self.clients.len()];
        for (writer, reader) in clients.iter().zip(clients.iter().rev()) {
            text += &format!("> every {INTERVAL:?} write {writer}\n> +{quarter:?}\n");
            text += &format!("> every {INTERVAL:?} read {reader}\n> +{quarter:?}\n");
        }
        text += &format!("> until {:?}\n", FROM / 2);
        text += "#en Each client writes and reads the register four times a second.\n#zh 每个客户端每秒各读写寄存器四次。\n";
        let cut_line =
            |(a, b): &(usize, usize)| format!("> cut {} {}\n", Node::new(*a), Node::new(*b));
        text.extend(
            self.cut_early
                .iter()
                .map(|link| format!("> until {:?}\n{}", FROM - HUB_BEHIND, cut_line(link))),
        );
        text += &format!("> until {FROM:?}\n");
        if *id == "split" {
            text += &format!(
                "> split{}\n",
                (0..nodes / 2).map(|it| format!(" {}", Node::new(it))).collect::<String>()
            );
        } else {
            text.extend(cut.iter().map(cut_line));
        }
        text.extend(
            slow.iter().map(|node| format!("> slow-disk {} {SLOW_DISK:?}\n", Node::new(*node))),
        );
        text.extend(dead.iter().map(|node| format!("> kill {}\n", Node::new(*node))));
        text += &format!("> until {UNTIL:?}\n> heal\n");
        text.extend(dead.iter().map(|node| format!("> start {}\n", Node::new(*node))));
        // `measures` counts on the last two steps.
        text += &format!("> until agreed\n> until {LENGTH:?}\n");
        Story::parse(&format!("{}-{id}", contender.word), &text).expect("the text is made here")
    }
}

fn head(contender: &Contender, nodes: usize, network: Network) -> String {
    let latency = match network {
        Network::Lan => "0.5ms",
        Network::Wan => "30ms",
    };
    format!(
        "> cluster {} {nodes}\n> set latency {latency}\n> set key {}\n",
        contender.word, contender.key
    )
}

/// Writes at the node in charge. `measures` takes the costs of the last three steps.
pub(super) fn cost_story(contender: &Contender, nodes: usize, network: Network) -> Story {
    let time = INTERVAL * COST_WRITES - INTERVAL / 10;
    let writes =
        format!("> write n1\n> +1s\n> every {INTERVAL:?} write n1\n> +{time:?}\n> every off\n");
    let text = head(contender, nodes, network) + &writes;
    Story::parse(&format!("{}-costs", contender.word), &text).expect("the text is made here")
}

const IN_CHARGE: [&str; 2] = ["n1", "n1"];
const OTHERS: [&str; 2] = ["others", "其余节点"];
const HUB: [&str; 2] = ["hub", "中心节点"];

const NONE: [[&str; 2]; 3] = [
    ["No fault", "无故障"],
    ["n1 leads or owns", "n1 是 Leader 或责任节点"],
    [
        "Only the three consensus engines wait for other nodes before they acknowledge a write.",
        "只有三种共识引擎在确认写入之前等待其他节点。",
    ],
];
const DIES: [[&str; 2]; 3] = [
    ["The leader dies", "Leader 宕机"],
    ["or the owner", "或责任节点"],
    [
        "The consensus engines and the caches elect a successor first. In Distro, any node can take the record.",
        "共识引擎和两种缓存要先选出继任者；Distro 的任何节点都可以接管记录。",
    ],
];
const SPLIT: [[&str; 2]; 3] = [
    ["A split", "网络分区"],
    ["n1 in the minority", "n1 在少数派一侧"],
    [
        "In Distro, one side is overruled. A primary writes until its lease ends. In Slots, from five nodes on, one shard is wholly in the minority, which stops the whole cache. In Auto, such a shard stops only its own slots.",
        "Distro 有一侧的写入会被覆盖。主节点在租约到期前仍可写入。在 Slots 中，节点数不少于五个时，有一个分片整个落在少数派一侧，整个缓存随之停止；在 Auto 中，这样的分片只影响自己的槽位。",
    ],
];
const LINK: [[&str; 2]; 3] = [
    ["One link is cut", "一条链路中断"],
    ["from n1 to n2", "n1 与 n2 之间"],
    [
        "Trine moves the leader to a node that reaches all. That is no part of any consensus protocol. A client of the cache must reach the primary itself.",
        "Trine 会把 Leader 转移到能连通所有节点的节点上，这不属于共识协议本身。缓存的客户端必须自己连得上主节点。",
    ],
];
const STAR: [[&str; 2]; 3] = [
    ["A star", "星形网络"],
    ["only the hub reaches all", "只有中心节点连通所有节点"],
    [
        "Only the hub reaches a majority, so only it can lead. ZAB votes by history and id, not by reach.",
        "只有中心节点能连通多数派，所以只有它能当 Leader。ZAB 按历史和节点 ID 投票，不看连通性。",
    ],
];
const OLD_HUB: [[&str; 2]; 3] = [
    ["A star, and n1 dies", "星形网络，且 n1 宕机"],
    ["hub with an old log", "中心节点的日志落后"],
    [
        "Raft and ZAB let no node with an old log lead; Multi-Paxos does. From five nodes on, no other node reaches a majority.",
        "Raft 和 ZAB 不允许日志落后的节点当选，Multi-Paxos 允许。节点数不少于五个时，其他节点都连不上多数派。",
    ],
];
const SLOW: [[&str; 2]; 3] = [
    ["A slow disk", "磁盘变慢"],
    ["400 ms for a write on n1", "n1 每次写盘 400 毫秒"],
    [
        "Consensus needs the disks of a majority, not that of the leader. Distro needs none.",
        "共识需要多数派的磁盘，不一定包括 Leader 的；Distro 不需要磁盘。",
    ],
];

pub(super) fn scenarios(nodes: usize) -> Vec<Scenario> {
    let (last, minority) = (nodes - 1, nodes / 2);
    let star = |id, texts| {
        Scenario::new(id, texts, &[(last, HUB), (1, OTHERS)]).cutting(nodes, |_, b| b != last)
    };
    let mut dies = Scenario::new("dies", DIES, &[(1, OTHERS)]);
    let mut old_hub = Scenario { cut_early: Some((0, last)), ..star("old-hub", OLD_HUB) };
    let mut slow = Scenario::new("slow-disk", SLOW, &[(1, OTHERS), (0, IN_CHARGE)]);
    (dies.row.dead, old_hub.row.dead, slow.row.slow) = (vec![0], vec![0], vec![0]);
    let halves = [(last, ["majority", "多数派"]), (0, ["minority", "少数派"])];
    vec![
        Scenario::new("none", NONE, &[(1, OTHERS), (0, IN_CHARGE)]),
        dies,
        Scenario::new("split", SPLIT, &halves)
            .cutting(nodes, |a, b| (a < minority) != (b < minority)),
        Scenario::new("link", LINK, &[(last, OTHERS), (1, ["n2", "n2"])])
            .cutting(nodes, |a, b| (a, b) == (0, 1)),
        star("star", STAR),
        old_hub,
        slow,
    ]
}
