//! Freeing large values part by part.

use super::Value;
use crate::trash::{Part, Trash};
use triomphe::Arc;

impl Part for Value {
    fn free(self: Box<Self>, trash: &mut Trash) {
        match *self {
            Self::Text(text) => drop(text),
            Self::Hash(hash) => hash.into_table().into_iter().for_each(|fields| trash.add(fields)),
            Self::Set(set) => set.into_table().into_iter().for_each(|members| trash.add(members)),
            Self::Stream(stream) => {
                Arc::try_unwrap(stream).into_iter().for_each(|stream| stream.discard(trash))
            }
            Self::List(list) => {
                list.into_sequence().into_iter().for_each(|elements| trash.add(elements))
            }
            Self::SortedSet(set) => set.into_sequences().for_each(|sequence| trash.add(sequence)),
        }
    }
}
