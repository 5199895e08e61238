//! Reads a dump of Nacos's MySQL database, as `mysqldump` writes it.
//!
//! The module `sql` reads the rows of any table, and `tables` turns the rows of Nacos's tables into
//! an inventory. Everything else in the dump is skipped, including other databases. A dump contains
//! no services, because Nacos does not store them in the database.

mod sql;
mod tables;

use crate::{Gap, Inventory};
use std::collections::BTreeMap;
use tables::Tables;

/// A dump starts with one of `BEGINNINGS`, and its last line starts with `END`.
/// `mysqldump --skip-comments` writes neither line.
const BEGINNINGS: [&str; 2] = ["-- MySQL dump ", "-- MariaDB dump "];
const END: &str = "-- Dump completed";

/// Reason why a dump cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A part has an unknown format.
    #[error(transparent)]
    Invalid(#[from] DumpError),
    /// The end of the file is missing.
    #[error("it is incomplete: its last line must begin with `{END}`")]
    CutOff,
    /// No database has configs.
    #[error("it has no rows of the table config_info, so it is no dump of Nacos")]
    NoConfigs,
    /// The requested database has no configs, or several databases have configs and none was
    /// requested. Contains the names of the databases with configs.
    #[error("it has configs in these databases: {}", .0.join(", "))]
    Databases(Vec<String>),
}

/// Part of a dump that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {why}")]
pub struct DumpError {
    /// Line in the file, starting at 1.
    pub line: usize,
    /// The problem.
    pub why: String,
}

