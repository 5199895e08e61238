//! `SORT`: sorts the elements of a collection. With `GET`, each element is replaced by values that
//! are read from other keys.

use crate::{
    arguments::Arguments,
    call::{Call, parse_float, parse_integer},
    client::Use,
    error::CommandError,
    keyspace::Keyspace,
    observers::Class,
    segment::{Entry, Stored},
    value::{Hash, List, Side, Value},
};
use std::cmp::Ordering;

#[derive(Default)]
struct Options<'a> {
    is_descending: bool,
    /// Whether elements are compared as bytes instead of numbers.
    is_alphabetic: bool,
    limit: Option<(i64, i64)>,
    /// `BY`: a pattern that maps each element to a key. The elements are sorted by the values found
    /// there.
    by: Option<&'a [u8]>,
    /// `GET`: patterns that map each element to keys. The values found there replace the element in
    /// the result.
    get: Vec<&'a [u8]>,
    target: Option<&'a [u8]>,
}

impl<'a> Options<'a> {
    fn read(args: Arguments<'a>) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut words = args.iter_from(2);
        while let Some(word) = words.next() {
            let mut value = || words.next().ok_or(CommandError::Syntax);
            match word.to_ascii_uppercase().as_slice() {
                b"ASC" => options.is_descending = false,
                b"DESC" => options.is_descending = true,
                b"ALPHA" => options.is_alphabetic = true,
                b"LIMIT" => {
                    let (first, count) = (value()?, value()?);
                    let number = |text| parse_integer(text).ok_or(CommandError::NotInteger);
                    options.limit = Some((number(first)?, number(count)?));
                }
                b"BY" => options.by = Some(value()?),
                b"GET" => options.get.push(value()?),
                b"STORE" => options.target = Some(value()?),
                _ => return Err(CommandError::Syntax),
            }
        }
        Ok(options)
    }

    /// Whether sorting is skipped. A `BY` pattern without `*` turns sorting off.
    fn keeps_order(&self) -> bool {
        self.by.is_some_and(|pattern| !pattern.contains(&b'*'))
    }
}

/// Returns the position of the argument after `STORE`, which is the destination key. The position
/// depends on the other options, so the key specifications of Redis cannot describe it.
pub fn target(args: Arguments<'_>) -> Option<usize> {
    let (mut found, mut number) = (None, 2);
    while let Some(word) = args.get(number) {
        let values = match word.to_ascii_uppercase().as_slice() {
            b"LIMIT" => 2,
            b"BY" | b"GET" => 1,
            b"STORE" => {
                found = Some(number + 1);
                1
            }
            _ => 0,
        };
        number += 1 + values;
    }
    found.filter(|number| *number < args.len())
}

/// Value by which an element is sorted.
enum Weight {
    Number(f64),
    Text(Option<Vec<u8>>),
}

pub fn sort(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = Options::read(call.args)?;
    check_slots(call, &options)?;
    check_rights(call, &options)?;
    let results = sorted(call, &options)?;
    let Some(target) = options.target else {
        call.reply.array(results.len());
        results.iter().for_each(|result| call.reply.optional(result.as_deref()));
        return Ok(());
    };
    let results: Vec<Vec<u8>> = results.into_iter().map(Option::unwrap_or_default).collect();
    call.ensure_result(results.iter().map(Vec::len).sum())?;
    let mut list = List::default();
    results.iter().for_each(|result| list.push(Side::Right, result));
    call.keyspace.set_collection(
        call.keyspace.locate(target),
        target,
        list,
        Class::List,
        "sortstore",
    );
    // Replicas receive the result instead of the command, because a replica may iterate over a set
    // in a different order.
    call.keyspace.effects.name([&b"DEL"[..], target]);
    call.keyspace.effects.name_in_parts(&[b"RPUSH", target], results.iter().map(|it| [it]), &[]);
    call.reply.integer(results.len() as i64);
    Ok(())
}

pub fn sort_ro(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if Options::read(call.args)?.target.is_some() {
        return Err(CommandError::Syntax);
    }
    sort(call)
}

/// In a cluster, refuses `BY` and `GET` patterns that can refer to keys of other slots.
fn check_slots(call: &Call<'_, '_>, options: &Options<'_>) -> Result<(), CommandError> {
    if !call.keyspace.is_in_cluster {
        return Ok(());
    }
    let by = options.by.map(|pattern| ("BY", pattern));
    let get = options.get.iter().map(|pattern| ("GET", *pattern));
    for (option, pattern) in by.into_iter().chain(get) {
        if !stays_in_slot(pattern, call.at.slot) {
            let text = format!(
                "ERR {option} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
            );
            return Err(CommandError::Other(text.into()));
        }
    }
    Ok(())
}

/// Whether all keys that a pattern can refer to are in this slot. Without `*`, it refers to none.
fn stays_in_slot(pattern: &[u8], slot: u16) -> bool {
    let Some(star) = pattern.iter().position(|byte| *byte == b'*') else { return true };
    let prefix = &pattern[..star];
    slots::hash_tag(prefix).is_some() && slots::slot(prefix) == slot
}

/// `BY` and `GET` patterns can refer to any key, so they require permission to read all keys.
fn check_rights(call: &Call<'_, '_>, options: &Options<'_>) -> Result<(), CommandError> {
    let rights = &call.caller.rights;
    let reads_all = rights.allow_reading_all_keys(&call.args[0]);
    if !reads_all && options.by.is_some() && !options.keeps_order() {
        return Err("ERR BY option of SORT denied due to insufficient ACL permissions.".into());
    }
    if !reads_all && !options.get.is_empty() {
        return Err("ERR GET option of SORT denied due to insufficient ACL permissions.".into());
    }
    let usage = Use { reads: false, writes: true };
    match options.target.filter(|target| !rights.allow(target, usage)) {
        Some(target) => Err(CommandError::no_key_right(target)),
        None => Ok(()),
    }
}

