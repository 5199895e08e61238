//! Long strings and collections. Unlike short strings, these values have their own heap
//! allocations.

mod dictionary;
mod hash;
mod list;
mod packed;
mod parts;
mod portable;
mod set;
mod shapes;
mod sorted_set;
pub(crate) mod stream;
mod text;

pub(crate) use dictionary::{Dictionary, Element};
pub(crate) use hash::{Fields, Hash};
pub(crate) use list::{List, Side};
pub(crate) use set::Set;
pub(crate) use shapes::Shapes;
pub(crate) use sorted_set::SortedSet;
pub(crate) use text::Text;

use crate::{
    compact::Strings,
    object::{Object, shared_size},
    segment::NEVER,
    trash::Trash,
};
use stream::Stream;
use triomphe::Arc;

/// A long string or a collection. Clones share memory, and a change copies only the parts that it
/// touches.
#[derive(Clone, Debug)]
pub(crate) enum Value {
    /// A string that is too long for the buffer of a segment.
    Text(Text),
    Hash(Hash),
    List(List),
    Set(Set),
    SortedSet(SortedSet),
    Stream(Arc<Stream>),
}

/// A value that consists of elements, such as a list. When its last element is removed, its key is
/// removed too.
pub(crate) trait Collection: Clone + Default {
    fn wrap(self) -> Value;
    fn from_value(value: &Value) -> Option<&Self>;
    fn from_value_mut(value: &mut Value) -> Option<&mut Self>;
    /// Number of elements.
    fn len(&self) -> usize;
}

/// Implements `Collection` for a type. With the keyword `shared`, the type is wrapped in an `Arc`.
/// Other types need no `Arc`, because their clones already share memory.
macro_rules! collection {
    (shared $type:ident) => {
        collection!($type, Arc::new, Arc::make_mut);
    };
    ($type:ident) => {
        collection!($type, std::convert::identity, std::convert::identity);
    };
    ($type:ident, $wrap:expr, $change:expr) => {
        impl Collection for $type {
            fn wrap(self) -> Value {
                Value::$type($wrap(self))
            }

            fn from_value(value: &Value) -> Option<&Self> {
                if let Value::$type(collection) = value { Some(collection) } else { None }
            }

            fn from_value_mut(value: &mut Value) -> Option<&mut Self> {
                if let Value::$type(collection) = value { Some($change(collection)) } else { None }
            }

            fn len(&self) -> usize {
                self.len()
            }
        }
    };
}
collection!(Hash);
collection!(List);
collection!(Set);
collection!(SortedSet);
// An empty stream keeps its key, so streams do not use `Keyspace::update`.
collection!(shared Stream);

impl Value {
    /// Lets a small hash share its field names with other hashes. Other values stay as they are.
    pub fn share_names(&mut self, shapes: &mut Shapes) {
        if let Self::Hash(Hash::Packed(fields)) = self {
            fields.share_keys(shapes);
        }
    }

    /// Bytes by which the value can be larger in an RDB file than in memory, where its numbers are
    /// compact. Takes constant time.
    pub fn expansion(&self) -> usize {
        match self {
            Self::Set(Set::Compact(block)) | Self::List(List::Compact(block)) => {
                Strings::new(block).expansion()
            }
            Self::Hash(Hash::Packed(fields)) => fields.expansion(),
            Self::SortedSet(SortedSet::Compact(columns)) => columns.expansion(),
            _ => 0,
        }
    }

    /// Bytes that [`Self::reallocate`] moves: 0 for a collection that consists of many blocks.
    pub fn movable_size(&self) -> usize {
        match self {
            Self::Text(text) => text.heap_size(),
            Self::Hash(Hash::Packed(packed))
            | Self::Set(Set::Dictionary(Dictionary::Packed(packed))) => packed.block_size(),
            Self::Set(Set::Compact(block)) | Self::List(List::Compact(block)) => block.heap_size(),
            Self::SortedSet(SortedSet::Compact(columns)) => columns.heap_size(),
            _ => 0,
        }
    }

    /// Moves a string or a compact collection to a new allocation of the same size, unless a clone
    /// shares it.
    pub fn reallocate(&mut self) {
        match self {
            Self::Text(text) => text.reallocate(),
            Self::Hash(Hash::Packed(packed))
            | Self::Set(Set::Dictionary(Dictionary::Packed(packed))) => packed.reallocate(),
            Self::Set(Set::Compact(block)) | Self::List(List::Compact(block)) => block.reallocate(),
            Self::SortedSet(SortedSet::Compact(columns)) => columns.reallocate(),
            _ => {}
        }
    }

    /// Name of the type, as `TYPE` shows it.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Text(_) => "string",
            Self::Hash(_) => "hash",
            Self::List(_) => "list",
            Self::Set(_) => "set",
            Self::SortedSet(_) => "zset",
            Self::Stream(_) => "stream",
        }
    }
}

impl Object for Value {
    fn from_bytes(bytes: &[u8]) -> Self {
        Self::Text(Text::from_bytes(bytes))
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        if let Self::Text(text) = self { text.as_bytes() } else { None }
    }

    fn heap_size(&self) -> usize {
        match self {
            Self::Text(text) => text.heap_size(),
            Self::Hash(hash) => hash.heap_size(),
            Self::List(list) => list.heap_size(),
            Self::Set(set) => set.heap_size(),
            Self::SortedSet(set) => set.heap_size(),
            Self::Stream(stream) => shared_size::<Stream>() + stream.heap_size(),
        }
    }

    fn earliest_expiry(&self) -> u64 {
        if let Self::Hash(hash) = self { hash.earliest_expiry() } else { NEVER }
    }

    fn discard(self, trash: &mut Trash) {
        trash.add_value(self);
    }
}
