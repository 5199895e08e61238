//! Refuses a disk that is [too old](DataAge) for this build.

use node::{DataAge, consensus};
use storage::{Error, Preview};

pub(super) fn refuse(disk: &Preview) -> Result<(), Error> {
    let mut age = DataAge::of_rows(&disk.rows(&DataAge::tables())?);
    // A node that has crashed before its first checkpoint has everything in its log. If that is
    // blank, there is nothing to refuse, and if it is invalid, consensus says why.
    if age == DataAge::Uninitialized
        && let Ok(entries) = consensus::surviving_entries(disk.log()?)
    {
        age = DataAge::of_entries(entries.into_iter().map(|(_, data)| data));
    }
    if age == DataAge::Outdated { Err(Error::Outdated) } else { Ok(()) }
}
