//! The instances of a dead node end when there is no more reason to list them.

use super::net::{Net, id, service, three};
use crate::{Input, Member, Presence};
use base::{Duration, HybridTime};

/// Client 1 has registered on node 0, which has then lost its links.
fn after_loss_of_first_node() -> Net {
    let mut net = three();
    net.connect(service(), 1);
    net.wait(Duration::from_secs(1));
    net.cut(0, 1);
    net.cut(0, 2);
    net
}

/// What gossip tells node 1 about nodes 0 and 2.
fn members(first: Presence, last: Presence) -> Input {
    let member = |presence| Member { generation: Some(HybridTime(1)), presence };
    Input::Members([(id(0), member(first)), (id(2), member(last))].into())
}

#[test]
fn hold_ends_if_the_returning_peer_has_hidden_the_orphan() {
    let mut net = after_loss_of_first_node();
    net.cut(1, 2);
    net.mark_gone(1, 0);
    net.mark_gone(2, 0);
    net.step(1, members(Presence::Left, Presence::Unreachable));
    net.wait(Duration::from_secs(20));
    assert_eq!(net.shown(1), ["1"]);
    assert!(net.shown(2).is_empty());

    net.lossy_links.push((1, 2));
    net.link(1, 2);
    net.step(1, members(Presence::Left, Presence::Alive));
    net.wait(Duration::from_secs(10));
    assert_eq!(net.shown(1), ["1"], "digests arrive, but no exchange is answered");

    net.lossy_links.clear();
    net.wait(Duration::from_secs(10));
    assert!(net.nodes[1].silences().is_empty());
    assert!(net.shown(1).is_empty());
}
