//! Reads the rows in a MySQL dump. Knows `USE`, `CREATE TABLE`, which names the columns, and
//! `INSERT`. Skips other statements, unless they could change the rows.

use super::DumpError;
use data_encoding::HEXLOWER_PERMISSIVE;
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

/// Row of a table. All values are text, including numbers; `None` stands for `NULL`.
#[derive(Debug)]
pub(super) struct Row<'a> {
    /// Name of the table's database. Empty if the dump names none, as in the dump of a single
    /// database.
    pub(super) database: &'a str,
    pub(super) table: &'a str,
    columns: &'a [Cow<'a, str>],
    values: Vec<Option<Cow<'a, str>>>,
    /// Character set of the last `SET NAMES`, in lower case.
    pub(super) charset: Option<&'a str>,
    /// Line of the statement.
    pub(super) line: usize,
}

impl Row<'_> {
    /// Value of a column. `None` for `NULL`, or if the table does not have the column.
    pub(super) fn get(&self, column: &str) -> Option<&str> {
        let at = self.columns.iter().position(|name| name.eq_ignore_ascii_case(column))?;
        self.values.get(at)?.as_deref()
    }

    /// Columns with their values, unless they are `NULL`.
    pub(super) fn cells(&self) -> impl Iterator<Item = (&str, &str)> {
        let cells = self.columns.iter().zip(&self.values);
        cells.filter_map(|(column, value)| Some((&**column, value.as_deref()?)))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Token<'a> {
    /// Keyword, number, or name without quotes.
    Word(&'a str),
    /// Name in backquotes.
    Name(Cow<'a, str>),
    /// Text in single or double quotes, without the quotes.
    Text(Cow<'a, str>),
    Symbol(char),
}

/// SQL mode in which a backslash in a text is an ordinary character.
const NO_ESCAPES: &str = "NO_BACKSLASH_ESCAPES";

/// Database and name of a table. The name is in lower case.
type TableName = (String, String);

struct Lexer<'a> {
    text: &'a str,
    /// Database of the last `USE`.
    database: String,
    at: usize,
    /// Position in `text` up to which line breaks have been counted in `line`.
    counted: usize,
    line: usize,
}

/// Calls `each` with every row of the dump. Fails at a statement that could change the rows of one
/// of the `used` tables in another way, because only a database can run it.
pub(super) fn read_rows(
    text: &str,
    used: &[&str],
    each: &mut dyn FnMut(Row<'_>),
) -> Result<(), DumpError> {
    let mut lexer = Lexer { text, database: String::new(), at: 0, counted: 0, line: 1 };
    let mut columns: BTreeMap<TableName, Vec<Cow<'_, str>>> = BTreeMap::new();
    // Used tables that have rows by now.
    let mut filled = BTreeSet::new();
    let mut charset = None;
    while let Some(first) = lexer.next()? {
        let line = lexer.line();
        let verb = match first {
            Token::Symbol(';') => continue,
            Token::Word(verb) => verb.to_ascii_uppercase(),
            // Commands of the client `mysql`, such as `\.` for `SOURCE`.
            Token::Symbol('\\') => "SOURCE".to_owned(),
            _ => String::new(),
        };
        if verb == "USE" {
            // The client `mysql` needs no `;` after this command.
            lexer.database = lexer.name("a database")?;
        } else if verb == "INSERT" || verb == "REPLACE" {
            let _ = lexer.next_is("IGNORE")?;
            lexer.expect_words(&["INTO"])?;
            let table = lexer.table_name()?;
            lexer.insert(&table, columns.get(&table), charset.as_deref(), each)?;
            filled.extend(used.iter().copied().find(|name| *name == table.1));
        } else if verb == "CREATE" && lexer.next_is("TABLE")? {
            if lexer.next_is("IF")? {
                lexer.expect_words(&["NOT", "EXISTS"])?;
            }
            let table = lexer.table_name()?;
            let (_, name) = table.clone();
            if columns.insert(table, lexer.column_definitions()?).is_some() {
                let why =
                    format!("the file defines the table {name} twice: use one with a single dump");
                return Err(lexer.error(why));
            }
            lexer.skip_statement(line, used)?;
        } else {
            let words = lexer.skip_statement(line, used)?;
            charset = named_charset(&verb, &words).or(charset);
            if changes_rows(&verb, &words, used, &filled) {
                let why = "this text may change the data, and only a database can run it: remove it if it is not SQL, or else load the file into MySQL, and dump it again";
                return Err(DumpError { line, why: why.to_owned() });
            }
        }
    }
    Ok(())
}

/// Character set of a `SET NAMES`, in lower case. It also counts behind a stray line, such as a
/// warning of `mysqldump`.
fn named_charset(verb: &str, words: &[String]) -> Option<String> {
    let all: Vec<&str> = [verb].into_iter().chain(words.iter().map(String::as_str)).collect();
    let is_set_names =
        |it: &&[&str]| it[0].eq_ignore_ascii_case("SET") && it[1].eq_ignore_ascii_case("NAMES");
    all.windows(3).rfind(is_set_names).map(|it| it[2].to_ascii_lowercase())
}

/// Whether the keywords and names of a skipped statement contain another statement, which must not
/// be skipped. A stray line has no `;`, so it extends to the end of the next statement.
fn hides_statement(words: &[String], used: &[&str]) -> bool {
    const BEGINNINGS: [[&str; 2]; 5] = [
        ["INSERT", "INTO"],
        ["IGNORE", "INTO"],
        ["REPLACE", "INTO"],
        ["CREATE", "TABLE"],
        ["DELETE", "FROM"],
    ];
    let is = |word: &String, wanted: &str| word.eq_ignore_ascii_case(wanted);
    let is_used = |word: &String| used.iter().any(|table| is(word, table));
    let is_beginning = |pair: &[String]| {
        BEGINNINGS.iter().any(|[first, second]| is(&pair[0], first) && is(&pair[1], second))
            || is(&pair[0], "TRUNCATE")
            || (is(&pair[0], "UPDATE") && is_used(&pair[1]))
    };
    let ends_with_use = matches!(words, [.., verb, _] if is(verb, "USE"));
    ends_with_use || (words.iter().any(is_used) && words.windows(2).any(is_beginning))
}

/// Whether a statement may change the rows of the `used` tables. `words` are its keywords and names
/// after `verb`.
fn changes_rows(verb: &str, words: &[String], used: &[&str], filled: &BTreeSet<&str>) -> bool {
    let has = |wanted: &str| words.iter().any(|word| word.eq_ignore_ascii_case(wanted));
    let names_filled = filled.iter().any(|table| has(table));
    match verb {
        // A stray line may come before the `SET`.
        _ if has("SET") && has(NO_ESCAPES) => true,
        "LOCK" | "SELECT" | "ANALYZE" | "OPTIMIZE" | "GRANT" | "CREATE" => false,
        "ALTER" => names_filled && ["DROP", "RENAME", "CHANGE", "TRUNCATE"].into_iter().any(has),
        "LOAD" | "RENAME" => used.iter().any(|table| has(table)),
        "CALL" | "EXECUTE" | "ROLLBACK" => !filled.is_empty(),
        "SOURCE" => true,
        "SET" => has(NO_ESCAPES),
        // Such as a misspelled `INSERT`.
        _ if has("VALUES") => used.iter().any(|table| has(table)),
        _ => names_filled,
    }
}

/// Whether the inside of a conditional comment is a statement that could change rows, or how they
/// are read. The others hold options, views and triggers, whose syntax this module does not know.
fn is_read(inside: &str) -> bool {
    let verb = inside.trim_start_matches(|c: char| c.is_ascii_digit()).split_whitespace().next();
    let verbs = ["INSERT", "REPLACE", "UPDATE", "DELETE", "TRUNCATE", "LOAD", "CALL", "SET"];
    verb.is_some_and(|verb| verbs.iter().any(|known| known.eq_ignore_ascii_case(verb)))
}

impl<'a> Lexer<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn line(&mut self) -> usize {
        self.line += self.text[self.counted..self.at].matches('\n').count();
        self.counted = self.at;
        self.line
    }

    fn error(&mut self, why: impl Into<String>) -> DumpError {
        DumpError { line: self.line(), why: why.into() }
    }

    /// Skips blanks and comments. MySQL runs the inside of a conditional comment (`/*!40101 … */`),
    /// so only its marks are skipped.
    fn skip_blanks(&mut self) -> Result<(), DumpError> {
        loop {
            let rest = self.rest();
            let trimmed = rest.trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
            self.at += rest.len() - trimmed.len();
            let end = if trimmed.starts_with("--") || trimmed.starts_with('#') {
                trimmed.find('\n').unwrap_or(trimmed.len())
            } else if let Some(inside) = trimmed.strip_prefix("/*!").filter(|it| is_read(it)) {
                trimmed.len() - inside.trim_start_matches(|c: char| c.is_ascii_digit()).len()
            } else if trimmed.starts_with("*/") {
                2
            } else if trimmed.starts_with("/*") {
                match trimmed.find("*/") {
                    Some(end) => end + 2,
                    None => return Err(self.error("a comment has no end")),
                }
            } else {
                return Ok(());
            };
            self.at += end;
        }
    }

    fn next(&mut self) -> Result<Option<Token<'a>>, DumpError> {
        self.skip_blanks()?;
        let rest = self.rest();
        let Some(first) = rest.chars().next() else { return Ok(None) };
        if matches!(first, '\'' | '"' | '`') {
            let quoted = self.quoted(first)?;
            return Ok(Some(if first == '`' { Token::Name(quoted) } else { Token::Text(quoted) }));
        }
        let is_word = |c: char| c.is_alphanumeric() || "_.+-$@".contains(c);
        let end = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
        if end == 0 {
            self.at += first.len_utf8();
            return Ok(Some(Token::Symbol(first)));
        }
        self.at += end;
        Ok(Some(Token::Word(&rest[..end])))
    }

    /// Reads a quoted text or name. A doubled quote stands for one quote character. A backslash
    /// escapes the next character, except in names.
    fn quoted(&mut self, quote: char) -> Result<Cow<'a, str>, DumpError> {
        let rest = &self.rest()[1..];
        let (mut text, mut copied) = (String::new(), 0);
        let mut chars = rest.char_indices();
        while let Some((at, c)) = chars.next() {
            let replacement = if c == '\\' && quote != '`' {
                // MySQL keeps the backslash before `%` and `_`.
                if rest[at + 1..].starts_with(['%', '_']) {
                    continue;
                }
                chars.next().map(|(_, escaped)| unescape(escaped))
            } else if c == quote {
                if !rest[at + 1..].starts_with(quote) {
                    self.at += at + 2;
                    if copied == 0 {
                        return Ok(Cow::Borrowed(&rest[..at]));
                    }
                    text.push_str(&rest[copied..at]);
                    return Ok(Cow::Owned(text));
                }
                chars.next().map(|(_, quote)| quote)
            } else {
                continue;
            };
            text.push_str(&rest[copied..at]);
            text.extend(replacement);
            copied = chars.offset();
        }
        Err(self.error("a quoted text has no end"))
    }

    /// Reads the next token if it is this keyword. Returns `false` if it is another one.
    fn next_is(&mut self, word: &str) -> Result<bool, DumpError> {
        let at = self.at;
        let found =
            matches!(self.next()?, Some(Token::Word(next)) if next.eq_ignore_ascii_case(word));
        if !found {
            self.at = at;
        }
        Ok(found)
    }

    fn expect_words(&mut self, words: &[&str]) -> Result<(), DumpError> {
        for word in words {
            if !self.next_is(word)? {
                return Err(self.error(format!("{word} is missing")));
            }
        }
        Ok(())
    }

    /// Reads the name of `what`, with or without quotes.
    fn name(&mut self, what: &str) -> Result<String, DumpError> {
        match self.next()? {
            Some(Token::Name(name) | Token::Text(name)) => Ok(name.into_owned()),
            Some(Token::Word(name)) => Ok(name.to_owned()),
            _ => Err(self.error(format!("the name of {what} is missing"))),
        }
    }

    /// Reads the name of a table: `table`, `database`.`table` or database.table.
    fn table_name(&mut self) -> Result<TableName, DumpError> {
        let name = match self.next()? {
            Some(Token::Name(name)) => name.into_owned(),
            Some(Token::Word(name)) => {
                let (database, table) = name.rsplit_once('.').unwrap_or((&self.database, name));
                return Ok((database.to_owned(), table.to_lowercase()));
            }
            _ => return Err(self.error("the name of a table is missing")),
        };
        if !self.rest().starts_with('.') {
            return Ok((self.database.clone(), name.to_lowercase()));
        }
        self.at += 1;
        match self.next()? {
            Some(Token::Name(table)) => Ok((name, table.to_lowercase())),
            _ => Err(self.error("the name of a table is missing")),
        }
    }

    /// Reads the names of the columns in a `CREATE TABLE`. Keys and constraints begin with a
    /// keyword instead of a name.
    fn column_definitions(&mut self) -> Result<Vec<Cow<'a, str>>, DumpError> {
        if self.next()? != Some(Token::Symbol('(')) {
            return Err(self.error("the columns of a table are missing"));
        }
        let (mut columns, mut depth, mut is_start) = (Vec::new(), 1, true);
        while depth > 0 {
            match self.next()? {
                Some(Token::Name(name)) if is_start => columns.push(name),
                Some(Token::Symbol('(')) => depth += 1,
                Some(Token::Symbol(')')) => depth -= 1,
                Some(token) => {
                    is_start = depth == 1 && token == Token::Symbol(',');
                    continue;
                }
                None => return Err(self.error("the columns of a table have no end")),
            }
            is_start = false;
        }
        Ok(columns)
    }

    /// Reads the rows of an `INSERT`. Their columns are those that the statement names, or all
    /// columns of the table.
    fn insert(
        &mut self,
        (database, table): &TableName,
        defined: Option<&Vec<Cow<'a, str>>>,
        charset: Option<&str>,
        each: &mut dyn FnMut(Row<'_>),
    ) -> Result<(), DumpError> {
        let line = self.line();
        let mut named = Vec::new();
        if !self.next_is("VALUES")? {
            named = self.column_names()?;
            self.expect_words(&["VALUES"])?;
        }
        let columns = match defined {
            _ if !named.is_empty() => &named,
            Some(columns) => columns,
            None => return Err(self.error(format!("the dump does not define the table {table}"))),
        };
        loop {
            let values = self.values()?;
            if values.len() != columns.len() {
                let (found, wanted) = (values.len(), columns.len());
                return Err(
                    self.error(format!("a row of {table} has {found} values for {wanted} columns"))
                );
            }
            each(Row { database, table, columns, values, charset, line });
            match self.next()? {
                Some(Token::Symbol(',')) => {}
                Some(Token::Symbol(';')) => return Ok(()),
                _ => return Err(self.error(format!("the rows of {table} have no end"))),
            }
        }
    }

    fn column_names(&mut self) -> Result<Vec<Cow<'a, str>>, DumpError> {
        let mut names = Vec::new();
        loop {
            match self.next()? {
                Some(Token::Symbol('(' | ',')) => {}
                Some(Token::Name(name)) => names.push(name),
                Some(Token::Word(name)) => names.push(Cow::Borrowed(name)),
                Some(Token::Symbol(')')) => return Ok(names),
                _ => return Err(self.error("the names of the columns have no end")),
            }
        }
    }

    /// Reads the values of a row: `(1,'a',NULL)`.
    fn values(&mut self) -> Result<Vec<Option<Cow<'a, str>>>, DumpError> {
        if self.next()? != Some(Token::Symbol('(')) {
            return Err(self.error("a row is missing"));
        }
        let mut values = Vec::new();
        loop {
            values.push(match self.next()? {
                Some(Token::Word(word)) if word.eq_ignore_ascii_case("NULL") => None,
                // Skips a character set introducer, as in `_binary 'a'`, and takes the text after
                // it.
                Some(Token::Word(word)) if word.starts_with('_') => match self.next()? {
                    Some(Token::Text(text)) => Some(text),
                    _ => return Err(self.error(format!("a text is missing after {word}"))),
                },
                Some(Token::Word(word)) if word.starts_with("0x") => Some(self.hex(&word[2..])?),
                Some(Token::Word(word)) => Some(Cow::Borrowed(self.literal(word)?)),
                Some(Token::Text(text)) => Some(text),
                _ => return Err(self.error("a value is missing")),
            });
            match self.next()? {
                Some(Token::Symbol(',')) => {}
                Some(Token::Symbol(')')) => return Ok(values),
                _ => return Err(self.error("a row has no end")),
            }
        }
    }

    /// Value of a word without quotes. Fails for expressions such as `DEFAULT` or `@name`, which
    /// need a database.
    fn literal(&mut self, word: &'a str) -> Result<&'a str, DumpError> {
        match word.to_ascii_uppercase().as_str() {
            "TRUE" => Ok("1"),
            "FALSE" => Ok("0"),
            // No column that is copied unparsed has a time.
            "CURRENT_TIMESTAMP" => Ok(word),
            _ if word.parse::<f64>().is_ok() => Ok(word),
            _ => Err(self.error(format!("the value {word} is an expression"))),
        }
    }

    /// Decodes a text that `mysqldump --hex-blob` wrote.
    fn hex(&mut self, digits: &str) -> Result<Cow<'a, str>, DumpError> {
        let bytes = HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok();
        let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
        text.map(Cow::Owned).ok_or_else(|| self.error("a hexadecimal value is not UTF-8"))
    }

    /// Reads the rest of the statement that begins in `line`, including its `;`, and returns its
    /// keywords and names. Fails if it contains a statement for one of the `used` tables, or if the
    /// file ends first, because the dump is truncated.
    fn skip_statement(&mut self, line: usize, used: &[&str]) -> Result<Vec<String>, DumpError> {
        let mut words: Vec<String> = Vec::new();
        loop {
            let expects_charset = words.last().is_some_and(|it| it.eq_ignore_ascii_case("NAMES"));
            match self.next().map_err(|error| DumpError { line, ..error })? {
                Some(Token::Symbol(';')) => break,
                Some(Token::Word(word)) => words.extend(word.split('.').map(str::to_owned)),
                Some(Token::Name(name)) => words.push(name.into_owned()),
                // An apostrophe in a stray line turns the next statement into such a text.
                Some(Token::Text(text)) if text.contains('\n') => {
                    let parts = text.split(|c: char| !c.is_alphanumeric() && c != '_');
                    words.extend(parts.filter(|part| !part.is_empty()).map(str::to_owned));
                }
                Some(Token::Text(text)) if expects_charset => words.push(text.into_owned()),
                Some(Token::Text(text)) if text.to_ascii_uppercase().contains(NO_ESCAPES) => {
                    words.push(NO_ESCAPES.to_owned());
                }
                Some(Token::Text(_) | Token::Symbol(_)) => {}
                None => {
                    return Err(DumpError {
                        line,
                        why: "the last statement has no end".to_owned(),
                    });
                }
            }
        }
        if hides_statement(&words, used) {
            let why = "this text runs into the next statement: end it with `;` if it is SQL, or else remove it";
            return Err(DumpError { line, why: why.to_owned() });
        }
        Ok(words)
    }
}

