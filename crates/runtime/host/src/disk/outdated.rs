//! Refuses a disk that is [too old](DataAge) for this build.

use node::DataAge;
use storage::{Error, Preview};

pub(super) fn refuse(disk: &Preview) -> Result<(), Error> {
    let age = DataAge::of_disk(&disk.rows(&DataAge::tables())?, || disk.log())?;
    if age == DataAge::Outdated { Err(Error::Outdated) } else { Ok(()) }
}
