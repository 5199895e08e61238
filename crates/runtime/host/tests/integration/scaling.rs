//! Small requests stay small: no cost of a batch route grows with the product of two dimensions,
//! unless a limit stops it.
//!
//! Each route runs with all dimensions small, with each one large, and with each pair large. If a
//! cost is a sum, then `both - first - second + neither` is zero. What remains is the share of the
//! product. A client may pay for that share with the size of its request. Otherwise the route must
//! reject the pair at its extreme, or be in [`EXCEPTIONS`].

use crate::{
    routes::{ROUTES, Route, Shape},
    server::{Cost, Server},
};
use std::collections::BTreeSet;

/// Growth that buffers and trees cause by rounding their sizes up, in bytes.
const NOISE_BYTES: isize = 48 << 10;
/// Bytes that one byte of a request may cost. A short metadata key is the worst case.
const BYTES_PER_REQUEST_BYTE: isize = 128;
/// A rejected request writes only its audit record, which lists the first of its items.
const AUDIT_RECORD_BYTES_MAX: usize = 8 << 10;

const SMALL: Shape = Shape { name: 8, count: 4, argument: 2, stored: 2, waiting: 1 };
const LARGE: Shape = Shape { name: 250, count: 100, argument: 100, stored: 100, waiting: 40 };
/// Each of these values is allowed by itself.
const EXTREME: Shape =
    Shape { name: 256, count: 400, argument: 1_000, stored: 1_000, waiting: 100 };

type Dimension = (&'static str, fn(&mut Shape) -> &mut usize);

const DIMENSIONS: [Dimension; 5] = [
    ("name", |shape| &mut shape.name),
    ("count", |shape| &mut shape.count),
    ("argument", |shape| &mut shape.argument),
    ("stored", |shape| &mut shape.stored),
    ("waiting", |shape| &mut shape.waiting),
];

/// Pairs and the routes that may grow with their product. An exception that is not needed fails the
/// test, too.
const EXCEPTIONS: &[(&str, &[&str])] = &[
    // Each subscriber gets its own copy of the list. Pushes wait for room in the output budget,
    // `push_size_all`.
    ("name × waiting", &["add metadata", "remove metadata", "register"]),
    ("count × waiting", &["add metadata", "remove metadata", "register"]),
    ("argument × waiting", &["add metadata", "register"]),
    ("stored × waiting", &["add metadata", "remove metadata"]),
    // Rows, events and responses name each item. The fixed limits of both factors keep the product
    // at a few MB.
    (
        "name × count",
        &["add metadata", "remove metadata", "register", "export", "clone", "delete by id"],
    ),
    // A change request stores the versions that it replaces, up to 11 MiB.
    ("count × stored", &["request a review"]),
    // A revert publishes the former versions, within the limits of one publish.
    ("name × count", &["revert"]),
    ("count × stored", &["revert"]),
    // The purpose of this call is to copy each content once. The namespace's quota limits that.
    ("count × stored", &["clone"]),
    // A plan compares at most 8 MiB, and only reports the rest as changed.
    ("count × stored", &["plan"]),
    // These share the 8 MiB of a plan. `argument` is the size of the configs in the source
    // namespace.
    ("count × stored", &["compare", "promote"]),
    ("count × argument", &["compare", "promote"]),
    // A search reads every content, but holds the lower-case copy of only one at a time.
    ("count × stored", &["search"]),
    // A page has at most 100 items.
    ("name × count", &["search", "compare"]),
    // The request is compressed. The crate `archive` limits and tests the ratio and the unpacked
    // size.
    ("count × argument", &["import"]),
];

/// The small shape, with some dimensions from another one.
fn shape(mut other: Shape, dimensions: &[Dimension]) -> Shape {
    let mut shape = SMALL;
    for (_, field) in dimensions {
        *field(&mut shape) = *field(&mut other);
    }
    shape
}

fn cost(route: Route, dimensions: &[Dimension]) -> Cost {
    let mut server = Server::start();
    server.drops_rows = true;
    let call = route(&mut server, shape(LARGE, dimensions));
    let (cost, response) = server.measure(call);
    response.expect("the large shape is within all limits");
    cost
}

/// Describes the costs that grow with a product, if there are any.
fn growth([neither, first, second, both]: [Cost; 4]) -> Option<String> {
    let share = |of: fn(Cost) -> usize| {
        (of(both) + of(neither)).cast_signed() - (of(first) + of(second)).cast_signed()
    };
    let allowed = NOISE_BYTES + BYTES_PER_REQUEST_BYTE * share(|cost| cost.request).max(0);
    let memory = share(|cost| cost.memory);
    let log = share(|cost| cost.log);
    let rows = share(|cost| cost.rows);
    (memory.max(log).max(rows) > allowed)
        .then(|| format!("{memory} bytes of memory, {log} of log, {rows} of rows"))
}

/// Whether the route rejects the extreme of a pair at a named limit, before it has copied the data.
fn is_limited(route: Route, pair: &[Dimension]) -> bool {
    let mut server = Server::start();
    server.drops_rows = true;
    let call = route(&mut server, shape(EXTREME, pair));
    let (cost, response) = server.measure(call);
    response.is_err()
        && !server.limits_hit().is_empty()
        && cost.memory < 1 << 20
        && cost.log <= AUDIT_RECORD_BYTES_MAX
}

fn check(routes: &[(&str, Route)], dimensions: &[Dimension]) {
    let mut failures = BTreeSet::new();
    for &(name, route) in routes {
        let neither = cost(route, &[]);
        let single: Vec<Cost> = dimensions.iter().map(|it| cost(route, &[*it])).collect();
        for second in 0..dimensions.len() {
            for first in 0..second {
                let pair = [dimensions[first], dimensions[second]];
                let label = format!("{} × {}", pair[0].0, pair[1].0);
                let is_exception = EXCEPTIONS
                    .iter()
                    .any(|(pair, routes)| *pair == label && routes.contains(&name));
                match growth([neither, single[first], single[second], cost(route, &pair)]) {
                    None if is_exception => {
                        failures.insert(format!("{label}, {name}: remove the exception"));
                    }
                    Some(growth) if !is_exception && !is_limited(route, &pair) => {
                        failures.insert(format!("{label}, {name}: {growth}, without a limit"));
                    }
                    Some(_) | None => {}
                }
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn metadata_for_many_instances_is_limited() {
    check(&ROUTES[..1], &DIMENSIONS[1..3]);
}

#[test]
#[ignore = "slow without optimisation"]
fn no_batch_route_grows_with_a_product() {
    check(ROUTES, &DIMENSIONS);
}
