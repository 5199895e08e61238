//! Checks the evidence for a notification: the node has applied everything that any node had
//! applied when the client began to listen. Otherwise the client may have newer content, and the
//! notification sends it back. That it really does so needs further coincidences.

use crate::{
    check::{History, seconds},
    history::{ClientEvent, Event},
};
use std::collections::BTreeMap;

#[derive(Default)]
struct Evidence<'a> {
    /// Greatest log index that each machine has applied.
    applied: BTreeMap<usize, u64>,
    /// For each client and key, the greatest applied index at the first listen request of the
    /// connection. A notification can cross a later request.
    needed: BTreeMap<(usize, &'a str), u64>,
}

pub(super) fn premature_notifications(history: &History) -> Vec<String> {
    let mut evidence = Evidence::default();
    let mut violations = Vec::new();
    for (at, event) in history {
        if let Event::Applied { machine, applied, .. } = event {
            let greatest = evidence.applied.entry(*machine).or_default();
            *greatest = (*greatest).max(*applied);
        } else if let Event::Client { client, machine, event } = event {
            let found = evidence.record(*client, *machine, event);
            violations.extend(found.map(|what| format!("{}: {what}", seconds(*at))));
        }
    }
    violations
}

impl<'a> Evidence<'a> {
    fn record(&mut self, client: usize, machine: usize, event: &'a ClientEvent) -> Option<String> {
        match event {
            ClientEvent::ListenSent { copies, .. } => {
                let newest = self.applied.values().copied().max().unwrap_or(0);
                for (key, _) in copies {
                    self.needed.entry((client, key)).or_insert(newest);
                }
                None
            }
            ClientEvent::ListenReplied { changed, .. } => {
                changed.iter().find_map(|key| self.check(client, machine, key))
            }
            ClientEvent::Notified { key } => self.check(client, machine, key),
            ClientEvent::Disconnected => {
                self.needed.retain(|(other, _), _| *other != client);
                None
            }
            _ => None,
        }
    }

    fn check(&self, client: usize, machine: usize, key: &str) -> Option<String> {
        let needed = *self.needed.get(&(client, key))?;
        let applied = self.applied.get(&machine).copied().unwrap_or(0);
        (applied < needed).then(|| {
            format!(
                "m{machine} reported a change of {key} at index {applied}, \
                 but client {client} may have seen index {needed}"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::{at, client_event};

    /// The client listens at m0 from second 5 on, and is notified at second 9.
    fn found(applied: &[(u64, usize, u64)]) -> usize {
        let copies = vec![("k".to_owned(), String::new())];
        let mut history = vec![
            client_event(5, ClientEvent::ListenSent { number: 1, copies }),
            client_event(9, ClientEvent::Notified { key: "k".to_owned() }),
        ];
        for &(second, machine, applied) in applied {
            history.push((at(second), Event::Applied { machine, applied, hash: 0 }));
        }
        history.sort_by_key(|(at, _)| *at);
        premature_notifications(&history).len()
    }

    #[test]
    fn notification_by_a_node_that_is_behind_the_client_is_reported() {
        assert_eq!(found(&[(4, 1, 3), (8, 0, 2)]), 1);
        assert_eq!(found(&[(4, 1, 3), (8, 0, 3)]), 0);
        assert_eq!(found(&[(6, 1, 3), (8, 0, 2)]), 0, "the client came before that entry");
    }
}
