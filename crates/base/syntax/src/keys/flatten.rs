//! Turns the tree of a content into keys, with aliases and merges expanded.

use super::{
    Entry, Keys, Order, Place, names,
    values::{self, Shown},
};
use crate::{
    Error, Format, Line, Reason,
    index::Index,
    secrets::{names_secret, secret_parts},
    tree::{Layout, Member, Node, Value},
};
use std::{
    cell::LazyCell,
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

/// A path is stored for its place and for its entry, and once more while overridden keys are named.
const PATH_COPIES: usize = 3;
/// Most contents have about one key in each line. Room is made in advance for at most this many.
const EXPECTED_KEYS_MAX: usize = 1_000;

/// The names that a mapping and its merges have so far. `None` for a mapping without merges.
type Taken<'n> = Option<BTreeSet<&'n str>>;

pub(crate) fn flatten<'a>(
    format: Format,
    text: &'a str,
    documents: &[Member],
    memory_max: usize,
) -> Result<Keys<'a>, Error> {
    let mut keys = Keys {
        format,
        text,
        lines: Vec::new(),
        places: Vec::new(),
        entries: Vec::new(),
        by_key: Index::default(),
        orders: Vec::new(),
        secrets: Vec::new(),
        memory: 0,
        memory_max,
    };
    for line in crate::lines(Some(format), text) {
        keys.reserve(size_of::<Line<'_>>(), line.start)?;
        keys.lines.push(line);
    }
    let expected = keys.lines.len().min(EXPECTED_KEYS_MAX);
    keys.entries.reserve(expected);
    // The whole content and its document are places, too.
    keys.places.reserve(expected + 2);
    keys.add_documents(documents)?;
    keys.index();
    // Each alias of a secret finds it again.
    keys.secrets.sort_by_key(|secret| (secret.start, Reverse(secret.end)));
    keys.secrets.dedup_by(|later, earlier| later.start < earlier.end);
    Ok(keys)
}

/// Where a node is found.
#[derive(Clone, Copy)]
struct At<'p> {
    path: &'p str,
    /// The name that decides whether the value is a secret.
    name: &'p str,
    place: usize,
    /// Whether the node is reached through an alias or a merge. Then it has no place of its own.
    is_inherited: bool,
}

