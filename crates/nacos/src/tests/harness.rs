//! Surroundings of the session under test.

mod replies;
mod transcript;
mod values;
mod views;

pub(super) use {replies::*, transcript::*, values::*, views::*};
