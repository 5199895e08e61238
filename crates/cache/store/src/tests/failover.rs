//! `FAILOVER`. The test plays the replica.

use crate::{Facts, Store};
use base::{Duration, Now, Rng};
use keyspace::ClientId;

struct Primary {
    store: Store,
    replica: ClientId,
}

impl Primary {
    /// A primary that has begun a failover. Its replica has not confirmed the last write.
    fn new(command: &str) -> Self {
        let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
        let replica = store.connect("10.0.0.2:9", "");
        let greeting =
            format!("replconf listening-port 7\r\npsync {} 1\r\n", store.state.replication.id());
        store.receive(replica, greeting.as_bytes());
        let mut primary = Self { store, replica };
        assert_eq!(primary.ask(&format!("incr a\r\n{command}\r\nincr a")), ":1\r\n+OK\r\n");
        primary.wait(1);
        assert_eq!(
            primary.store.state.replication.failover_state(&primary.store.state.role),
            "waiting-for-sync"
        );
        primary
    }

    fn wait(&mut self, seconds: u64) {
        self.store.begin_turn(self.store.state.now.after(Duration::from_secs(seconds)));
    }

    fn ask(&mut self, command: &str) -> String {
        let client = self.store.connect("10.0.0.9:1", "");
        self.store.output.clear();
        self.store.receive(client, format!("{command}\r\n").as_bytes());
        self.output()
    }

    fn output(&self) -> String {
        String::from_utf8_lossy(self.store.output.bytes()).into_owned()
    }

    fn confirm(&mut self) {
        let offset = self.store.replication().offset;
        self.store.receive(self.replica, format!("replconf ack {offset}\r\n").as_bytes());
    }

    fn receive_promotion(&mut self) {
        self.wait(1);
        self.store.open_link();
        self.store.receive_from_primary(&b"+OK\r\n".repeat(4));
        assert!(self.store.take_link_output().expect("requests").ends_with(b"FAILOVER\r\n"));
    }
}

#[test]
fn paused_write_runs_only_if_the_replica_cannot_lead() {
    for (is_repeated, answer, expected) in
        [(false, "+CONTINUE", "-READONLY"), (false, "-ERR", ":2"), (true, "-ERR", "-READONLY")]
    {
        let mut primary = Primary::new("failover");
        primary.confirm();
        primary.receive_promotion();
        if is_repeated {
            primary.store.end_link("the answer is lost");
            assert_eq!(primary.output(), "");
            primary.receive_promotion();
        }
        primary.store.receive_from_primary(format!("{answer}\r\n").as_bytes());
        assert!(primary.output().starts_with(expected), "{is_repeated} {answer}");
    }
}

#[test]
fn unreachable_target_timeout_and_abort_resume_writes() {
    let ends: [fn(&mut Primary); 3] = [
        |primary| primary.wait(5),
        |primary| drop(primary.ask("failover abort")),
        |primary| {
            primary.confirm();
            primary.store.end_link("refused");
        },
    ];
    for end in ends {
        let mut primary = Primary::new("failover timeout 5000");
        end(&mut primary);
        assert!(primary.output().ends_with(":2\r\n"));
    }
}

#[test]
fn forced_failover_promotes_after_the_timeout() {
    let mut primary = Primary::new("failover to 10.0.0.2 7 force timeout 5000");
    primary.wait(5);
    primary.receive_promotion();
}
