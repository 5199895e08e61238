//! Reads the fields of a frame, and checks every length.

use super::MessageError;
use crate::{SlotSet, StoreId};
use core::net::IpAddr;

/// Maximum epoch. No cluster reaches it by elections.
pub const EPOCH_MAX: u64 = 1 << 62;
/// Length of an IP address in a frame: text, padded with zeros.
pub const IP_BYTES: usize = 46;

/// The unread rest of a frame.
pub struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    pub fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    pub fn remaining(&self) -> usize {
        self.0.len()
    }

    pub fn take(&mut self, length: usize) -> Result<&'a [u8], MessageError> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or(MessageError::Truncated)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<&'a [u8; N], MessageError> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(MessageError::Truncated)?;
        self.0 = rest;
        Ok(taken)
    }

    pub fn u16(&mut self) -> Result<u16, MessageError> {
        Ok(u16::from_be_bytes(*self.array()?))
    }

    pub fn u32(&mut self) -> Result<u32, MessageError> {
        Ok(u32::from_be_bytes(*self.array()?))
    }

    pub fn u64(&mut self) -> Result<u64, MessageError> {
        Ok(u64::from_be_bytes(*self.array()?))
    }

    /// Reads an epoch. Refuses epochs above `EPOCH_MAX`, because an epoch near `u64::MAX` would
    /// leave no higher numbers for later elections.
    pub fn epoch(&mut self) -> Result<u64, MessageError> {
        let epoch = self.u64()?;
        if epoch <= EPOCH_MAX { Ok(epoch) } else { Err(MessageError::Epoch(epoch)) }
    }

    pub fn bytes<const N: usize>(&mut self) -> Result<[u8; N], MessageError> {
        self.array().copied()
    }

    pub fn id(&mut self) -> Result<StoreId, MessageError> {
        StoreId::parse(self.take(StoreId::DIGITS)?).ok_or(MessageError::NodeId)
    }

    /// Reads an id. 40 zero bytes mean `None`.
    pub fn optional_id(&mut self) -> Result<Option<StoreId>, MessageError> {
        let digits = self.take(StoreId::DIGITS)?;
        if digits.iter().all(|digit| *digit == 0) {
            return Ok(None);
        }
        StoreId::parse(digits).map(Some).ok_or(MessageError::NodeId)
    }

    pub fn slots(&mut self) -> Result<SlotSet, MessageError> {
        self.array().map(SlotSet::from_bytes)
    }

    /// Reads an IP address, or `None` if the text is not an address: old releases can announce a
    /// host name here.
    pub fn ip(&mut self) -> Result<Option<IpAddr>, MessageError> {
        let text = self.take(IP_BYTES)?.split(|byte| *byte == 0).next().unwrap_or_default();
        Ok(core::str::from_utf8(text).ok().and_then(|text| text.parse().ok()))
    }
}
