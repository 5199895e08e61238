//! Reads the files of a node without changing them, so that they can be refused untouched.

use crate::{
    Error,
    area::Area,
    log::Log,
    overlay::Overlay,
    tables::{self, Range, Tables},
};
use base::{RecoveredLog, Row};

/// The last checkpoint and the log of a disk that is not open yet.
#[derive(Debug)]
pub struct Preview {
    area: Area,
    file: Overlay,
    tables: Tables,
}

impl Preview {
    /// The log and the tables must exist.
    pub(crate) fn open(area: &Area) -> Result<Self, Error> {
        let file = Overlay::new(area.file(tables::FILE)?)?;
        let tables = Tables::preview(area, Box::new(file.clone()))?;
        Ok(Self { area: area.clone(), file, tables })
    }

    /// Finishes opening the tables, which changes their file.
    pub(crate) fn accept(self) -> Result<Tables, Error> {
        let tables = self.tables.verify_rows()?;
        self.file.write_through(&self.area)?;
        Ok(tables)
    }

    /// All rows of some small tables.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Io`].
    pub fn rows(&self, tables: &[u8]) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        for &table in tables {
            let found = self.tables.range(&Range::all(table, usize::MAX))?;
            rows.extend(found.into_iter().map(|(key, it)| Row { table, key, value: Some(it) }));
        }
        Ok(rows)
    }

    /// Reads the whole log.
    ///
    /// # Errors
    /// [`Error::Version`], [`Error::Corrupt`], [`Error::Io`].
    pub fn log(&self) -> Result<RecoveredLog, Error> {
        Ok(Log::read(&self.area, 0)?.recovered(self.tables.applied()?))
    }
}
