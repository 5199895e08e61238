//! Every Redis command, with the cases of [`testkit::scaling`].
//!
//! The cases have no expected replies, so only an error counts as wrong.

use super::store::{Persistence, Store};
use crate::{
    affinity::SeparateCores,
    problem::{Problem, WrongReply},
    resp::{Resp, array},
    row::Row,
    server::ServerSource,
};
use std::time::Duration;
use testkit::scaling::{self, Case, Dimension, Sizes};

/// Inputs of one size.
struct Shape {
    name: &'static str,
    /// Differences from [`Sizes::SMALL`]. Cases that use none of these dimensions are left out.
    sizes: &'static [(Dimension, usize)],
    repetitions: u32,
}

const MEASURED: [Shape; 3] = [
    Shape {
        name: "1000 of 1000 elements",
        sizes: &[(Dimension::Arguments, 1_000), (Dimension::Stored, 1_000)],
        repetitions: 9,
    },
    Shape { name: "9000 elements", sizes: &[(Dimension::Stored, 9_000)], repetitions: 9 },
    Shape { name: "values of 1 MB", sizes: &[(Dimension::Value, 1_000_000)], repetitions: 9 },
];

/// The compiler takes code that has run only a few times for cold. These inputs are smaller than
/// the measured ones, which can therefore show what training has missed.
const TRAINING: [Shape; 3] = [
    Shape { name: "small", sizes: &[], repetitions: 100 },
    Shape {
        name: "30 of 300 elements",
        sizes: &[(Dimension::Arguments, 30), (Dimension::Stored, 300)],
        repetitions: 10,
    },
    Shape { name: "values of 10 KB", sizes: &[(Dimension::Value, 10_000)], repetitions: 10 },
];

/// Measures the commands with large inputs.
pub(crate) async fn measure(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    run(source, &MEASURED, Persistence::Never).await
}

/// Runs the commands with small inputs, and logs their effects.
pub(crate) async fn train(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    run(source, &TRAINING, Persistence::EverySecond).await
}

async fn run(
    source: &ServerSource,
    shapes: &[Shape],
    persistence: Persistence,
) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    let mut store = Store::start(source, persistence).await?;
    for case in scaling::all().iter().filter(|case| succeeds_at_any_size(case)) {
        let cores = SeparateCores::new(store.pid())?;
        for shape in shapes.iter().filter(|shape| shape.affects(case)) {
            rows.push(shape.measure(&store, case).await);
        }
        // A new server would inherit the cores of the clients.
        drop(cores);
        if [case.setup, case.measured].iter().any(|it| it.contains("config set")) {
            store = Store::start(source, persistence).await?;
        }
    }
    Ok(rows)
}

/// Duplicates and tracked prefixes run into limits, and `MIGRATE` has no target.
fn succeeds_at_any_size(case: &Case) -> bool {
    !case.has_duplicates && !["migrate", "prefix"].iter().any(|it| case.measured.contains(it))
}

impl Shape {
    fn affects(&self, case: &Case) -> bool {
        let is_changed = |used| self.sizes.iter().any(|(changed, _)| *changed == used);
        self.sizes.is_empty() || case.dimensions().any(is_changed)
    }

    /// Reports the fastest repetition, because disturbances can only add time.
    async fn measure(&self, store: &Store, case: &Case) -> Row {
        let sizes = self.sizes.iter().fold(Sizes::SMALL, |all, (it, size)| all.with(*it, *size));
        let requests = Requests::of(case, sizes);
        let fastest = async {
            let mut fastest = Duration::MAX;
            for _ in 0..self.repetitions {
                fastest = fastest.min(requests.send(store).await?);
            }
            Ok(fastest)
        };
        let name = format!("{case}, {}", self.name);
        match fastest.await {
            Ok(time) => {
                Row { categories: &["commands"], ..Row::of(&name, time.as_secs_f64() * 1e6, "µs") }
            }
            Err(wrong) => {
                let mut row = Row::default().with_name(&name);
                row.check(Err(wrong));
                row
            }
        }
    }
}

/// The encoded commands of a case.
struct Requests {
    setup: String,
    others: String,
    measured: String,
}

impl Requests {
    fn of(case: &Case, sizes: Sizes) -> Self {
        let encode = |template: &str| case.expand(template, sizes).iter().map(array).collect();
        Self {
            setup: encode(&format!("flushall sync ; function flush ; {}", case.setup)),
            others: encode(case.others),
            measured: encode(case.measured),
        }
    }

    /// Returns the time of the measured commands.
    async fn send(&self, store: &Store) -> Result<Duration, WrongReply> {
        let (mut client, mut other) = (store.connect().await?, store.connect().await?);
        client.time(self.setup.as_bytes()).await?;
        let measured = self.with_payload(&mut client).await?;
        // These commands can block, so nobody waits for their replies.
        other.write(self.others.as_bytes()).await?;
        client.time(b"").await?;
        client.time(&measured).await
    }

    /// The measured commands, with the value of the key `k` in place of `PAYLOAD`.
    async fn with_payload(&self, client: &mut Resp) -> Result<Vec<u8>, WrongReply> {
        let Some(start) = self.measured.strip_suffix("$7\r\nPAYLOAD\r\n") else {
            return Ok(self.measured.clone().into_bytes());
        };
        Ok([start.as_bytes(), &client.query_bytes("DUMP k").await?].concat())
    }
}
