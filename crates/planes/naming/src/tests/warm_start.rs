//! Restarts from a warm-start snapshot whose writing was interrupted.

use super::net::{Net, client, deregister, register};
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
