//! A node: neighbouring entries in one listpack.
//!
//! ```text
//!  node:  number of entries · number of deleted entries · number of names · name* · 0 · entry*
//!  entry: flags · id minus base id (two numbers) · (value* | number of fields · (name · value)*) · number of elements
//! ```

use super::{EntryFields, Scalar, StreamId, StreamPart, fields::scalars, reader::Accept};
use crate::{
    error::Error,
    input::{Input, write_string},
    packed::{END, listpack},
};

const DELETED: i64 = 1;
/// The entry has the names of its node.
const SHARES_NAMES: i64 = 2;
/// Maximum size of shared names, because a few bytes stand for all of them. By default, a whole
/// node has half this size.
const SHARED_BYTES_MAX: usize = 8192;
const DAMAGED: Error = Error::Corrupt("a node of a stream is damaged");

fn visit_head(shared: EntryFields<'_>, len: usize, mut add: impl FnMut(Scalar<'_>)) {
    [len, 0, shared.count].into_iter().for_each(|count| add(Scalar::Integer(count as i64)));
    scalars(shared.names).for_each(&mut add);
    add(Scalar::Integer(0));
}

fn visit_entry(
    base: StreamId,
    id: StreamId,
    fields: EntryFields<'_>,
    shares_names: bool,
    mut add: impl FnMut(Scalar<'_>),
) {
    add(Scalar::Integer(if shares_names { SHARES_NAMES } else { 0 }));
    add(Scalar::Integer(id.ms.wrapping_sub(base.ms) as i64));
    add(Scalar::Integer(id.sequence.wrapping_sub(base.sequence) as i64));
    if shares_names {
        scalars(fields.values).for_each(&mut add);
    } else {
        add(Scalar::Integer(fields.count as i64));
        fields.scalars().for_each(&mut add);
    }
    add(Scalar::Integer(elements(fields.count, shares_names) as i64));
}

/// The number at the end of an entry.
fn elements(fields: usize, shares_names: bool) -> usize {
    if shares_names { 3 + fields } else { 4 + 2 * fields }
}

/// Size of a listpack that has the names of `shared`, and no entries yet.
#[must_use]
pub fn node_head_size(shared: EntryFields<'_>) -> usize {
    let mut size = listpack::HEAD + size_of_val(&END);
    visit_head(shared, 0, |scalar| size += scalar.listpack_size());
    size
}

/// Size of an entry in a listpack.
#[must_use]
pub fn entry_size(
    base: StreamId,
    id: StreamId,
    fields: EntryFields<'_>,
    shares_names: bool,
) -> usize {
    let mut size = 0;
    visit_entry(base, id, fields, shares_names, |scalar| size += scalar.listpack_size());
    size
}

/// Appends a node with the names of `shared`, and `len` entries from the id `base` on.
pub fn write_node<'a>(
    output: &mut Vec<u8>,
    base: StreamId,
    shared: EntryFields<'_>,
    len: usize,
    entries: impl Iterator<Item = (StreamId, EntryFields<'a>)>,
) {
    let (mut packed, mut count) = (vec![0; listpack::HEAD], 0_u16);
    let mut add = |scalar: Scalar<'_>| {
        listpack::write(&mut packed, scalar);
        count = count.saturating_add(1);
    };
    visit_head(shared, len, &mut add);
    for (id, fields) in entries {
        let shares_names =
            fields.names == shared.names && (len == 1 || shared.names.len() <= SHARED_BYTES_MAX);
        visit_entry(base, id, fields, shares_names, &mut add);
    }
    packed.push(END);
    let size = packed.len() as u32;
    packed[..4].copy_from_slice(&size.to_le_bytes());
    packed[4..listpack::HEAD].copy_from_slice(&count.to_le_bytes());
    write_string(output, &base.number().to_be_bytes());
    write_string(output, &packed);
}

fn scalar<'a>(input: &mut Input<'a>) -> Result<Scalar<'a>, Error> {
    input.byte().and_then(|first| listpack::read_scalar(first, input)).map_err(|_| DAMAGED)
}

fn number<N: TryFrom<i64>>(input: &mut Input<'_>) -> Result<N, Error> {
    let Scalar::Integer(number) = scalar(input)? else { return Err(DAMAGED) };
    number.try_into().map_err(|_| DAMAGED)
}

/// Passes on the entries of a node, except the deleted ones.
pub(super) fn read_node(base: &[u8], packed: &[u8], accept: Accept<'_>) -> Result<(), Error> {
    let base = StreamId::from_number(u128::from_be_bytes(base.try_into().map_err(|_| DAMAGED)?));
    let input = &mut Input::new(packed);
    listpack::read_head(input).map_err(|_| DAMAGED)?;
    let (len, deleted, shared_count): (u64, u64, usize) =
        (number(input)?, number(input)?, number(input)?);
    let (mut shared, mut names, mut values, mut found) = (Vec::new(), Vec::new(), Vec::new(), 0);
    for _ in 0..shared_count {
        scalar(input)?.write(&mut shared);
    }
    if number::<i64>(input)? != 0 {
        return Err(DAMAGED);
    }
    for _ in 0..len + deleted {
        let flags: i64 = number(input)?;
        let ms = base.ms.wrapping_add_signed(number(input)?);
        let id = StreamId { ms, sequence: base.sequence.wrapping_add_signed(number(input)?) };
        let shares_names = flags & SHARES_NAMES != 0;
        let count = if shares_names { shared_count } else { number(input)? };
        names.clear();
        values.clear();
        for _ in 0..count {
            if !shares_names {
                scalar(input)?.write(&mut names);
            }
            scalar(input)?.write(&mut values);
        }
        if count == 0 || number::<usize>(input)? != elements(count, shares_names) {
            return Err(DAMAGED);
        }
        if flags & DELETED == 0 {
            if shares_names && found > 0 && shared.len() > SHARED_BYTES_MAX {
                return Err(Error::Unsupported(
                    "stream nodes with more than 8 KiB of shared names",
                ));
            }
            let names = if shares_names { &shared } else { &names };
            let fields = EntryFields { count, names, values: &values };
            accept(StreamPart::Entry { id, fields, begins_node: found == 0 })?;
            found += 1;
        }
    }
    if found == len && input.byte() == Ok(END) && input.is_empty() { Ok(()) } else { Err(DAMAGED) }
}