/// Reads a dump. `utc_offset_minutes` is the time zone of the database, which stores the times of
/// changes as local times. `database` selects the database to read if several have Nacos's tables.
/// `version` is the major version of Nacos; without it, the rows decide.
///
/// # Errors
/// A statement for one of Nacos's tables has an unknown format, the end is missing, or it is not
/// clear which database belongs to Nacos.
pub fn read(
    text: &str,
    utc_offset_minutes: i64,
    database: Option<&str>,
    version: Option<u8>,
) -> Result<Inventory, Error> {
    let count = |starts: &[&str]| {
        let lines = text.lines().map(|line| line.trim_start_matches('\u{feff}'));
        lines.filter(|line| starts.iter().any(|start| line.starts_with(start))).count()
    };
    let (begun, ended) = (count(&BEGINNINGS), count(&[END]));
    if begun > ended {
        return Err(Error::CutOff);
    }
    let mut databases: BTreeMap<String, (Tables, Result<(), DumpError>)> = BTreeMap::new();
    let mut first_named_row = None;
    sql::read_rows(text, &tables::USED, &mut |row| {
        if !row.database.is_empty() && tables::USED.contains(&row.table) {
            first_named_row.get_or_insert(row.line);
        }
        let new = || (Tables::new(utc_offset_minutes), Ok(()));
        let (tables, result) = databases.entry(row.database.to_owned()).or_insert_with(new);
        // Keeps the first error of each database, and reports only that of the chosen database.
        // Other programs' databases can have tables with the same names, such as `users`, but other
        // columns.
        *result = std::mem::replace(result, Ok(())).and(tables.add(&row));
    })?;
    // Rows without a database go to the one that the client has chosen, which may be any of the
    // named ones.
    let is_split = databases.get("").is_some_and(|(tables, _)| tables.has_configs());
    if let Some(line) = first_named_row.filter(|_| is_split) {
        let why = "this statement names its database and others do not: begin the file with USE";
        return Err(DumpError { line, why: why.to_owned() }.into());
    }
    databases.retain(|_, (tables, _)| tables.has_configs());
    if databases.is_empty() {
        return Err(Error::NoConfigs);
    }
    let names: Vec<String> = databases.keys().cloned().collect();
    let chosen = match database {
        Some(name) => databases.remove(name),
        None if databases.len() == 1 => databases.pop_first().map(|(_, only)| only),
        None => None,
    };
    let (tables, result) = chosen.ok_or(Error::Databases(names))?;
    result?;
    let mut inventory = tables.finish(version);
    if ended == 0 {
        let reason = "it was written without comments, so a missing end cannot be noticed";
        let data = "the end of the dump".to_owned();
        inventory.gaps.push(Gap { data, reason: reason.to_owned(), is_normal: true });
    }
    Ok(inventory)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str =
        "CREATE TABLE `config_info` (`data_id` text, `group_id` text, `content` text);\n";

    /// Dump of one database with a config.
    fn database(name: &str) -> String {
        let row = format!("INSERT INTO `config_info` VALUES ('app','G','{name}');\n");
        format!("CREATE DATABASE `{name}`;\nUSE `{name}`;\n{TABLE}{row}")
    }

    fn content(text: &str, database: Option<&str>) -> Result<String, Error> {
        let inventory = read(text, 0, database, None)?;
        let contents: Vec<&str> = inventory.configs.values().map(|one| &*one.content).collect();
        assert!(inventory.users.is_empty() && inventory.grants.is_empty());
        Ok(contents.join(","))
    }

    #[test]
    fn only_the_database_of_nacos_is_read() {
        let shop = "USE `shop`;\nCREATE TABLE `users` (`username` text);\n\
            INSERT INTO `users` VALUES ('eve');\nCREATE TABLE `roles` (`id` int);\nINSERT INTO `roles` VALUES (1);\n\
            INSERT INTO `shop`.`users` VALUES ('joe');INSERT INTO shop.users VALUES ('ann');\n";
        assert_eq!(content(&(database("prod") + shop), None), Ok("prod".to_owned()));
        assert_eq!(content(&(shop.to_owned() + &database("prod")), None), Ok("prod".to_owned()));
        assert_eq!(content(shop, None), Err(Error::NoConfigs));
    }

    #[test]
    fn several_databases_of_nacos_need_a_choice() {
        let both = database("prod") + &database("dev");
        let names = vec!["dev".to_owned(), "prod".to_owned()];
        assert_eq!(content(&both, None), Err(Error::Databases(names.clone())));
        assert_eq!(content(&both, Some("test")), Err(Error::Databases(names)));
        assert_eq!(content(&both, Some("prod")), Ok("prod".to_owned()));
        // Two dumps are concatenated, and neither names its database.
        let row = "INSERT INTO `config_info` VALUES ('app','G','a');\n";
        let error = content(&[TABLE, row, TABLE, row].concat(), None).expect_err("two dumps");
        assert!(error.to_string().contains("config_info twice"), "{error}");
    }

    #[test]
    fn statement_that_changes_read_rows_is_refused() {
        for statement in [
            "UPDATE config_info SET content = 'b';",
            "update `a`.`config_info` set content = 'b';",
            "DELETE FROM a.config_info WHERE id = 1;",
            "TRUNCATE TABLE config_info;",
            "DROP TABLE IF EXISTS `config_info`;",
            "ALTER TABLE config_info DROP COLUMN content;",
            "LOAD DATA INFILE 'f' INTO TABLE users;",
            "ROLLBACK;",
            "CALL repair();",
            "/*!40000 UPDATE config_info SET content = 'b' */;",
            "SET sql_mode = 'ANSI,no_backslash_escapes';",
            "/*!40101 SET sql_mode = 'NO_BACKSLASH_ESCAPES' */;",
            "SOURCE other.sql;",
            "\\. other.sql\nCOMMIT;",
        ] {
            let error = content(&(database("a") + statement), None).expect_err(statement);
            assert!(error.to_string().starts_with("line 5: "), "{statement}: {error}");
        }
        let harmless = "ALTER TABLE `config_info` ADD PRIMARY KEY (`id`);UPDATE orders SET note = 'config_info';\
            LOCK TABLES `config_info` WRITE;UNLOCK TABLES;COMMIT;";
        let text = format!("DELETE FROM config_info;{}{harmless}", database("a"));
        assert_eq!(content(&text, None), Ok("a".to_owned()));
    }

    #[test]
    fn text_that_hides_a_statement_is_refused_with_its_line() {
        let row =
            |name: &str| format!("INSERT INTO `config_info` VALUES ('{name}','G','{name}');\n");
        for stray in [
            "// configs",
            "configs",
            "配置",
            "create the configs",
            "use this for prod",
            "// Bob's configs",
            "// Bob's and Ann's",
            "mysql>",
            "LOCK TABLES `config_info` WRITE",
            "SET NAMES utf8",
            "CREATE TABLE `other` (`a` int) ENGINE=InnoDB",
        ] {
            for text in [
                format!("{TABLE}{stray}\n{}{}", row("a"), row("b")),
                format!("{TABLE}{stray}\n{}{stray}\nCOMMIT;\n{}", row("a"), row("b")),
                format!("\n{stray}\n{TABLE}{}", row("a")),
                format!("{TABLE}{stray}\nUSE other;\n"),
            ] {
                let error = content(&text, None).expect_err(&text);
                assert!(error.to_string().starts_with("line 2: "), "{text}: {error}");
            }
        }
    }

    #[test]
    fn statement_behind_a_stray_line_still_counts() {
        let lossy = "INSERT INTO `config_info` VALUES ('app','G','??');\n";
        for stray in ["// configs", "configs", "create the configs", "SET NAMES utf8"] {
            for (statement, cause) in [
                ("SET NAMES latin1;", "the dump is in latin1"),
                ("/*!40101 SET NAMES 'latin1' */;", "the dump is in latin1"),
                ("TRUNCATE config_info;", "line 5: this text runs into the next statement"),
                ("SET sql_mode = 'NO_BACKSLASH_ESCAPES';", "line 5: this text may change the data"),
            ] {
                let text = format!("{}{stray}\n{statement}\n{lossy}", database("a"));
                let error = content(&text, None).expect_err(&text);
                assert!(error.to_string().contains(cause), "{text}: {error}");
            }
        }
    }

    #[test]
    fn rows_of_an_unknown_statement_are_not_skipped() {
        let row = "INTO `config_info` VALUES ('app','G','a');\n";
        let error = content(&format!("{TABLE}INSRT {row}INSERT {row}"), None).expect_err("a typo");
        assert!(error.to_string().starts_with("line 2: "), "{error}");
    }

    #[test]
    fn text_that_hides_no_statement_is_skipped() {
        let row = "INSERT INTO `config_info` VALUES ('app','G','a');\n";
        for beginning in [
            "mysqldump: [Warning] Using a password on the command line interface can be insecure.\nSET NAMES utf8;",
            "USE nacos",
            "GRANT INSERT, UPDATE, DELETE ON nacos.config_info TO 'app';",
        ] {
            assert_eq!(content(&[beginning, "\n", TABLE, row].concat(), None), Ok("a".to_owned()));
        }
    }

    #[test]
    fn characters_that_the_dump_has_lost_are_an_error() {
        let outcome = |charset: &str, dumped: &str, stored: &str, description: &str| {
            let md5 = config::md5_hex(stored);
            let text = format!(
                "/*!40101 SET NAMES {charset} */;\nINSERT INTO config_info (data_id, group_id, content, md5, c_desc) \
                 VALUES ('app','G','{dumped}','{md5}','{description}');"
            );
            content(&text, None).map_err(|error| error.to_string())
        };
        let lost = |column| {
            Err(format!(
                "line 2: config_info: the dump is in latin1, and has `?` for characters in the {column} of app"
            ))
        };
        assert_eq!(outcome("latin1", "a: ?", "a: 是", ""), lost("content"));
        assert_eq!(outcome("'LATIN1'", "a: 1", "a: 1", "??"), lost("c_desc"));
        assert_eq!(outcome("latin1", "a: ??", "a: ??", "why?"), Ok("a: ??".to_owned()));
        // These two were edited, and have a stale md5.
        assert_eq!(outcome("latin1", "a: 2", "a: 1", ""), Ok("a: 2".to_owned()));
        assert_eq!(outcome("utf8mb4", "url: b?ssl", "url: a?ssl", ""), Ok("url: b?ssl".to_owned()));
    }

    #[test]
    fn no_row_is_dropped_for_the_spelling_of_its_table() {
        let row = "INSERT INTO CONFIG_INFO VALUES ('app','G','a');\n";
        assert_eq!(content(&[TABLE, row].concat(), None), Ok("a".to_owned()));
        let named = "INSERT INTO nacos.tenant_info (tenant_id) VALUES ('dev');";
        let error = content(&[TABLE, row, named].concat(), None).expect_err("two spellings");
        assert!(error.to_string().starts_with("line 3: "), "{error}");
    }

    #[test]
    fn dump_without_its_end_is_refused() {
        let whole =
            format!("-- MySQL dump 10.13\n{}-- Dump completed on 2026-01-01\n", database("a"));
        assert!(
            read(&whole, 0, None, None)
                .expect("whole")
                .gaps
                .iter()
                .all(|gap| gap.data == "services")
        );
        let rows_end = whole.find("-- Dump").expect("it has an end");
        assert_eq!(content(&whole[..rows_end], None), Err(Error::CutOff));
        assert_eq!(content(&format!("\u{feff}{}", &whole[..rows_end]), None), Err(Error::CutOff));
        // A dump without comments has no `END` line. Truncation is then detected only if it cuts a
        // statement.
        let compact = database("a");
        let gaps = read(&compact, 0, None, None).expect("perhaps whole").gaps;
        assert!(gaps.iter().any(|gap| gap.data == "the end of the dump"), "{gaps:?}");
        for missing in 2..60 {
            assert!(content(&compact[..compact.len() - missing], None).is_err(), "{missing}");
        }
    }
}