impl Keys<'_> {
    fn add_documents(&mut self, documents: &[Member]) -> Result<(), Error> {
        let is_scalar = |it: &&Member| it.node.as_str().is_some_and(|text| !text.is_empty());
        if let Some(document) = documents.iter().find(is_scalar) {
            return Err(self.error(document.node.span.start, "expected keys, but found one value"));
        }
        let documents = documents.iter().filter(|it| !it.node.members().is_empty());
        let place = self.add_place("(documents)", None, 0..0, 0..self.text.len());
        let root = At { path: "", name: "", place, is_inherited: false };
        let mut labels = Vec::new();
        let mut seen = BTreeSet::new();
        for (document, number) in documents.zip(1..) {
            let label = self.add_document(document, number, root)?;
            if seen.insert(label.clone()) {
                labels.push(label.unwrap_or_else(|| "(no profile)".to_owned()));
            }
        }
        self.add_order(labels, 0..self.text.len(), At { path: "(documents)", ..root })
    }

    /// Returns the document's label. It follows from the keys, and is then put before each of them.
    fn add_document(
        &mut self,
        document: &Member,
        number: usize,
        root: At<'_>,
    ) -> Result<Option<String>, Error> {
        let first_place = self.places.len();
        let first_entry = self.entries.len();
        let first_order = self.orders.len();
        self.add_member(document, root)?;
        let label = names::document_label(self.format, &self.entries[first_entry..], number);
        if let Some(label) = &label {
            let prefix = format!("[{label}] ");
            let count = self.places[first_place..].len()
                + self.entries[first_entry..].len()
                + self.orders[first_order..].len();
            self.reserve(2 * count * prefix.len(), document.head.start)?;
            let places = self.places[first_place..].iter_mut().map(|it| &mut it.path);
            let entries = self.entries[first_entry..].iter_mut().map(|it| &mut it.key);
            let orders = self.orders[first_order..].iter_mut().map(|it| &mut it.entry.key);
            for path in places.chain(entries).chain(orders) {
                *path = [prefix.as_str(), path].concat();
            }
        }
        Ok(label)
    }

    /// `at` has the member's path, and its parent's place.
    fn add_member(&mut self, member: &Member, at: At<'_>) -> Result<(), Error> {
        let node = &*member.node;
        let mut at = self.enter(member, at)?;
        at.is_inherited |= node.is_alias();
        let tag = node.resolved().tag.as_ref().filter(|_| node.as_str().is_none());
        let tagged = tag.map(|tag| format!("{}[{tag}]", at.path));
        let at = At { path: tagged.as_deref().unwrap_or(at.path), ..at };
        if let Value::List(layout, _) | Value::Map(layout, _) = node.value {
            self.places[at.place].layout = layout;
        }
        match &node.resolved().value {
            Value::Map(_, members) if !members.is_empty() => {
                let has_merges = members.iter().any(|it| it.name.is_none());
                self.add_map(node, at, &mut has_merges.then(BTreeSet::new))
            }
            Value::List(_, items) if items.iter().any(|it| it.node.as_str().is_none()) => {
                self.add_list(node, at)
            }
            _ => self.add_value(node, at),
        }
    }

    fn enter<'p>(&mut self, member: &Member, mut at: At<'p>) -> Result<At<'p>, Error> {
        self.reserve(size_of::<Place>() + PATH_COPIES * at.path.len(), member.head.start)?;
        if !at.is_inherited {
            let value = member.node.span.clone();
            at.place = self.add_place(at.path, Some(at.place), member.head.clone(), value);
            self.places[at.place].end = member.end;
        }
        Ok(at)
    }

    fn add_place(
        &mut self,
        path: &str,
        parent: Option<usize>,
        head: Range<usize>,
        value: Range<usize>,
    ) -> usize {
        let index = self.places.len();
        self.places.push(Place {
            path: path.to_owned(),
            parent,
            children: Vec::new(),
            scalars: Vec::new(),
            layout: Layout::Lines,
            has_items: false,
            is_indexed: false,
            head,
            end: value.end,
            value,
            first_entry: self.entries.len(),
        });
        if let Some(parent) = parent {
            self.places[parent].children.push(index);
        }
        index
    }

    /// Adds the keys that are not `taken`. A mapping's own keys take precedence over merged ones,
    /// and earlier merges over later ones.
    fn add_map<'n>(
        &mut self,
        map: &'n Node,
        at: At<'_>,
        taken: &mut Taken<'n>,
    ) -> Result<(), Error> {
        let all = map.members().iter().filter_map(|member| member.name.as_deref());
        self.reserve(all.clone().map(str::len).sum(), map.span.start)?;
        let mut hidden = BTreeSet::new();
        if let Some(taken) = taken {
            hidden.extend(all.clone().filter(|name| taken.contains(name)));
            taken.extend(all);
        }
        let secret_setting = LazyCell::new(|| names::setting(map).filter(|it| names_secret(it)));
        for member in map.members() {
            match member.name.as_deref() {
                None => self.add_merge(member, at, taken)?,
                Some(key) if !hidden.contains(key) => {
                    let path = names::child(self.format, at.path, key);
                    let name = match key {
                        "value" | "@value" => secret_setting.unwrap_or(&path),
                        "#text" => secret_setting.unwrap_or(at.name),
                        _ => &path,
                    };
                    self.add_member(member, At { path: &path, name, ..at })?;
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    fn add_merge<'n>(
        &mut self,
        merge: &'n Member,
        at: At<'_>,
        taken: &mut Taken<'n>,
    ) -> Result<(), Error> {
        let place = self.enter(merge, At { path: &format!("{}.<<", at.path), ..at })?.place;
        let at = At { place, is_inherited: true, ..at };
        merge.merged().iter().try_for_each(|map| self.add_map(&map.node, at, taken))
    }

    fn add_list(&mut self, list: &Node, at: At<'_>) -> Result<(), Error> {
        let labels = names::item_labels(list.members());
        for (index, item) in list.members().iter().enumerate() {
            let path = match &labels {
                Some(labels) => format!("{}[{}]", at.path, labels[index]),
                None => format!("{}[{index}]", at.path),
            };
            self.add_member(item, At { path: &path, ..at })?;
        }
        self.places[at.place].has_items = !at.is_inherited;
        self.places[at.place].is_indexed = labels.is_none() && !at.is_inherited;
        labels.map_or(Ok(()), |labels| self.add_order(labels, list.span.clone(), at))
    }

    fn add_order(
        &mut self,
        labels: Vec<String>,
        span: Range<usize>,
        at: At<'_>,
    ) -> Result<(), Error> {
        let key = format!("{} (order)", at.path).trim_start().to_owned();
        let shown = Shown { text: labels.join(", "), secrets: Vec::new() };
        self.reserve(size_of::<Order>() + 2 * shown.text.len(), span.start)?;
        let entry = self.entry(shown, span, At { path: &key, ..at });
        self.orders.push(Order { entry, labels });
        Ok(())
    }

    fn add_value(&mut self, node: &Node, at: At<'_>) -> Result<(), Error> {
        let mut shown = Shown::default();
        match &node.resolved().value {
            Value::Map(..) => shown.text.push_str("{}"),
            Value::List(_, items) => {
                if !at.is_inherited {
                    self.places[at.place].scalars =
                        items.iter().map(|it| it.head.start..it.end).collect();
                }
                shown.text.push('[');
                for (index, item) in items.iter().enumerate() {
                    shown.text.push_str(if index == 0 { "" } else { ", " });
                    shown.push(&item.node, &self.add_scalar(&item.node, at)?, true);
                }
                shown.text.push(']');
            }
            _ => shown.push(node, &self.add_scalar(node, at)?, false),
        }
        self.reserve(size_of::<Entry>(), node.span.start)?;
        let path = if at.path.is_empty() { "(items)" } else { at.path };
        self.entries.push(self.entry(shown, node.span.clone(), At { path, ..at }));
        Ok(())
    }

    /// Notes where the secrets of a scalar are written. Returns their positions in its value.
    fn add_scalar(&mut self, scalar: &Node, at: At<'_>) -> Result<Vec<Range<usize>>, Error> {
        let text = scalar.as_str().unwrap_or_default();
        let parts = secret_parts(at.name, text);
        self.reserve(size_of::<Node>() + text.len() + 2 * size_of_val(&*parts), scalar.span.start)?;
        if !parts.is_empty() {
            self.reserve(scalar.resolved().span.len(), scalar.span.start)?;
            self.secrets.extend(values::written_secrets(self.text, scalar.resolved(), &parts));
        }
        Ok(parts)
    }

    fn entry(&self, shown: Shown, span: Range<usize>, at: At<'_>) -> Entry {
        let line = self.line_index(span.start) + 1;
        Entry {
            key: at.path.to_owned(),
            value: shown.text,
            span,
            line,
            secrets: shown.secrets,
            place: at.place,
            overridden_by: None,
        }
    }

    fn index(&mut self) {
        let build = |entries: &[Entry]| Index::new(0..entries.len(), |index| &entries[index].key);
        self.by_key = build(&self.entries);
        if self.may_have_overridden() {
            self.name_overridden();
            self.by_key = build(&self.entries);
        }
    }

    /// Whether a key is repeated, or occurs both with a profile and without one.
    fn may_have_overridden(&self) -> bool {
        let is_set_everywhere = |entry: &Entry| {
            let key = names::without_document(&entry.key);
            key.len() < entry.key.len() && self.get(key).is_some()
        };
        self.by_key.first_repeat(|index| &self.entries[index].key).is_some()
            || self.entries.iter().any(is_set_everywhere)
    }

    /// Of several values for one key, the application gets the last. The others get keys of their
    /// own, because outside Spring the documents of a content can be unrelated.
    fn name_overridden(&mut self) {
        let mut later: BTreeMap<String, usize> = BTreeMap::new();
        let mut repeats = BTreeMap::new();
        for (index, entry) in self.entries.iter_mut().enumerate().rev() {
            // A later value without a profile applies in every profile.
            let everywhere = || later.get(names::without_document(&entry.key));
            if let Some(winner) = later.get(&entry.key).or_else(everywhere) {
                entry.overridden_by = Some(*winner);
                let count = repeats.entry(entry.key.clone()).or_insert(0);
                *count += 1;
                let suffix = if *count == 1 {
                    " (overridden)".to_owned()
                } else {
                    format!(" (overridden {count})")
                };
                let place = &mut self.places[entry.place];
                if place.path == entry.key {
                    place.path.push_str(&suffix);
                }
                entry.key.push_str(&suffix);
            }
            later.insert(entry.key.clone(), index);
        }
    }

    fn reserve(&mut self, bytes: usize, offset: usize) -> Result<(), Error> {
        self.memory += bytes;
        if self.memory > self.memory_max {
            let reason = Reason::TooMany(self.memory_max, "bytes of expanded keys and values");
            return Err(self.error(offset, reason));
        }
        Ok(())
    }

    fn error(&self, offset: usize, reason: impl std::fmt::Display) -> Error {
        Error {
            memory: self.memory,
            ..Error::in_format(Some(self.format), self.text, offset, reason)
        }
    }
}
