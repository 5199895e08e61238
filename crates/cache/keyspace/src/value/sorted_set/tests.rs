use super::*;
use crate::compact::testing::elements;
use base::Rng;
use proptest::prelude::*;
use std::collections::BTreeMap;

/// Mostly integers below `spread`, so that a set has some before it gets another score.
fn any_score(rng: &mut Rng, spread: u64) -> f64 {
    let rare = [-0.0, 0.5, -2.25, 1e300, i64::MAX as f64, i64::MIN as f64, f64::INFINITY];
    rare.get(rng.below(300) as usize).copied().unwrap_or_else(|| rng.below(spread) as f64 - 2.0)
}

fn in_order<'a>(model: &BTreeMap<&'a [u8], f64>) -> Vec<(Item<'a>, f64)> {
    let mut members: Vec<_> =
        model.iter().map(|(member, score)| (Item::Borrowed(member), *score)).collect();
    members.sort_by(|a, b| a.1.total_cmp(&b.1));
    members
}

fn assert_equal(set: &SortedSet, expected: &[(Item<'_>, f64)]) {
    assert_eq!(set.iter().collect::<Vec<_>>(), expected);
    let range = set.len() / 3..set.len() * 3 / 4;
    assert!(set.range(range.clone()).rev().eq(expected[range].iter().rev().copied()));
    for (rank, (member, score)) in expected.iter().enumerate() {
        assert_eq!(set.rank(member, *score), rank);
        assert_eq!(set.count_below(*score), expected.partition_point(|it| it.1 < *score));
        assert_eq!(set.count_up_to(*score), expected.partition_point(|it| it.1 <= *score));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(8, 64)))]

    #[test]
    fn sorted_set_behaves_like_a_map_in_every_encoding(
        elements in elements(),
        spread in prop::sample::select(vec![4, 1000, 1_u64 << 40]),
        seed: [u8; 32],
    ) {
        let mut rng = Rng::from_seed(seed);
        let hasher = KeyHasher::new(&mut rng);
        let (mut set, mut model) = (SortedSet::default(), BTreeMap::new());
        let mut snapshots = Vec::new();
        for member in elements.iter().map(Vec::as_slice) {
            let score = any_score(&mut rng, spread);
            prop_assert_eq!(set.set(hasher, member, score), model.insert(member, score + 0.0));
            let stored = set.score(hasher, member);
            prop_assert_eq!(stored.map(f64::to_bits), Some(model[member].to_bits()));
            if rng.below(3) == 0 {
                let other = &elements[rng.below(elements.len() as u64) as usize][..];
                prop_assert_eq!(set.remove(hasher, other), model.remove(other));
            }
            if rng.below(model.len() as u64 + 1) == 0 {
                snapshots.push((set.clone(), in_order(&model)));
            }
        }
        let (mut expected, range) = (in_order(&model), set.len() / 4..set.len() / 2);
        set.remove_range(hasher, range.clone());
        expected.drain(range);
        snapshots.push((set, expected));
        for (set, expected) in &snapshots {
            assert_equal(set, expected);
            let built = SortedSet::from_sorted(hasher, expected);
            assert_equal(&built, expected);
            for (member, score) in expected {
                prop_assert_eq!(built.score(hasher, member), Some(*score));
            }
        }
    }
}