/// Returns the results in their final order.
fn sorted(
    call: &mut Call<'_, '_>,
    options: &Options<'_>,
) -> Result<Vec<Option<Vec<u8>>>, CommandError> {
    let (mut elements, is_set) = elements(call)?;
    if !options.keeps_order() {
        elements = sort_elements(call, elements, options)?;
    } else if is_set && (options.target.is_some() || call.caller.is_script) {
        elements.sort();
    } else if options.is_descending {
        elements.reverse();
    }
    let (first, count) = options.limit.unwrap_or((0, -1));
    let first = usize::try_from(first).unwrap_or(0);
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    let elements = elements.into_iter().skip(first).take(count);
    if options.get.is_empty() {
        return Ok(elements.map(Some).collect());
    }
    let (mut results, mut bytes) = (Vec::new(), 0);
    for element in elements {
        for pattern in &options.get {
            results.push(look_up_counted(call, pattern, &element, &mut bytes)?);
        }
    }
    Ok(results)
}

/// Returns the elements of the collection to sort. The flag is true for a set, whose elements have
/// no defined order.
fn elements(call: &mut Call<'_, '_>) -> Result<(Vec<Vec<u8>>, bool), CommandError> {
    let value = match call.keyspace.entry(call.at, &call.args[1]) {
        None => return Ok((Vec::new(), false)),
        Some(Entry { value: Stored::Object(value), .. }) => value,
        Some(_) => return Err(CommandError::WrongType),
    };
    match value {
        Value::List(list) => Ok((list.iter().map(|element| element.to_vec()).collect(), false)),
        Value::Set(set) => Ok((set.iter().map(|member| member.to_vec()).collect(), true)),
        Value::SortedSet(set) => {
            Ok((set.iter().map(|(member, _)| member.to_vec()).collect(), false))
        }
        Value::Text(_) | Value::Hash(_) | Value::Stream(_) => Err(CommandError::WrongType),
    }
}

fn sort_elements(
    call: &mut Call<'_, '_>,
    elements: Vec<Vec<u8>>,
    options: &Options<'_>,
) -> Result<Vec<Vec<u8>>, CommandError> {
    let (mut weighted, mut bytes) = (Vec::with_capacity(elements.len()), 0);
    for element in elements {
        let by = match options.by {
            Some(pattern) => look_up_counted(call, pattern, &element, &mut bytes)?,
            None => Some(element.clone()),
        };
        let weight = match by {
            by if options.is_alphabetic => Weight::Text(by),
            None => Weight::Number(0.0),
            Some(text) if text.is_empty() => Weight::Number(0.0),
            Some(text) => Weight::Number(
                parse_float(text.trim_ascii_start())
                    .ok_or("ERR One or more scores can't be converted into double")?,
            ),
        };
        weighted.push((weight, element));
    }
    weighted.sort_by(|(a, first), (b, second)| {
        let order = match (a, b) {
            (Weight::Number(a), Weight::Number(b)) => {
                a.partial_cmp(b).expect("no weight is NaN").then_with(|| first.cmp(second))
            }
            (Weight::Text(a), Weight::Text(b)) => a.cmp(b),
            _ => Ordering::Equal,
        };
        if options.is_descending { order.reverse() } else { order }
    });
    Ok(weighted.into_iter().map(|(_, element)| element).collect())
}

/// Like `look_up`. Adds the cost to `bytes`, which has the limit of a reply, because a client
/// chooses the number of lookups.
fn look_up_counted(
    call: &mut Call<'_, '_>,
    pattern: &[u8],
    element: &[u8],
    bytes: &mut usize,
) -> Result<Option<Vec<u8>>, CommandError> {
    let found = look_up(call.keyspace, pattern, element);
    *bytes +=
        size_of_val(&found) + pattern.len() + element.len() + found.as_ref().map_or(0, Vec::len);
    call.reply.check_repeated(*bytes)?;
    Ok(found)
}

/// Looks up a `BY` or `GET` pattern for an element. The pattern `#` returns the element itself. In
/// other patterns, the element replaces the first `*`: `a*b` reads a string key, and `a*b->field`
/// reads a field of a hash.
fn look_up(keyspace: &mut Keyspace, pattern: &[u8], element: &[u8]) -> Option<Vec<u8>> {
    if pattern == b"#" {
        return Some(element.to_vec());
    }
    let star = pattern.iter().position(|byte| *byte == b'*')?;
    let (before, after) = (&pattern[..star], &pattern[star + 1..]);
    let arrow = after.windows(2).position(|pair| pair == b"->");
    // If no field name follows `->`, these two characters belong to the key name.
    let (after, field) = match arrow.filter(|arrow| arrow + 2 < after.len()) {
        Some(arrow) => (&after[..arrow], Some(&after[arrow + 2..])),
        None => (after, None),
    };
    let key = [before, element, after].concat();
    let at = keyspace.locate(&key);
    let Some(field) = field else { return keyspace.string(at, &key).ok()?.map(<[u8]>::to_vec) };
    let (hasher, now) = (keyspace.keys.hasher(), keyspace.now.unix_ms);
    let found = keyspace.collection::<Hash>(at, &key).ok()??.get(&hasher, field)?;
    (found.expires_at > now).then(|| found.value.to_vec())
}
