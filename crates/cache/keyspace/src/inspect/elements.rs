//! Pages of collections for operators.

use super::{Excerpt, KeyView, PART_BYTES_MAX, ValuePart, bounded_digest};
use crate::{
    double::format_double,
    location::KeyHasher,
    value::{Fields, Value},
};

/// Approximate number of elements in a page. A small hash or set has no cursor, and is always one
/// page.
const PAGE_LEN: usize = 100;
/// A page shows the name and the value of an element only up to this length, in bytes.
const ELEMENT_BYTES_MAX: usize = 256;

/// An element of a collection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Element {
    /// A field, an index in a list, a member, or the id of a stream's entry.
    pub name: Excerpt,
    /// The value of the field, the item, the score, or the fields of the entry. `None` in a set.
    pub value: Option<Excerpt>,
}

/// Adds the requested page of a collection to a view, or only one element with its text.
pub(super) fn add_page(
    view: &mut KeyView,
    collection: &Value,
    part: ValuePart,
    hasher: KeyHasher,
    now_ms: u64,
) {
    let has_members = matches!(collection, Value::Set(_) | Value::SortedSet(_));
    let has_whole_texts = !matches!(collection, Value::Stream(_));
    let mut page = Page { view, part, has_members, has_whole_texts, len: 0 };
    let next = page.fill(collection, hasher, now_ms);
    view.next = (next != 0).then_some(next);
}

struct Page<'a> {
    view: &'a mut KeyView,
    part: ValuePart,
    /// Whether the text of an element is its name.
    has_members: bool,
    /// The text of a stream's entry is built only as far as it is shown.
    has_whole_texts: bool,
    /// Number of elements so far, including those that were not requested.
    len: usize,
}

impl Page<'_> {
    /// Returns the next cursor, or 0 at the end. For a list or a sorted set, it is the rank. For a
    /// stream, it is the rank of a node.
    fn fill(&mut self, collection: &Value, hasher: KeyHasher, now: u64) -> u64 {
        let cursor = self.part.cursor;
        let ranks = |len: usize| {
            let start = usize::try_from(cursor).map_or(len, |cursor| cursor.min(len));
            let end = len.min(start + PAGE_LEN);
            (start..end, if end < len { end as u64 } else { 0 })
        };
        match collection {
            Value::Text(_) => 0,
            Value::Stream(stream) => {
                let (nodes, mut rank) = (&stream.entries.nodes, cursor as usize);
                while self.len < PAGE_LEN
                    && let Some(node) = nodes.at(rank)
                {
                    for (id, fields) in node.iter() {
                        let text = fields_text(fields, self.shown_bytes_max());
                        self.add(&id.text(), Some(&text));
                    }
                    rank += 1;
                }
                if rank < nodes.len() { rank as u64 } else { 0 }
            }
            Value::Hash(hash) => {
                Fields { hash: Some(hash), hasher, now }
                    .scan(cursor, PAGE_LEN, |field| self.add(&field.key, Some(&field.value)))
            }
            Value::Set(set) => set.scan(cursor, PAGE_LEN, &hasher, |it| self.add(&it, None)),
            Value::List(list) => {
                let (ranks, next) = ranks(list.len());
                for index in ranks {
                    self.add(index.to_string().as_bytes(), list.get(index).as_deref());
                }
                next
            }
            Value::SortedSet(set) => {
                let (ranks, next) = ranks(set.len());
                for (member, score) in set.range(ranks) {
                    self.add(&member, Some(format_double(score).as_bytes()));
                }
                next
            }
        }
    }

    /// The length up to which the text of the next element is needed.
    fn shown_bytes_max(&self) -> usize {
        if self.part.element == Some(self.len) {
            self.part.start.saturating_add(PART_BYTES_MAX)
        } else {
            ELEMENT_BYTES_MAX
        }
    }

    fn add(&mut self, name: &[u8], value: Option<&[u8]>) {
        let position = self.len;
        self.len += 1;
        match self.part.element {
            None => {}
            Some(requested) if requested == position => {
                let text = value.filter(|_| !self.has_members).unwrap_or(name);
                self.view.value = Some(Excerpt::of(text, self.part.start, PART_BYTES_MAX));
                // Another element can take this position between the requests for two parts.
                if self.has_whole_texts {
                    self.view.digest = bounded_digest(text);
                }
            }
            Some(_) => return,
        }
        let shown = |text| Excerpt::of(text, 0, ELEMENT_BYTES_MAX);
        self.view.elements.push(Element { name: shown(name), value: value.map(shown) });
    }
}

/// The fields of a stream's entry as `name=value name=value`. Ends one byte after `bytes_max`.
fn fields_text(fields: rdb::EntryFields<'_>, bytes_max: usize) -> Vec<u8> {
    let mut text = Vec::new();
    for (index, scalar) in fields.scalars().enumerate() {
        if text.len() > bytes_max {
            break;
        }
        text.extend((index > 0).then_some(b" ="[index % 2]));
        let room = bytes_max.saturating_add(1) - text.len();
        text.extend(scalar.text(&mut itoa::Buffer::new()).iter().take(room));
    }
    text
}
