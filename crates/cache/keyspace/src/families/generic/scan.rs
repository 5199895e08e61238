//! `KEYS` and `SCAN`.

use crate::{
    call::Call, client::Use, error::CommandError, families::scan, glob::Search, key_map::Cursor,
};

pub fn keys(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let search = Search::new(call.arg(1)?)?;
    let (keyspace, mut found) = (&*call.keyspace, Vec::new());
    let mut expired: Vec<Box<[u8]>> = Vec::new();
    let mut cursor = Cursor::START;
    while let Some((_, segment, next)) = keyspace.keys.segment_from(cursor) {
        for number in (0..segment.len()).filter(|number| search.matches(segment.key(*number))) {
            if segment.expires_at(number) > keyspace.now.unix_ms {
                found.push(segment.key(number));
            } else if keyspace.must_remove_expired() {
                expired.push(segment.key(number).into());
            }
        }
        cursor = next;
    }
    search.finish()?;
    call.reply.array(found.len());
    found.into_iter().for_each(|key| call.reply.bulk(key));
    call.keyspace.expire_omitted(&expired);
    Ok(())
}

/// `SCAN`. Returns only keys that the caller may read.
pub fn scan(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let cursor = Cursor::from_number(scan::parse_cursor(call.arg(1)?)?);
    let options = scan::Options::parse(call, 2)?;
    let (keyspace, rights, mut found) = (&*call.keyspace, &call.caller.rights, Vec::new());
    let mut expired: Vec<Box<[u8]>> = Vec::new();
    let next = keyspace.keys.scan(cursor, options.count, |entry| {
        let is_kind = |kind: &[u8]| entry.value.type_name().as_bytes().eq_ignore_ascii_case(kind);
        if entry.expires_at <= keyspace.now.unix_ms {
            if keyspace.must_remove_expired() {
                expired.push(entry.key.into());
            }
        } else if options.kind.is_none_or(is_kind)
            && options.matches(entry.key)
            && rights.allow(entry.key, Use::READ)
        {
            found.push(entry.key);
        }
    });
    options.finish()?;
    scan::reply(&mut call.reply, next.map_or(0, Cursor::number), &found);
    call.keyspace.expire_omitted(&expired);
    Ok(())
}
