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

#[test]
fn mass_loss_begins_at_three_providers_and_15_percent() {
    for (closed, total, fallbacks) in [(2, 2, 0), (3, 20, 3), (3, 21, 0), (4, 21, 4)] {
        let mut net = Net::new(1, &Settings::default());
        // Only a service without a live instance lists its fallbacks.
        let connect = |number| net.connect(service(&format!("service-{number}")), number);
        for connection in Vec::from_iter((1..=total).map(connect)).into_iter().take(closed) {
            net.step(0, Input::Closed(connection));
        }
        net.wait(Duration::from_secs(60));
        assert_eq!(net.nodes[0].lost_instances().count, fallbacks, "{closed} of {total}");
    }
}
