//! Recorded rows of the state tables.

use crate::{
    Lease,
    rows::{self, Read},
};
use testkit::{Format, decode_row, encode_row, samples};

#[test]
fn rows_keep_their_encoding() {
    let format: Format<Read> = Format {
        name: "rows",
        version_at: 0,
        encode: |read| {
            encode_row(match read {
                Read::Lease(key, lease) => rows::lease(key, lease),
                Read::Waiter(key, ticket, waiter) => rows::waiter(key, *ticket, waiter),
            })
        },
        decode: |bytes| rows::read(&decode_row(bytes)),
    };
    let mut all: Vec<Read> =
        samples().into_iter().map(|(key, lease)| Read::Lease(key, lease)).collect();
    let entered = samples().into_iter();
    all.extend(entered.map(|(key, lease, holds)| Read::Lease(key, Lease { holds, ..lease })));
    let waiters = samples().into_iter();
    all.extend(waiters.map(|(key, ticket, waiter)| Read::Waiter(key, ticket, waiter)));
    format.check(env!("CARGO_MANIFEST_DIR"), &all);
}
