//! Options of `SET` and `GETEX`.

use super::condition::Condition;
use crate::{
    arguments::Arguments,
    call::{Call, parse_integer},
    error::CommandError,
};

/// Unit in which a client specifies a duration or a Unix time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeUnit {
    Seconds,
    Milliseconds,
}

impl TimeUnit {
    /// Converts a number to milliseconds.
    pub fn to_ms(self, number: i64) -> Option<i64> {
        match self {
            Self::Seconds => number.checked_mul(1000),
            Self::Milliseconds => Some(number),
        }
    }
}

/// Option for the expiry of a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Expiry<'a> {
    /// The client has specified no option.
    #[default]
    Unspecified,
    /// `KEEPTTL`
    Keep,
    /// `PERSIST`
    Remove,
    /// `EX`, `PX`: relative to the current time.
    After(&'a [u8], TimeUnit),
    /// `EXAT`, `PXAT`: Unix time.
    At(&'a [u8], TimeUnit),
}

impl Expiry<'_> {
    /// Returns the expiry as Unix time in milliseconds, or `None` if the client has specified no
    /// time.
    pub fn resolve(self, call: &Call<'_, '_>) -> Result<Option<u64>, CommandError> {
        let (number, unit, base) = match self {
            Self::After(number, unit) => (number, unit, call.keyspace.clock_ms as i64),
            Self::At(number, unit) => (number, unit, 0),
            _ => return Ok(None),
        };
        let number = parse_integer(number).ok_or(CommandError::NotInteger)?;
        let time = unit.to_ms(number).filter(|ms| *ms > 0).and_then(|ms| ms.checked_add(base));
        time.map(|time| Some(time as u64)).ok_or(CommandError::InvalidExpiry(call.name))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options<'a> {
    pub condition: Condition<'a>,
    /// `GET`: returns the former value.
    pub returns_old: bool,
    pub expiry: Expiry<'a>,
}

impl<'a> Options<'a> {
    /// Reads the options of `SET`, which begin at argument `first`.
    pub fn of_set(args: Arguments<'a>, first: usize) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut words = args.iter_from(first);
        while let Some(word) = words.next() {
            let condition = options.condition;
            match word.to_ascii_uppercase().as_slice() {
                b"NX" if matches!(condition, Condition::Always | Condition::Missing) => {
                    options.condition = Condition::Missing;
                }
                b"XX" if matches!(condition, Condition::Always | Condition::Exists) => {
                    options.condition = Condition::Exists;
                }
                b"IFEQ" | b"IFNE" | b"IFDEQ" | b"IFDNE" if condition == Condition::Always => {
                    let comparison = words.next().and_then(|it| Condition::comparison(word, it));
                    options.condition = comparison.ok_or(CommandError::Syntax)?;
                }
                b"GET" => options.returns_old = true,
                b"KEEPTTL" if matches!(options.expiry, Expiry::Unspecified | Expiry::Keep) => {
                    options.expiry = Expiry::Keep;
                }
                name => options.read_time(name, &mut words)?,
            }
        }
        Ok(options)
    }

    /// Reads the options of `MSETEX`: those of `SET` that do not read the value.
    pub fn of_msetex(args: Arguments<'a>, first: usize) -> Result<Self, CommandError> {
        let options = Self::of_set(args, first)?;
        match options.condition {
            Condition::Always | Condition::Missing | Condition::Exists if !options.returns_old => {
                Ok(options)
            }
            _ => Err(CommandError::Syntax),
        }
    }

    /// Reads the options of `GETEX`, which begin at argument 2.
    pub fn of_getex(args: Arguments<'a>) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut words = args.iter_from(2);
        while let Some(word) = words.next() {
            match word.to_ascii_uppercase().as_slice() {
                b"PERSIST" if matches!(options.expiry, Expiry::Unspecified | Expiry::Remove) => {
                    options.expiry = Expiry::Remove;
                }
                name => options.read_time(name, &mut words)?,
            }
        }
        Ok(options)
    }

    fn read_time(
        &mut self,
        name: &[u8],
        words: &mut impl Iterator<Item = &'a [u8]>,
    ) -> Result<(), CommandError> {
        let expiry: fn(&'a [u8]) -> Expiry<'a> = match name {
            b"EX" => |number| Expiry::After(number, TimeUnit::Seconds),
            b"PX" => |number| Expiry::After(number, TimeUnit::Milliseconds),
            b"EXAT" => |number| Expiry::At(number, TimeUnit::Seconds),
            b"PXAT" => |number| Expiry::At(number, TimeUnit::Milliseconds),
            _ => return Err(CommandError::Syntax),
        };
        if self.expiry != Expiry::Unspecified {
            return Err(CommandError::Syntax);
        }
        self.expiry = expiry(words.next().ok_or(CommandError::Syntax)?);
        Ok(())
    }
}
