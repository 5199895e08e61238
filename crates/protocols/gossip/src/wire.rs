//! Encoding of messages: one version byte, then postcard.

use crate::{Error, Message};
use alloc::vec::Vec;
use core::{fmt, marker::PhantomData};
use serde::{Deserialize, Deserializer, Serialize, de};

/// Current version of the encoding.
pub const WIRE_VERSION: u8 = 1;

/// Maximum length of a message in bytes.
pub const MESSAGE_BYTES_MAX: usize = 1 << 20;

impl Message {
    /// Encodes the message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let bytes = Vec::from([WIRE_VERSION]);
        postcard::to_extend(self, bytes).expect("encoding to memory cannot fail")
    }

    /// Length of the encoded message in bytes.
    #[must_use]
    pub fn encoded_len(&self) -> usize {
        1 + size(self)
    }

    /// Decodes and validates a message. The host counts the errors, because the transport knows the
    /// sender.
    ///
    /// # Errors
    /// [`Error::Version`], [`Error::Malformed`], or an error of [`Message::check`]. Never panics.
    /// Memory use is bounded by `bytes.len()`, not by announced lengths.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let malformed = |why| Err(Error::Malformed { why });
        if bytes.len() > MESSAGE_BYTES_MAX {
            return malformed("it exceeds 1 MiB");
        }
        let message: Self = match bytes.split_first() {
            None => return malformed("it is empty"),
            Some((&WIRE_VERSION, body)) => match postcard::take_from_bytes(body) {
                Ok((message, [])) => message,
                Ok(_) => return malformed("unexpected bytes at the end"),
                Err(_) => return malformed("invalid encoding"),
            },
            Some((&found, _)) => return Err(Error::Version { found, known: WIRE_VERSION }),
        };
        message.check()?;
        Ok(message)
    }
}

/// Encoded size of a part of a message, in bytes.
pub(crate) fn size(value: &impl Serialize) -> usize {
    postcard::experimental::serialized_size(value).expect("computing a size cannot fail")
}

/// Decodes a list of at most `MAX` elements, without allocating for the announced length.
pub(crate) fn list<'de, D, T, const MAX: usize>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    struct Visitor<T, const MAX: usize>(PhantomData<T>);

    impl<'de, T: Deserialize<'de>, const MAX: usize> de::Visitor<'de> for Visitor<T, MAX> {
        type Value = Vec<T>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "a list of at most {MAX}")
        }

        fn visit_seq<A: de::SeqAccess<'de>>(self, mut elements: A) -> Result<Vec<T>, A::Error> {
            if let Some(announced) = elements.size_hint().filter(|announced| *announced > MAX) {
                return Err(de::Error::invalid_length(announced, &self));
            }
            let mut list = Vec::new();
            while let Some(element) = elements.next_element()? {
                if list.len() == MAX {
                    return Err(de::Error::invalid_length(MAX + 1, &self));
                }
                list.push(element);
            }
            Ok(list)
        }
    }

    deserializer.deserialize_seq(Visitor::<T, MAX>(PhantomData))
}
