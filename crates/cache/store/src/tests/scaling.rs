//! No command costs the product of two sizes that a client chooses, unless a limit ends it.
//!
//! Each case of [`testkit::scaling`] runs with one dimension enlarged, and with each pair. The
//! measures are deterministic: allocated bytes, which bound the memory and reveal most repeated
//! work, bytes of the log, and bytes of a backup or slot move.

mod trial;

use crate::commands;
use keyspace::command;
use std::collections::{BTreeMap, BTreeSet};
use testkit::scaling::{self, Case, Dimension, Sizes};
use trial::{Cost, Limit, Trial, expand};

pub(super) use trial::encode;

/// Factor by which a cost may exceed the linear prediction. Buffers that double account for 2.
const TOLERANCE: usize = 4;
/// Costs below this number of bytes are noise.
const COST_MIN: usize = 32 << 10;
/// Ratio of the two sizes that reveal a square.
const SQUARE_RATIO: usize = 16;

/// A product that is accepted.
struct Exception {
    reason: &'static str,
    /// Name of a case, and the two dimensions.
    findings: &'static [&'static str],
}

const EXCEPTIONS: &[Exception] = &[
    Exception {
        reason: "each client needs its own reply or push; `push_size_all` limits their sum",
        findings: &[
            "blmove Value*Clients",
            "xread Value*Clients",
            "client|tracking Name*Clients",
            "psubscribe Arguments*Clients",
        ],
    },
    Exception {
        reason: "the protocol repeats the data in the reply, which has at most 512 MiB and counts against `push_size_all`",
        findings: &["multi Value*Arguments", "xinfo|stream Name*Stored", "xpending Name*Stored"],
    },
    Exception {
        reason: "a stream can be named 1024 times; deliveries end when the reply has half of `push_size_all`",
        findings: &[
            "xreadgroup Arguments*Stored",
            "xreadgroup Name*Arguments",
            "xreadgroup Value*Arguments",
        ],
    },
    Exception {
        reason: "a command reads at most 64 MiB of values again",
        findings: &["sunion Value*Arguments", "sunionstore Value*Arguments"],
    },
    Exception {
        reason: "a script can loop, and has limits for its memory and its effects",
        findings: &["eval Name*Arguments", "eval Value*Arguments"],
    },
    Exception {
        reason: "the algorithm needs a table of both lengths, which has at most 512 MiB as in Redis",
        findings: &["lcs Arguments*Arguments"],
    },
];

/// Commands, or parents of subcommands, that need no case.
const UNSCALED: &[(&str, &str)] = &[
    (
        "they read no stored data, and have a fixed number of arguments",
        "asking readonly readwrite auth hello quit reset time lastsave lolwut role dbsize module script|kill \
         client|id client|getredir client|reply client|caching client|no-evict client|no-touch command|count",
    ),
    ("they handle each library once, and each user has at most 16 MiB of them", "function"),
    (
        "they manage the store or describe its topology, within the 1 MiB of a command without data",
        "acl cluster sentinel failover replicaof slaveof bgrewriteaof bgsave save config|rewrite config|resetstat latency \
         client|pause client|unpause client|unblock memory|purge memory|doctor memory|malloc-stats memory|stats",
    ),
];

fn large(dimension: Dimension) -> usize {
    match dimension {
        Dimension::Name | Dimension::Value => 4096,
        Dimension::Arguments | Dimension::Stored => 256,
        Dimension::Clients => 32,
    }
}

/// Names of the commands after the setup.
fn command_names(case: &Case) -> Vec<&'static str> {
    let templates = [case.others, case.measured].into_iter();
    let commands = templates.flat_map(|template| expand(case, template, Sizes::SMALL));
    commands.map(|args| commands::resolve(args.borrow()).expect("a command").name).collect()
}

/// Whether a cost exceeds the sum of two others, after allowing for its larger input.
fn is_product(both: &Cost, one: &Cost, other: &Cost) -> bool {
    let input_factor = both.input.div_ceil(one.input + other.input);
    let sums = one.measures().into_iter().zip(other.measures()).map(|(one, other)| one + other);
    both.measures()
        .into_iter()
        .zip(sums)
        .any(|(cost, sum)| cost > COST_MIN.max(TOLERANCE * input_factor * sum))
}

fn is_square(large: &Cost, small: &Cost) -> bool {
    let mut costs = large.measures().into_iter().zip(small.measures());
    costs.any(|(large, small)| large > COST_MIN.max(TOLERANCE * SQUARE_RATIO * small))
}

