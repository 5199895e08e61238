//! Transactions and scripts take effect completely or not at all, while the memory fills up and
//! primaries fail.

use crate::{
    auto::{POWER_LOSS, finish, layout, seconds, start},
    last_copy::roles,
};
use base::{Duration, Rng};
use shards::Acks;
use sim::{CacheLayout, Tapped, World};
use store::Persist;

/// The memory fills up once in each round.
const ROUNDS: usize = 6;
/// The primary loses its power during one in this many rounds.
const FAILOVER_INTERVAL: usize = 3;
/// Maximum free memory at the start of a round.
const ROOM_BYTES_MAX: u64 = 16 << 10;
/// Together, they need more than that.
const JOBS_PER_ROUND: usize = 40;
const JOB_BYTES: usize = 1000;
/// Each job adds one to each of these numbers.
const COUNTS: [&str; 3] = ["HLEN {job}data", "LLEN {job}queue", "STRLEN {job}marks"];

/// A producer for a job queue in a cache with one shard.
struct Producer {
    world: World,
    rng: Rng,
    calls: u64,
}

impl Producer {
    fn primary(&self) -> usize {
        roles(&self.world)[0]
    }

    fn send(&mut self, command: &str) {
        self.calls += 1;
        self.world.call_store(0, self.primary(), self.calls, command);
    }

    fn ask(&mut self, command: &str) -> String {
        self.world.take_tapped();
        self.send(command);
        let deadline = self.world.now().after(seconds(10));
        loop {
            assert!(self.world.now() < deadline, "no reply to {command}");
            self.world.run(Duration::from_millis(5));
            for event in self.world.take_tapped() {
                if let Tapped::StoreReplied { call, reply: Some(reply) } = event
                    && call == self.calls
                {
                    return String::from_utf8(reply).expect("text");
                }
            }
        }
    }

    /// Returns the number that follows `prefix` in a line of the reply.
    fn ask_number(&mut self, command: &str, prefix: &str) -> u64 {
        let reply = self.ask(command);
        let number = reply.lines().find_map(|line| line.strip_prefix(prefix)?.parse().ok());
        number.unwrap_or_else(|| panic!("{command}: {reply}"))
    }

    /// Three writes: as a transaction, as a script, or as a transaction of scripts.
    fn next_job(&mut self) -> String {
        let writes = [
            format!("HSET {{job}}data {} {}", self.calls, "x".repeat(JOB_BYTES)),
            format!("RPUSH {{job}}queue {}", self.calls),
            "APPEND {job}marks x".to_owned(),
        ];
        let calls = writes.each_ref().map(|it| format!("redis.call('{}')", it.replace(' ', "','")));
        let script = |code: String| format!("EVAL \"{code}\" 1 {{job}}");
        match self.rng.below(3) {
            0 => format!("MULTI\r\n{}\r\nEXEC", writes.join("\r\n")),
            1 => script(calls.join(" ")),
            _ => format!("MULTI\r\n{}\r\nEXEC", calls.map(script).join("\r\n")),
        }
    }

    fn fill_memory(&mut self, loses_power: bool) {
        let limit = self.ask_number("INFO memory", "used_memory:") + self.rng.below(ROOM_BYTES_MAX);
        assert_eq!(self.ask(&format!("CONFIG SET maxmemory {limit}")), "+OK\r\n");
        for _ in 0..JOBS_PER_ROUND {
            let job = self.next_job();
            self.send(&job);
        }
        if loses_power {
            self.world.run(Duration::from_micros(self.rng.below(10_000)));
            self.world.stop_machine(self.primary(), POWER_LOSS);
        } else {
            self.world.run(seconds(1));
            assert!(self.ask("INFO errorstats").contains("errorstat_OOM"), "the memory is full");
            self.ask("CONFIG SET maxmemory 0");
        }
        self.world.heal_cache();
    }
}

#[test]
fn full_memory_never_splits_a_transaction() {
    for seed in testkit::seeds(0..4) {
        let acks = if seed % 2 == 0 { Acks::Durable } else { Acks::Replica };
        let layout =
            CacheLayout { stores_per_machine: 1, persist: Persist::Always, ..layout(acks) };
        let rng = Rng::from_seed([seed as u8; 32]);
        let mut producer = Producer { world: start(seed, layout), rng, calls: 0 };
        let mut jobs = 0;
        for round in 1..=ROUNDS {
            producer.fill_memory(round % FAILOVER_INTERVAL == 0);
            let counts = COUNTS.map(|command| producer.ask_number(command, ":"));
            jobs = counts[0];
            assert_eq!(counts, [jobs; 3], "a job is applied in part, in round {round}");
        }
        assert!(jobs > 0);
        finish(producer.world);
    }
}
