//! Operations that hashes, lists, sets and sorted sets have in common.

use crate::{
    key_map::KeyLocation,
    keyspace::Keyspace,
    observers::Class,
    segment::{Content, NEVER},
    value::Collection,
};

impl Keyspace {
    /// Reports that elements were removed from a collection. If no element is left, also reports
    /// that its key was removed.
    pub(crate) fn removed_elements(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        class: Class,
        event: &'static str,
    ) {
        self.changed(key, class, event);
        if self.keys.find(at, key).is_none() {
            self.changed(key, Class::Generic, "del");
        }
    }

    /// Stores a collection under a key, replacing any former value, and reports the change. If the
    /// collection is empty, removes the key.
    pub(crate) fn set_collection<C: Collection>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        collection: C,
        class: Class,
        event: &'static str,
    ) {
        if collection.len() > 0 {
            self.set(at, key, Content::Object(collection.wrap()), NEVER);
            self.changed(key, class, event);
        } else if self.peek(at, key).is_some() {
            self.remove(at, key);
            self.changed(key, Class::Generic, "del");
        }
    }
}
