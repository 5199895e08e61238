use super::*;
use crate::compact::testing::elements;
use base::Rng;
use proptest::prelude::*;
use std::collections::BTreeSet;

fn assert_members<'a>(members: impl IntoIterator<Item = Item<'a>>, model: &BTreeSet<&[u8]>) {
    let mut members = Vec::from_iter(members);
    members.sort_unstable();
    assert!(members.iter().map(|member| &**member).eq(model.iter().copied()));
}

fn scan_all<'a>(set: &'a Set, hasher: &KeyHasher) -> Vec<Item<'a>> {
    let (mut found, mut cursor) = (Vec::new(), 0);
    loop {
        cursor = set.scan(cursor, 100, hasher, |member| found.push(member));
        if cursor == 0 {
            return found;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn set_behaves_like_its_model_in_every_encoding(elements in elements(), seed: [u8; 32]) {
        let mut rng = Rng::from_seed(seed);
        let hasher = KeyHasher::new(&mut rng);
        let (mut set, mut model, mut snapshots) = (Set::default(), BTreeSet::new(), Vec::new());
        for element in &elements {
            prop_assert_eq!(set.insert(&hasher, element), model.insert(&element[..]));
            let other = &elements[rng.below(elements.len() as u64) as usize][..];
            prop_assert_eq!(set.contains(&hasher, other), model.contains(other));
            if rng.below(3) == 0 {
                prop_assert_eq!(set.remove(&hasher, other), model.remove(other));
            }
            if rng.below(elements.len() as u64) < 3 {
                snapshots.push((set.clone(), model.clone()));
            }
            prop_assert_eq!(set.len(), model.len());
        }
        assert_members(scan_all(&set, &hasher), &model);
        assert_members(set.sample(usize::MAX, &mut rng), &model);
        prop_assert_eq!(set.sample(model.len() / 2, &mut rng).len(), model.len() / 2);
        prop_assert!(set.random(&mut rng).map_or(model.is_empty(), |it| model.contains(&*it)));
        let (mut sets, mut common) = (vec![set], model);
        for (set, model) in snapshots {
            assert_members(set.iter(), &model);
            sets.push(set);
            common = &common & &model;
            assert_members(Set::intersection(&mut sets, &hasher), &common);
        }
    }
}
