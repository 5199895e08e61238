use super::*;
use crate::compact::testing::elements;
use base::Rng;
use proptest::prelude::*;

fn assert_equal(list: &List, model: &[&[u8]]) {
    let range = model.len() / 3..model.len() * 3 / 4;
    assert!(list.iter().eq(model.iter().copied().map(Item::Borrowed)));
    let expected = model[range.clone()].iter().rev().copied().map(Item::Borrowed);
    assert!(list.range(range).rev().eq(expected));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn list_behaves_like_a_vector_in_every_encoding(elements in elements(), seed: [u8; 32]) {
        let mut rng = Rng::from_seed(seed);
        let (mut list, mut model, mut snapshots) = (List::default(), Vec::new(), Vec::new());
        for element in elements.iter().map(Vec::as_slice) {
            let index = rng.below(model.len() as u64 + 1) as usize;
            match rng.below(20) {
                0 => snapshots.push((list.clone(), model.clone())),
                1 => {
                    let range = index..model.len().min(index + rng.below(5) as usize);
                    list.remove(range.clone());
                    model.drain(range);
                }
                2 if index < model.len() => {
                    list.set(index, element);
                    model[index] = element;
                }
                _ => {
                    list.insert(index, element);
                    model.insert(index, element);
                }
            }
            prop_assert_eq!(list.get(index), model.get(index).copied().map(Item::Borrowed));
        }
        snapshots.push((list.clone(), model));
        list.pop(Side::Right, usize::MAX);
        prop_assert!(list.len() == 0 && list.heap_size() < 200);
        snapshots.iter().for_each(|(list, model)| assert_equal(list, model));
    }
}
