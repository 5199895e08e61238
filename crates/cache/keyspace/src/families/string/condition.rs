//! Conditions of `SET`, and the commands that delete a key under a condition.

use crate::{
    call::Call, error::CommandError, key_map::KeyLocation, keyspace::Keyspace, observers::Class,
};
use xxhash_rust::xxh3::xxh3_64;

/// Number of hexadecimal digits of a digest.
const DIGEST_LEN: usize = 16;

/// Condition under which a command changes a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Condition<'a> {
    #[default]
    Always,
    /// `NX`
    Missing,
    /// `XX`
    Exists,
    /// `IFEQ`
    Equals(&'a [u8]),
    /// `IFNE`
    Differs(&'a [u8]),
    /// `IFDEQ`
    DigestEquals(&'a [u8]),
    /// `IFDNE`
    DigestDiffers(&'a [u8]),
}

impl<'a> Condition<'a> {
    /// Reads a condition that compares the value with `operand`.
    pub fn comparison(name: &[u8], operand: &'a [u8]) -> Option<Self> {
        match name.to_ascii_uppercase().as_slice() {
            b"IFEQ" => Some(Self::Equals(operand)),
            b"IFNE" => Some(Self::Differs(operand)),
            b"IFDEQ" => Some(Self::DigestEquals(operand)),
            b"IFDNE" => Some(Self::DigestDiffers(operand)),
            _ => None,
        }
    }

    /// A missing key differs from every value.
    pub fn is_met(
        self,
        keyspace: &mut Keyspace,
        at: KeyLocation,
        key: &[u8],
    ) -> Result<bool, CommandError> {
        // Even without a condition, the lookup must remove a key that has expired.
        let exists = keyspace.entry(at, key).is_some();
        Ok(match self {
            Self::Always => true,
            Self::Missing => !exists,
            Self::Exists => exists,
            Self::Equals(value) => keyspace.string(at, key)? == Some(value),
            Self::Differs(value) => keyspace.string(at, key)? != Some(value),
            Self::DigestEquals(digest) => has_digest(keyspace.string(at, key)?, digest)?,
            Self::DigestDiffers(digest) => !has_digest(keyspace.string(at, key)?, digest)?,
        })
    }
}

pub fn digest_of(value: &[u8]) -> String {
    format!("{:0DIGEST_LEN$x}", xxh3_64(value))
}

fn has_digest(value: Option<&[u8]>, digest: &[u8]) -> Result<bool, CommandError> {
    let Some(value) = value else { return Ok(false) };
    if digest.len() != DIGEST_LEN {
        return Err("ERR must be exactly 16 hexadecimal characters".into());
    }
    Ok(digest_of(value).as_bytes().eq_ignore_ascii_case(digest))
}

/// `DIGEST KEY` of Redis 8.4.
pub fn digest(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let digest = call.keyspace.string(call.at, &call.args[1])?.map(digest_of);
    call.reply.optional(digest.as_deref().map(str::as_bytes));
    Ok(())
}

/// `DELIFEQ KEY VALUE` of Valkey 9.
pub fn delifeq(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    delete_if(call, Condition::Equals(call.arg(2)?))
}

/// `DELEX KEY [IFEQ|IFNE VALUE | IFDEQ|IFDNE DIGEST]` of Redis 8.4.
pub fn delex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let condition = match call.args.len() {
        2 => Condition::Always,
        4 => Condition::comparison(call.arg(2)?, call.arg(3)?)
            .ok_or("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")?,
        _ => return Err(CommandError::Arity(call.name)),
    };
    delete_if(call, condition).map_err(|error| match error {
        CommandError::WrongType => {
            "ERR Key should be of string type if conditions are specified".into()
        }
        other => other,
    })
}

fn delete_if(call: &mut Call<'_, '_>, condition: Condition<'_>) -> Result<(), CommandError> {
    let key = call.arg(1)?;
    let is_deleted =
        condition.is_met(call.keyspace, call.at, key)? && call.keyspace.remove(call.at, key);
    if is_deleted {
        call.keyspace.effects.name([&b"DEL"[..], key]);
        call.keyspace.changed(key, Class::Generic, "del");
    }
    call.reply.integer(i64::from(is_deleted));
    Ok(())
}
