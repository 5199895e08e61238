use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
enum Change {
    Insert(prop::sample::Index, Vec<u8>),
    /// Inserts many elements at one position, to get several parts.
    Fill(prop::sample::Index, u16),
    Remove(prop::sample::Index, prop::sample::Index),
    Set(prop::sample::Index, Vec<u8>),
    Snapshot,
}

fn changes() -> impl Strategy<Value = Vec<Change>> {
    let length = prop_oneof![6 => 0..20_usize, 1 => 900..1100_usize, 1 => 4000..5000_usize];
    let element = (any::<u8>(), length).prop_map(|(byte, length)| vec![byte; length]);
    let change = prop_oneof![
        3 => (any::<prop::sample::Index>(), element.clone())
            .prop_map(|(index, element)| Change::Set(index, element)),
        6 => (any::<prop::sample::Index>(), element)
            .prop_map(|(index, element)| Change::Insert(index, element)),
        3 => (any::<prop::sample::Index>(), 0..3000_u16)
            .prop_map(|(index, count)| Change::Fill(index, count)),
        3 => (any::<prop::sample::Index>(), any::<prop::sample::Index>())
            .prop_map(|(first, last)| Change::Remove(first, last)),
        1 => Just(Change::Snapshot),
    ];
    prop::collection::vec(change, 1..20)
}

fn apply(sequence: &mut Sequence, model: &mut Vec<Vec<u8>>, change: Change) {
    match change {
        Change::Insert(index, element) => {
            let index = index.index(model.len() + 1);
            sequence.insert(index, &element);
            model.insert(index, element);
        }
        Change::Fill(index, count) => {
            let index = index.index(model.len() + 1);
            let elements: Vec<Vec<u8>> =
                (0..count).map(|number| number.to_string().into_bytes()).collect();
            for (number, element) in elements.iter().enumerate() {
                sequence.insert(index + number, element);
            }
            model.splice(index..index, elements);
        }
        Change::Remove(first, last) if !model.is_empty() => {
            let (a, b) = (first.index(model.len()), last.index(model.len()));
            let range = a.min(b)..a.max(b);
            sequence.remove(range.clone());
            model.drain(range);
        }
        Change::Set(index, element) if !model.is_empty() => {
            let index = index.index(model.len());
            sequence.set(index, &element);
            model[index] = element;
        }
        Change::Remove(..) | Change::Set(..) | Change::Snapshot => {}
    }
}

fn assert_equal(sequence: &Sequence, model: &[Vec<u8>]) {
    assert_eq!(sequence.len(), model.len());
    assert!(sequence.iter().eq(model.iter().map(Vec::as_slice)));
    assert!(sequence.iter().rev().eq(model.iter().rev().map(Vec::as_slice)));
    let middle = model.len() / 2;
    assert_eq!(sequence.get(middle), model.get(middle).map(Vec::as_slice));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(4, 32)))]

    #[test]
    fn sequence_behaves_like_a_vector(changes in changes()) {
        let (mut sequence, mut model) = (Sequence::default(), Vec::new());
        let mut snapshots = Vec::new();
        for change in changes {
            if matches!(change, Change::Snapshot) {
                snapshots.push((sequence.clone(), model.clone()));
            }
            apply(&mut sequence, &mut model, change);
        }
        assert_equal(&sequence, &model);
        for (sequence, model) in snapshots {
            assert_equal(&sequence, &model);
        }
        sequence.remove(0..model.len());
        prop_assert_eq!(sequence.heap_size(), Sequence::default().heap_size());
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(2, 16)))]

    /// The elements use only three different byte values, so many of them have a common prefix.
    /// Some differ only beyond the bytes that a branch keeps.
    #[test]
    fn ordered_sequence_behaves_like_a_set(
        elements in prop::collection::vec(prop::collection::vec(0..3_u8, 0..12), 1..10_000)
    ) {
        let lengthen = |element: Vec<u8>| [vec![1; element.len() % 3 * 15], element].concat();
        let elements = Vec::from_iter(elements.into_iter().map(lengthen));
        let (mut sequence, mut model) = (Sequence::default(), BTreeSet::new());
        for element in &elements {
            let index = sequence.lower_bound(element);
            if sequence.get(index) == Some(element) {
                prop_assert!(model.remove(element));
                sequence.remove(index..index + 1);
            } else {
                prop_assert!(model.insert(element));
                sequence.insert(index, element);
            }
        }
        prop_assert!(sequence.iter().eq(model.iter().map(|element| element.as_slice())));
    }
}

/// Inserting always at the front, or always at the back, produces full parts.
#[test]
fn ordered_elements_cost_few_extra_bytes() {
    let (mut forwards, mut backwards) = (Sequence::default(), Sequence::default());
    for number in 0..100_000 {
        forwards.insert(number, b"0123456789");
        backwards.insert(0, b"0123456789");
    }
    for sequence in [forwards, backwards] {
        assert!(sequence.heap_size() < 100_000 * 14, "{}", sequence.heap_size());
    }
}
