//! Scripts, random schedules and property tests.

mod balance;
mod bytes;
mod formats;
mod members;
mod protocol;
mod roll_call;
mod schedules;
mod scripts;
mod world;
