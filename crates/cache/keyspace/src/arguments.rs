//! Arguments of a command.

use std::ops::Index;

/// Position of an argument in the buffer that holds the command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span {
    /// Position of the first byte.
    pub start: u32,
    /// First byte after the argument.
    pub end: u32,
}

/// The name of a command and its arguments. They borrow the receive buffer of the connection.
#[derive(Clone, Copy, Debug)]
pub struct Arguments<'a> {
    bytes: &'a [u8],
    spans: &'a [Span],
}

impl<'a> Arguments<'a> {
    /// Creates arguments from a buffer and the positions in it.
    #[must_use]
    pub fn new(bytes: &'a [u8], spans: &'a [Span]) -> Self {
        Self { bytes, spans }
    }

    /// Number of arguments, including the name.
    #[must_use]
    pub fn len(&self) -> usize {
        self.spans.len()
    }

    /// Whether there are no arguments, not even a name.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// Total length of all arguments in bytes, including the protocol bytes between them.
    #[must_use]
    pub fn size(&self) -> usize {
        match self.spans {
            [first, .., last] => (last.end - first.start) as usize,
            _ => 0,
        }
    }

    /// Returns an argument. The name is number 0.
    #[must_use]
    pub fn get(&self, number: usize) -> Option<&'a [u8]> {
        self.spans.get(number).map(|span| &self.bytes[span.start as usize..span.end as usize])
    }

    /// Returns the arguments from number `first` on.
    pub fn iter_from(
        &self,
        first: usize,
    ) -> impl DoubleEndedIterator<Item = &'a [u8]> + ExactSizeIterator + Clone + use<'a> {
        let bytes = self.bytes;
        let spans = self.spans.get(first..).unwrap_or_default();
        spans.iter().map(move |span| &bytes[span.start as usize..span.end as usize])
    }
}

impl Index<usize> for Arguments<'_> {
    type Output = [u8];

    fn index(&self, number: usize) -> &[u8] {
        let span = self.spans[number];
        &self.bytes[span.start as usize..span.end as usize]
    }
}

/// A command that must outlive the receive buffer of its connection, such as a command inside
/// `MULTI`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnedArguments {
    bytes: Vec<u8>,
    spans: Vec<Span>,
}

impl OwnedArguments {
    /// Reserves room for `count` arguments with `bytes` bytes in total.
    #[must_use]
    pub fn with_capacity(count: usize, bytes: usize) -> Self {
        Self { bytes: Vec::with_capacity(bytes), spans: Vec::with_capacity(count) }
    }

    /// Appends an argument.
    pub fn push(&mut self, argument: &[u8]) {
        let start = self.bytes.len() as u32;
        self.bytes.extend_from_slice(argument);
        self.spans.push(Span { start, end: self.bytes.len() as u32 });
    }

    /// Returns the arguments in the form that commands receive.
    #[must_use]
    pub fn borrow(&self) -> Arguments<'_> {
        Arguments::new(&self.bytes, &self.spans)
    }

    /// Memory held, in bytes.
    #[must_use]
    pub fn heap_size(&self) -> usize {
        self.bytes.capacity() + self.spans.capacity() * size_of::<Span>()
    }
}

impl From<Arguments<'_>> for OwnedArguments {
    fn from(arguments: Arguments<'_>) -> Self {
        let mut owned = Self::default();
        let length = arguments.iter_from(0).map(<[u8]>::len).sum();
        owned.bytes.reserve_exact(length);
        owned.spans.reserve_exact(arguments.len());
        arguments.iter_from(0).for_each(|argument| owned.push(argument));
        owned
    }
}

impl<'a> FromIterator<&'a [u8]> for OwnedArguments {
    fn from_iter<I: IntoIterator<Item = &'a [u8]>>(arguments: I) -> Self {
        let mut owned = Self::default();
        arguments.into_iter().for_each(|argument| owned.push(argument));
        owned
    }
}
