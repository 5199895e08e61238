//! Functions for strings that several command families use.

use crate::{
    error::CommandError,
    key_map::KeyLocation,
    keyspace::Keyspace,
    segment::{Content, Entry, INLINE_MAX, NEVER, Stored},
    value::{Text, Value},
};

/// Maximum length of a string value, in bytes.
pub(crate) const VALUE_BYTES_MAX: usize = 512 * 1024 * 1024;

/// Pads `bytes` with zeros to the length `len`. A longer string stays unchanged.
pub(crate) fn extend(bytes: &mut Vec<u8>, len: usize) {
    if bytes.is_empty() {
        // Allocates a new zeroed buffer, which is faster than writing zeros in a loop.
        *bytes = vec![0; len];
    } else if len > bytes.len() {
        if len > bytes.capacity() {
            bytes.reserve_exact(len - bytes.len() + len / 8);
        }
        bytes.resize(len, 0);
    }
}

impl Keyspace {
    /// Returns the string at a key, or `None` if the key is missing. Fails if the value has another
    /// type.
    pub(crate) fn string(
        &mut self,
        at: KeyLocation,
        key: &[u8],
    ) -> Result<Option<&[u8]>, CommandError> {
        Ok(self.string_entry(at, key)?.map(|(value, _)| value))
    }

    /// Returns a string and its expiry.
    pub(crate) fn string_entry(
        &mut self,
        at: KeyLocation,
        key: &[u8],
    ) -> Result<Option<(&[u8], u64)>, CommandError> {
        match self.entry(at, key) {
            None => Ok(None),
            Some(Entry { value: Stored::Bytes(value), expires_at, .. }) => {
                Ok(Some((value, expires_at)))
            }
            Some(_) => Err(CommandError::WrongType),
        }
    }

    /// Changes a string, in place if it is long. A missing key counts as an empty string. The
    /// expiry stays the same. The caller reports the change with [`Self::changed`].
    pub(crate) fn edit_string<R>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        change: impl FnOnce(&mut Vec<u8>) -> R,
    ) -> Result<R, CommandError> {
        let (mut bytes, expires_at) = match self.string_entry(at, key)? {
            Some((value, _)) if value.len() > INLINE_MAX => {
                let change = |value: &mut Value| match value {
                    Value::Text(text) => Some(change(text.bytes_mut())),
                    _ => None,
                };
                return self.keys.change(at, key, change).flatten().ok_or(CommandError::WrongType);
            }
            Some((value, expires_at)) => (value.to_vec(), expires_at),
            None => (Vec::new(), NEVER),
        };
        let result = change(&mut bytes);
        self.set_bytes(at, key, bytes, expires_at);
        Ok(result)
    }

    /// Replaces a value of any type by a string. Long strings are not copied.
    pub(crate) fn set_bytes(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        bytes: Vec<u8>,
        expires_at: u64,
    ) {
        let content = if bytes.len() > INLINE_MAX {
            Content::Object(Value::Text(Text::new(bytes)))
        } else {
            Content::Bytes(&bytes)
        };
        self.set(at, key, content, expires_at);
    }

    /// Replaces a value of any type by a string.
    pub(crate) fn set_string(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        value: &[u8],
        expires_at: u64,
    ) {
        let content = match self.long_request.as_ref().and_then(|it| Text::within(it, value)) {
            Some(text) => Content::Object(Value::Text(text)),
            None => Content::Bytes(value),
        };
        self.set(at, key, content, expires_at);
    }
}
