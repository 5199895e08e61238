//! Reads a stream part by part.

use super::{StreamId, StreamPart, node::read_node};
use crate::{error::Error, input::Input};

/// The first type numbers that have these additions.
const WITH_COUNTERS: u8 = 19;
const WITH_ACTIVE_TIME: u8 = 21;
const WITH_PRODUCERS: u8 = 26;
const WITH_RELEASED: u8 = 27;
const OWNERS: Error = Error::Corrupt("the pending entries of a group and of its consumers differ");

pub(super) type Accept<'a> = &'a mut dyn FnMut(StreamPart<'_>) -> Result<(), Error>;

#[derive(Clone, Copy, Debug)]
enum Section {
    Node,
    Counters,
    Group,
    Pending,
    Consumer,
    Owner,
    Released,
    GroupEnd,
    /// Settings or statistics of idempotent producers.
    TwoNumbers,
    Producer,
    ProducedId,
}

#[derive(Clone, Debug)]
pub(crate) struct StreamReader {
    number: u8,
    /// The sections that follow, the next one last, each with its repetitions. `None` if that
    /// number is yet to be read.
    expected: Vec<(Section, Option<u64>)>,
    group: Vec<u8>,
    consumer: Vec<u8>,
    /// Number of the group's pending entries that have no consumer yet.
    unowned: u64,
}

fn read_id(input: &mut Input<'_>) -> Result<StreamId, Error> {
    Ok(StreamId { ms: input.length()?, sequence: input.length()? })
}

fn read_raw_id(input: &mut Input<'_>) -> Result<StreamId, Error> {
    input.array().map(u128::from_be_bytes).map(StreamId::from_number)
}

fn read_time(input: &mut Input<'_>) -> Result<i64, Error> {
    input.array().map(i64::from_le_bytes)
}

impl StreamReader {
    pub fn new(number: u8) -> Self {
        let mut expected =
            vec![(Section::Node, None), (Section::Counters, Some(1)), (Section::Group, None)];
        if number >= WITH_PRODUCERS {
            let numbers = (Section::TwoNumbers, Some(1));
            expected.extend([numbers, (Section::Producer, None), numbers]);
        }
        expected.reverse();
        Self { number, expected, group: Vec::new(), consumer: Vec::new(), unowned: 0 }
    }

    /// See [`crate::ValueReader::read`].
    pub fn read(&mut self, input: &mut Input<'_>, accept: Accept<'_>) -> Result<bool, Error> {
        let Some(&(section, left)) = self.expected.last() else { return Ok(false) };
        let (mut rest, depth) = (*input, self.expected.len() - 1);
        self.expected[depth].1 = Some(match left {
            None => rest.length()?,
            Some(left) => self.read_section(section, &mut rest, accept).map(|()| left - 1)?,
        });
        *input = rest;
        self.expected.retain(|(_, left)| *left != Some(0));
        Ok(!self.expected.is_empty())
    }

    /// Changes the reader only after all bytes of the section were read.
    fn read_section(
        &mut self,
        section: Section,
        input: &mut Input<'_>,
        accept: Accept<'_>,
    ) -> Result<(), Error> {
        let group = &self.group;
        match section {
            Section::Node => read_node(&input.string()?, &input.string()?, accept),
            Section::Counters => accept(self.read_counters(input)?),
            Section::Group => self.read_group(input, accept),
            Section::Pending => {
                let (id, delivered_at, deliveries) =
                    (read_raw_id(input)?, read_time(input)?, input.length()?);
                self.unowned += 1;
                accept(StreamPart::Pending { group, id, delivered_at, deliveries })
            }
            Section::Consumer => {
                let (name, seen_at) = (input.string()?, read_time(input)?);
                let active_at =
                    if self.number >= WITH_ACTIVE_TIME { read_time(input)? } else { seen_at };
                self.consumer = name.into_owned();
                self.expected.push((Section::Owner, None));
                accept(StreamPart::Consumer { group, name: &self.consumer, seen_at, active_at })
            }
            Section::Owner | Section::Released => {
                let id = read_raw_id(input)?;
                self.unowned = self.unowned.checked_sub(1).ok_or(OWNERS)?;
                let consumer =
                    if matches!(section, Section::Owner) { &self.consumer[..] } else { &[] };
                accept(StreamPart::Owner { group, consumer, id })
            }
            Section::GroupEnd => (self.unowned == 0).then_some(()).ok_or(OWNERS),
            Section::TwoNumbers => input.length().and_then(|_| input.length()).map(drop),
            Section::Producer => {
                input.string().map(|_| self.expected.push((Section::ProducedId, None)))
            }
            Section::ProducedId => input.string().and_then(|_| read_id(input)).map(drop),
        }
    }

    fn read_counters(&self, input: &mut Input<'_>) -> Result<StreamPart<'static>, Error> {
        let (len, last_id) = (input.length()?, read_id(input)?);
        let (first_id, max_deleted, added) = if self.number >= WITH_COUNTERS {
            (read_id(input)?, read_id(input)?, input.length()?)
        } else {
            (StreamId::MIN, StreamId::MIN, len)
        };
        Ok(StreamPart::Counters { len, last_id, first_id, max_deleted, added })
    }

    fn read_group(&mut self, input: &mut Input<'_>, accept: Accept<'_>) -> Result<(), Error> {
        let (name, last_id) = (input.string()?, read_id(input)?);
        let entries_read =
            if self.number >= WITH_COUNTERS { Some(input.length()? as i64) } else { None };
        self.group = name.into_owned();
        self.expected.push((Section::GroupEnd, Some(1)));
        self.expected.extend((self.number >= WITH_RELEASED).then_some((Section::Released, None)));
        self.expected.extend([(Section::Consumer, None), (Section::Pending, None)]);
        accept(StreamPart::Group { name: &self.group, last_id, entries_read })
    }
}
