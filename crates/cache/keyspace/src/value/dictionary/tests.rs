use super::{Dictionary, Element, KeyHasher, NEVER};
use crate::{
    compact::testing::elements,
    value::{Shapes, Text},
};
use proptest::prelude::*;
use std::collections::BTreeMap;

type Model = BTreeMap<Vec<u8>, (Vec<u8>, u64)>;

#[derive(Clone, Debug)]
enum Step {
    Set(Vec<u8>, Vec<u8>, u64),
    Remove(Vec<u8>),
    SetExpiry(Vec<u8>, u64),
    /// Removes all elements that have expired at this time.
    RemoveExpired(u64),
}

fn any_step() -> impl Strategy<Value = Step> {
    let key = || {
        let long = prop_oneof![20 => Just(0), 1 => Just(70), 1 => Just(300)];
        (0..400_u32, long).prop_map(|(number, len)| format!("{number:0len$}").into_bytes())
    };
    let value = (any::<u8>(), prop_oneof![20 => 0..30_usize, 1 => 60..1000_usize]);
    let value = value.prop_map(|(byte, len)| vec![byte; len]);
    let expiry = || prop_oneof![9 => Just(NEVER), 1 => 0..1000_u64];
    prop_oneof![
        8 => (key(), value, expiry()).prop_map(|(key, value, expiry)| Step::Set(key, value, expiry)),
        2 => key().prop_map(Step::Remove),
        1 => (key(), expiry()).prop_map(|(key, expiry)| Step::SetExpiry(key, expiry)),
        1 => (0..1000_u64).prop_map(Step::RemoveExpired),
    ]
}

fn run(dictionary: &mut Dictionary<Text>, model: &mut Model, hasher: &KeyHasher, step: Step) {
    match step {
        Step::Set(key, value, expires_at) => {
            let element = Element::new(&key, &value, expires_at);
            let is_new = dictionary.set(hasher, element);
            assert_eq!(is_new, model.insert(key, (value, expires_at)).is_none());
        }
        Step::Remove(key) => {
            assert_eq!(dictionary.remove(hasher, &key), model.remove(&key).is_some());
        }
        Step::SetExpiry(key, expires_at) => {
            let entry = model.get_mut(&key).map(|(_, expiry)| *expiry = expires_at);
            assert_eq!(dictionary.set_expiry(hasher, &key, expires_at), entry.is_some());
        }
        Step::RemoveExpired(now) => {
            while dictionary.earliest_expiry() <= now {
                for key in dictionary.remove_expired(hasher, now) {
                    assert!(model.remove(&*key).is_some_and(|(_, expires_at)| expires_at <= now));
                }
            }
            assert!(model.values().all(|(_, expires_at)| *expires_at > now));
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(8, 64)))]

    /// Without expiries, a dictionary stays packed until it exceeds a limit: of entries, of one
    /// length, or of all bytes.
    #[test]
    fn outgrowing_the_packed_form_keeps_elements_and_snapshots(
        changes in proptest::collection::vec((0..200_u8, 0..20_usize, 0..10_u8), 0..400),
        keys in prop::sample::select(vec![6, 200_u8]),
        shortest in prop::sample::select(vec![0, 100, 236, 237]),
    ) {
        let hasher = KeyHasher::new(&mut base::Rng::from_seed([4; 32]));
        let (mut dictionary, mut model) = (Dictionary::<Text>::default(), Model::new());
        let (mut snapshots, mut shapes) = (Vec::new(), Shapes::default());
        for (key, len, kind) in changes {
            if let Dictionary::Packed(packed) = &mut dictionary {
                // Keys are shared from the second attempt on.
                (0..len % 3).for_each(|_| packed.share_keys(&mut shapes));
            }
            let key = key % keys;
            let step = if kind == 0 {
                snapshots.push((dictionary.clone(), model.clone()));
                Step::Remove(vec![key])
            } else {
                Step::Set(vec![key], vec![kind; shortest + len], NEVER)
            };
            run(&mut dictionary, &mut model, &hasher, step);
        }
        snapshots.push((dictionary, model));
        for (dictionary, model) in snapshots {
            let found = dictionary.iter().map(|it| (it.key.to_vec(), (it.value.to_vec(), NEVER)));
            prop_assert_eq!(dictionary.len(), model.len());
            prop_assert_eq!(found.collect::<Model>(), model);
        }
    }

    #[test]
    fn integer_keys_keep_their_values_and_their_order(keys in elements(), values in elements()) {
        let mut rng = base::Rng::from_seed([4; 32]);
        let hasher = KeyHasher::new(&mut rng);
        let (mut dictionary, mut shapes) = (Dictionary::<Text>::default(), Shapes::default());
        let mut model: Vec<Element<'_>> = Vec::new();
        for (key, value) in keys.iter().zip(values.iter().cycle()) {
            let element = Element::new(key, value, NEVER);
            let old = model.iter_mut().find(|old| old.key == element.key);
            prop_assert_eq!(dictionary.set(&hasher, element), old.is_none());
            match old {
                Some(old) => *old = element,
                None => model.push(element),
            }
            if rng.below(4) == 0 {
                let removed = model.remove(rng.below(model.len() as u64) as usize);
                prop_assert_eq!(dictionary.get(&hasher, &removed.key), Some(removed));
                prop_assert!(dictionary.remove(&hasher, &removed.key));
                prop_assert!(!dictionary.remove(&hasher, &removed.key));
            }
            let Dictionary::Packed(packed) = &mut dictionary else { break };
            (0..rng.below(3)).for_each(|_| packed.share_keys(&mut shapes));
        }
        prop_assert_eq!(dictionary.len(), model.len());
        let mut found: Vec<_> = dictionary.iter().collect();
        if let Dictionary::Table(_) = dictionary {
            found.sort_by_key(|element| element.key);
            model.sort_by_key(|element| element.key);
        }
        prop_assert_eq!(found, model);
    }

    #[test]
    fn dictionary_behaves_like_a_map(steps in proptest::collection::vec(any_step(), 0..1000)) {
        let mut rng = base::Rng::from_seed([4; 32]);
        let hasher = KeyHasher::new(&mut rng);
        let (mut dictionary, mut model) = (Dictionary::<Text>::default(), Model::new());
        for step in steps {
            run(&mut dictionary, &mut model, &hasher, step);
            prop_assert_eq!(dictionary.len(), model.len());
        }
        let mut found: Vec<_> = dictionary.iter().collect();
        found.sort_by_key(|element| element.key);
        let elements = |(key, (value, expires_at)): (&Vec<u8>, &(Vec<u8>, u64))| {
            (key.clone(), value.clone(), *expires_at)
        };
        let found = found.iter().map(|element| {
            (element.key.to_vec(), element.value.to_vec(), element.expires_at)
        });
        prop_assert_eq!(found.collect::<Vec<_>>(), model.iter().map(elements).collect::<Vec<_>>());

        let count = model.len() / 2;
        let mut drawn: Vec<_> = dictionary.sample(count, &mut rng, |_| true).iter().map(|element| element.key).collect();
        drawn.sort_unstable();
        drawn.dedup();
        prop_assert_eq!(drawn.len(), count, "different elements are drawn");
        for key in model.keys() {
            prop_assert!(dictionary.remove(&hasher, key));
        }
        prop_assert_eq!(dictionary.len(), 0);
    }
}
