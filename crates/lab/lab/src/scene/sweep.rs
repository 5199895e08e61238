//! The cost of one piece of news in clusters of different sizes.

use super::{
    Scene,
    swarm::{Swarm, address, clocks, description, gossip_settings, introduce, new_core},
};
use crate::{
    story::{Detail, Setup},
    trace::{EventKind, Node, SweepRow},
};
use base::{Duration, Instant, Lane};
use gossip::{Exchange, Gossip, Input, Member, Output, Settings};

const SPREAD_TIME_MAX: Duration = Duration::from_secs(10);

/// Measures a separate cluster of this size, with the settings of the story.
///
/// # Errors
/// If the news does not reach all nodes in time.
pub(crate) fn sweep(setup: &Setup, nodes: usize) -> Result<SweepRow, String> {
    let mut setup = setup.clone();
    setup.founders = nodes;
    setup.detail = Detail::Normal;
    (setup.nodes, setup.machines) = ((0..nodes).map(Node::new).collect(), nodes);
    let rounds =
        rounds(&setup).ok_or(format!("{nodes} nodes do not all know after {SPREAD_TIME_MAX:?}"))?;
    let [bytes, bytes_full] =
        [Exchange::Incremental, Exchange::Full].map(|it| exchange_bytes(&setup, nodes, it));
    Ok(SweepRow { nodes, rounds, bytes, bytes_full })
}

fn rounds(setup: &Setup) -> Option<u32> {
    let mut swarm = Swarm::new(setup);
    swarm.announce(0);
    let (mut unaware, mut rounds) = (setup.machines, 0);
    while unaware > 0 {
        swarm.advance(Instant::START.after(SPREAD_TIME_MAX)).then_some(())?;
        for news in std::mem::take(&mut swarm.recorder.news) {
            if let crate::recorder::News::Recorded(position) = news
                && let EventKind::Learn { round } = swarm.recorder.events[position].kind
            {
                (unaware, rounds) = (unaware - 1, rounds.max(round));
            }
        }
    }
    Some(rounds)
}

/// Size of the exchange between the first node, and the second one, which has news.
pub(crate) fn exchange_bytes(setup: &Setup, nodes: usize, exchange: Exchange) -> usize {
    let (mut rng, start) = (sim::seeded(setup.seed), Instant::START);
    // The exchange comes before any probe can fail.
    let soon = Duration::from_millis(10);
    let core = |index| {
        let usual = gossip_settings(setup, index, start);
        let settings =
            Settings { exchange, exchange_interval: soon, exchange_again: soon, ..usual };
        new_core(settings, start, Vec::new(), rng.fork())
    };
    let mut cores: Vec<Gossip> = (0..nodes).map(core).collect();
    let members: Vec<Member> = cores.iter().map(|core| core.own().clone()).collect();
    cores[..2].iter_mut().for_each(|core| introduce(core, &members));
    cores[1].step(clocks(start), Input::SetLocal(description(1, 1)));
    let now = clocks(start.after(2 * soon));
    cores[0].step(now, Input::Wake);
    let (mut bytes, mut sender) = (0, 0);
    // Whichever member the first node has picked, the second one answers.
    loop {
        let message = std::iter::from_fn(|| cores[sender].poll()).find_map(|output| match output {
            Output::Send { message, lane: Lane::Bulk, .. } => Some(message),
            Output::Send { .. } | Output::Changed { .. } | Output::Event(_) => None,
        });
        let Some(message) = message else { break };
        bytes += message.encoded_len();
        cores[1 - sender].step(now, Input::Received { from: address(sender), message });
        sender = 1 - sender;
    }
    let origin = cores[1].own();
    assert_eq!(cores[0].member(origin.node()), Some(origin), "the exchange has carried the news");
    bytes
}