/// Decodes an escape sequence. `escaped` is the character after the backslash: `n` stands for a
/// line feed.
fn unescape(escaped: char) -> char {
    match escaped {
        '0' => '\0',
        'b' => '\u{8}',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'Z' => '\u{1a}',
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    type Rows = Vec<(String, Vec<Option<String>>)>;

    fn rows(text: &str) -> Result<Rows, DumpError> {
        let mut rows = Vec::new();
        read_rows(text, &[], &mut |row| {
            let values = row.values.iter().map(|value| value.as_deref().map(str::to_owned));
            rows.push((row.table.to_owned(), values.collect()));
        })?;
        Ok(rows)
    }

    /// Escapes a text as `mysqldump` does.
    fn escaped(text: &str) -> String {
        let escape = |c: char| match c {
            '\0' => "\\0".to_owned(),
            '\n' => "\\n".to_owned(),
            '\r' => "\\r".to_owned(),
            '\u{1a}' => "\\Z".to_owned(),
            '\\' | '\'' | '"' => format!("\\{c}"),
            c => c.to_string(),
        };
        text.chars().map(escape).collect()
    }

    #[test]
    fn rows_have_columns_of_their_table() {
        let text = "-- it's a dump\n/*!40101 SET NAMES utf8 */;\nDROP TABLE IF EXISTS `t`;\n\
            CREATE TABLE `t` (\n `id` bigint(20) NOT NULL COMMENT 'id, (1)',\n `a` text,\n PRIMARY KEY (`id`)\n) ENGINE=InnoDB;\n\
            INSERT INTO `t` VALUES (1,'it''s'),(-2,NULL);\nINSERT INTO t (`a`) VALUES (_binary 'x'),(0x6162);\n";
        let mut found = Vec::new();
        read_rows(text, &[], &mut |row| {
            found.push((
                row.get("id").map(str::to_owned),
                row.get("a").map(str::to_owned),
                row.line,
            ));
        })
        .expect("valid");
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(
            found,
            [
                (some("1"), some("it's"), 9),
                (some("-2"), None, 9),
                (None, some("x"), 10),
                (None, some("ab"), 10)
            ]
        );
    }

    #[test]
    fn values_are_read_as_by_mysql() {
        let text = r"INSERT INTO t (a, b) VALUES ('100\% \\_ \x', FALSE);";
        let values = [r"100\% \_ x", "0"].map(|text| Some(text.to_owned()));
        assert_eq!(rows(text), Ok(vec![("t".to_owned(), values.to_vec())]));
    }

    #[test]
    fn broken_statement_is_an_error_with_its_line() {
        for text in [
            "\nINSERT INTO `t` VALUES (1);",
            "CREATE TABLE `t` (`a` int);\nINSERT INTO `t` VALUES (1,2);",
            "CREATE TABLE `t` (`a` int);\nINSERT INTO `t` VALUES ('a",
            "CREATE TABLE `t` (`a` int);\nINSERT INTO `t` VALUES (1) (2);",
            "\n/* no end",
            "CREATE TABLE `t` (`a` int);\nINSERT INTO `t` VALUES (@content);",
        ] {
            assert_eq!(rows(text).expect_err(text).line, 2, "{text}");
        }
    }

    proptest! {
        #[test]
        fn dumped_values_are_read_unchanged(
            all in prop::collection::vec((any::<Option<String>>(), any::<String>()), 1..5)
        ) {
            let values = all.iter().map(|(a, b)| {
                let a = a.as_ref().map_or("NULL".to_owned(), |a| format!("'{}'", escaped(a)));
                format!("({a},'{}')", escaped(b))
            });
            let values: Vec<String> = values.collect();
            let text = format!("CREATE TABLE `t` (`a` text, `b` text);INSERT INTO `t` VALUES {};", values.join(","));
            let expected: Rows =
                all.into_iter().map(|(a, b)| ("t".to_owned(), vec![a, Some(b)])).collect();
            prop_assert_eq!(rows(&text), Ok(expected));
        }

        #[test]
        fn any_text_is_read_without_panic(text in "[`'\"(),;0-9a-z/*\\\\ -]{0,60}") {
            let _ = rows(&text);
            let _ = rows(&format!("CREATE TABLE `t` (`a` text);INSERT INTO `t` VALUES ({text}"));
        }
    }
}
