//! What a node reports after it has lost many providers.

use super::{net::Net, scripts::service};
use crate::{Input, LostInstances, Settings};
use base::Duration;

#[test]
fn hidden_fallbacks_do_not_prolong_the_reported_time() {
    let mut net = Net::new(1, &Settings::default());
    for (name, numbers) in [("early", [1, 2, 3]), ("late", [4, 5, 6])] {
        for connection in numbers.map(|number| net.connect(service(name), number)) {
            net.step(0, Input::Closed(connection));
        }
        net.wait(Duration::from_secs(60));
    }
    assert_eq!(net.nodes[0].lost_instances().count, 6);
    net.connect(service("late"), 7);
    let left = Settings::default().hold_time - Duration::from_secs(120);
    assert_eq!(net.nodes[0].lost_instances(), LostInstances { count: 3, left });
}