/// The pairs of dimensions with whose product the cost grows, each with the evidence.
fn products(case: &Case) -> Vec<(String, String)> {
    let cost = |sizes| Trial::prepare(case, sizes, Limit::None).run();
    let enlarge = |it: Dimension| Sizes::SMALL.with(it, large(it));
    let singles: Vec<_> = case.dimensions().map(|it| (it, cost(enlarge(it)))).collect();
    let mut found = Vec::new();
    for (index, (first, one)) in singles.iter().enumerate() {
        for (second, other) in &singles[index..] {
            let sizes = enlarge(*first).with(*second, large(*second));
            let both = if first == second { one.clone() } else { cost(sizes) };
            // A count selects at most the stored elements, so a linear cost may grow only when both
            // do.
            let is_count = (*first, *second) == (Dimension::Arguments, Dimension::Stored);
            let grows = if first == second || is_count {
                let smaller = sizes
                    .with(*first, large(*first) / SQUARE_RATIO)
                    .with(*second, large(*second) / SQUARE_RATIO);
                is_square(&both, &cost(smaller))
            } else {
                is_product(&both, one, other)
            };
            if grows && !ends_at_output_limit(case, sizes, &both) {
                let evidence = format!(
                    "{case}: {:?} and {:?}, but {:?}",
                    one.measures(),
                    other.measures(),
                    both.measures()
                );
                found.push((format!("{} {first:?}*{second:?}", command_names(case)[0]), evidence));
            }
        }
    }
    found
}

/// Whether a small output budget rejects the command before it has caused its cost.
fn ends_at_output_limit(case: &Case, sizes: Sizes, unlimited: &Cost) -> bool {
    let limited = Trial::prepare(case, sizes, Limit::Output).run();
    limited.allocated < unlimited.allocated / 2
        && limited.error.is_some_and(|it| it.contains("push_size_all"))
}

/// Returns the exceptions that were needed.
fn check_products(cases: impl Iterator<Item = Case>) -> BTreeSet<String> {
    let found: BTreeMap<_, _> = cases.flat_map(|case| products(&case)).collect();
    let is_accepted = |finding: &str| EXCEPTIONS.iter().any(|it| it.findings.contains(&finding));
    let unexpected: BTreeMap<_, _> = found.iter().filter(|(it, _)| !is_accepted(it)).collect();
    assert!(
        unexpected.is_empty(),
        "bytes [allocated, logged, exported] grow with a product: {unexpected:#?}"
    );
    found.into_keys().collect()
}

#[test]
#[ignore = "slow without optimisation"]
fn no_command_costs_a_product() {
    let needed = check_products(scaling::all().into_iter());
    for Exception { reason, findings } in EXCEPTIONS {
        for finding in *findings {
            assert!(needed.contains(*finding), "remove the exception for {finding} ({reason})");
        }
    }
}

#[test]
fn every_command_has_a_case() {
    let covered: BTreeSet<_> = scaling::all().iter().flat_map(command_names).collect();
    let unscaled: BTreeSet<_> = UNSCALED.iter().flat_map(|(_, names)| names.split(' ')).collect();
    let built =
        command::all().iter().filter(|it| commands::check_built(it).is_ok() && !it.is_container);
    let is_missing = |name: &&str| {
        let (parent, sub) = name.split_once('|').unwrap_or((name, ""));
        !covered.contains(name)
            && !unscaled.contains(name)
            && !unscaled.contains(parent)
            && sub != "help"
    };
    let missing: Vec<_> = built.map(|it| it.name).filter(is_missing).collect();
    assert!(missing.is_empty(), "add cases to testkit's scaling.txt for {missing:?}");
}

/// A case that fails would measure nothing.
#[test]
fn every_case_succeeds_and_its_log_replays() {
    for case in scaling::all() {
        let mut trial = Trial::prepare(&case, Sizes::SMALL, Limit::None);
        assert_eq!(trial.run().error, None, "{case}");
        assert_eq!(trial.replay(), Ok(()), "{case}");
    }
}

#[test]
fn no_command_stores_a_name_beyond_the_limits() {
    let length = large(Dimension::Name);
    for case in scaling::all().iter().filter(|case| case.has_new_key()) {
        for limit in [Limit::Memory, Limit::KeyLength] {
            let cost =
                Trial::prepare(case, Sizes::SMALL.with(Dimension::Name, length), limit).run();
            assert!(cost.growth < length, "{case}: {limit:?}, {cost:?}");
        }
    }
}
