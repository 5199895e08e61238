//! Values that their receiver computes.

use alloc::sync::Arc;
use core::fmt;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A value that the thread which needs it computes, such as the encoding of a large config. So the
/// step of the node, for which all requests wait, only passes pointers on. The computation must be
/// pure: then this prints, compares and encodes like its value.
#[derive(Clone)]
pub struct Deferred<T>(State<T>);

#[derive(Clone)]
enum State<T> {
    Ready(T),
    Later(Arc<dyn Fn() -> T + Send + Sync>),
}

impl<T> Deferred<T> {
    /// Defers a pure computation.
    pub fn new(compute: impl Fn() -> T + Send + Sync + 'static) -> Self {
        Self(State::Later(Arc::new(compute)))
    }

    /// Computes the value, unless that is done.
    pub fn into_value(self) -> T {
        match self.0 {
            State::Ready(value) => value,
            State::Later(compute) => compute(),
        }
    }

    /// Computes the value, unless that is done, and keeps it.
    pub fn force(&mut self) -> &mut T {
        if let State::Later(compute) = &self.0 {
            self.0 = State::Ready(compute());
        }
        let State::Ready(value) = &mut self.0 else { unreachable!("it was just computed") };
        value
    }

    /// Adds a pure step to the computation.
    pub fn map<U: 'static>(self, change: fn(T) -> U) -> Deferred<U>
    where
        T: 'static,
    {
        match self.0 {
            State::Ready(value) => change(value).into(),
            State::Later(compute) => Deferred::new(move || change(compute())),
        }
    }
}

impl<T> From<T> for Deferred<T> {
    fn from(value: T) -> Self {
        Self(State::Ready(value))
    }
}

impl<T: Clone + fmt::Debug> fmt::Debug for Deferred<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.clone().into_value().fmt(f)
    }
}

impl<T: Clone + PartialEq> PartialEq for Deferred<T> {
    fn eq(&self, other: &Self) -> bool {
        self.clone().into_value() == other.clone().into_value()
    }
}

impl<T: Clone + Eq> Eq for Deferred<T> {}

impl<T: Clone + Serialize> Serialize for Deferred<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.clone().into_value().serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Deferred<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::from)
    }
}
