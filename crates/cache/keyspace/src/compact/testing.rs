//! Elements for property tests, chosen so that collections pass through all their encodings.

use proptest::{collection::vec, prelude::*, sample::select};

/// Integers that lie close together, sometimes at an end of the range of `i64`.
fn near(centre: i64, bits: u32) -> impl Strategy<Value = Vec<u8>> {
    any::<i64>().prop_map(move |it| centre.wrapping_add(it >> (64 - bits)).to_string().into_bytes())
}

fn text() -> impl Strategy<Value = Vec<u8>> {
    let almost_integers = vec!["", "-", "-0", "007", "+1", "1 ", "1.0", "9223372036854775808"];
    prop_oneof![select(almost_integers).prop_map(Vec::from), vec(any::<u8>(), 0..40)]
}

/// A few runs of similar elements. Each run can force a conversion: by its width, its kind or its
/// count.
pub fn elements() -> impl Strategy<Value = Vec<Vec<u8>>> {
    let centre = select(vec![0, 1_800_000_000_000, i64::MAX]);
    let run = prop_oneof![
        5 => (centre, 1..=64_u32, select(vec![10, 100, 1200_usize]))
            .prop_flat_map(|(centre, bits, len)| vec(near(centre, bits), 1..len)),
        2 => vec(text(), 1..100),
        1 => vec((any::<u8>(), 240..=256_usize).prop_map(|(byte, len)| vec![byte; len]), 1..30),
    ];
    vec(run, 1..4).prop_map(|runs| runs.concat())
}
