//! Restarts from a warm-start snapshot whose writing was interrupted.

use super::net::{Net, client, deregister, register, service};
use crate::{Input, Settings};
use base::Duration;

fn shown_after_restart(pieces: &[Vec<u8>]) -> String {
    let mut net = Net::new(1, &Settings::default());
    net.step(0, Input::WarmStart(pieces.to_vec()));
    net.wait(Duration::from_secs(1));
    net.shown(0).join(" ")
}

#[test]
fn crash_between_two_pieces_keeps_the_former_list() {
    let settings = Settings { work_per_wake: 2, ..Settings::default() };
    let mut net = Net::new(1, &settings);
    for number in 1..=7 {
        net.request(0, register(&client(number)));
    }
    net.wait(settings.warm_start_interval);
    let complete = net.snapshots[0].len();
    net.request(0, deregister(&client(7)));
    net.wait(settings.warm_start_interval);

    let pieces = &net.snapshots[0];
    assert!(pieces.len() >= complete + 3, "the change takes several pieces");
    for written in complete..pieces.len() {
        assert_eq!(shown_after_restart(&pieces[..written]), "1 2 3 4 5 6 7");
    }
    assert_eq!(shown_after_restart(pieces), "1 2 3 4 5 6");
}

#[test]
fn crash_at_any_write_keeps_the_fallbacks() {
    for work_per_wake in [2, 100] {
        let settings = Settings { work_per_wake, ..Settings::default() };
        let mut net = Net::new(1, &settings);
        let connections: Vec<_> = (1..=7).map(|number| net.connect(service(), number)).collect();
        net.wait(settings.warm_start_interval);
        for connection in connections {
            net.step(0, Input::Closed(connection));
        }
        net.wait(settings.warm_start_interval * 2);

        // The first run has appended the fallbacks. The second writes a new snapshot with them.
        let mut restarted = Net::new(1, &settings);
        restarted.step(0, Input::WarmStart(net.snapshots[0].clone()));
        restarted.wait(settings.warm_start_interval * 2);

        for run in [net, restarted] {
            assert_eq!(run.nodes[0].lost_instances().count, 7);
            let pieces = &run.snapshots[0];
            for written in run.completed_pieces[0]..=pieces.len() {
                assert_eq!(shown_after_restart(&pieces[..written]), "1 2 3 4 5 6 7", "{written}");
            }
        }
    }
}
