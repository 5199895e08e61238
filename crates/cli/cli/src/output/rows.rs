//! Rows with a heading, and their layout for a pipe or for the width of a terminal.

use super::replace_control_characters;
use comfy_table::{
    ColumnConstraint, ContentArrangement, Table, Width,
    presets::{NOTHING, UTF8_FULL_CONDENSED},
};
use std::io::{self, IsTerminal};

/// Width below which a column is not wrapped, because sentences would become hard to read.
const WRAPPED_WIDTH_MIN: u16 = 16;
/// The spaces on both sides of a cell's text.
const PADDING: u16 = 2;

/// Where rows are printed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Destination {
    Pipe,
    Terminal { width: u16 },
}

impl Destination {
    pub(crate) fn stdout() -> Self {
        if !io::stdout().is_terminal() {
            return Self::Pipe;
        }
        // A serial line, or the terminal of a CI job, may have no size.
        let size = terminal_size::terminal_size_of(io::stdout());
        Self::Terminal { width: size.map_or(u16::MAX, |(width, _)| width.0) }
    }
}

/// Table rows with a heading.
#[derive(Debug)]
pub(crate) struct Rows {
    heading: &'static [&'static str],
    optional: &'static [&'static str],
    rows: Vec<Vec<String>>,
}

impl Rows {
    pub(crate) fn new(heading: &'static [&'static str]) -> Self {
        Self { heading, optional: &[], rows: Vec::new() }
    }

    /// Names the columns that a narrow terminal may hide, the least important first.
    pub(crate) fn with_optional(self, optional: &'static [&'static str]) -> Self {
        assert!(optional.iter().all(|name| self.heading.contains(name)), "these are columns");
        Self { optional, ..self }
    }

    pub(crate) fn push<const N: usize>(&mut self, row: [String; N]) {
        assert_eq!(N, self.heading.len(), "a row has a cell for each column");
        self.rows.push(row.map(|cell| replace_control_characters(&cell)).into());
    }

    /// Formats the rows. A pipe gets one line per row, with tabs between the cells.
    ///
    /// A terminal gets a table that fits: it wraps sentences, then hides blank columns, and then
    /// optional ones. If that is not enough, each row becomes a record, with one line per cell.
    pub(crate) fn text(&self, destination: Destination) -> String {
        match destination {
            Destination::Pipe => self.tab_separated(),
            Destination::Terminal { width } => {
                self.fitting_table(width).unwrap_or_else(|| self.records(width))
            }
        }
    }

    fn tab_separated(&self) -> String {
        let lines = std::iter::once(self.heading.join("\t"))
            .chain(self.rows.iter().map(|row| row.join("\t")));
        lines.map(|line| line + "\n").collect()
    }

    fn fitting_table(&self, width: u16) -> Option<String> {
        if let Some(table) = self.table(width, &[]) {
            return Some(table);
        }
        let blank = self.blank_columns();
        if blank.len() == self.heading.len() {
            return None;
        }
        let optional: Vec<&str> =
            self.optional.iter().copied().filter(|name| !blank.contains(name)).collect();
        (0..=optional.len()).find_map(|count| {
            let hidden = &optional[..count];
            let table = self.table(width, &[&blank, hidden].concat())?;
            Some(table + &hidden_note(hidden, width))
        })
    }

    /// Columns in which no row has a value.
    fn blank_columns(&self) -> Vec<&'static str> {
        let is_blank =
            |position: usize| self.rows.iter().all(|row| matches!(&*row[position], "" | "-"));
        let columns = self.heading.iter().enumerate();
        columns.filter(|&(position, _)| is_blank(position)).map(|(_, name)| *name).collect()
    }

    /// `None` if the table cannot be as narrow as `width`.
    fn table(&self, width: u16, hidden: &[&str]) -> Option<String> {
        let mut table = Table::new();
        table.load_style(UTF8_FULL_CONDENSED).set_header(self.heading).add_rows(&self.rows);
        let content_widths = table.column_max_content_widths().into_iter().enumerate();
        table.set_constraints(content_widths.map(|(position, content_width)| {
            if hidden.contains(&self.heading[position]) {
                return ColumnConstraint::Hidden;
            }
            let width_min = self.longest_word(position).max(WRAPPED_WIDTH_MIN).min(content_width);
            ColumnConstraint::LowerBoundary(Width::Fixed(width_min.saturating_add(PADDING)))
        }));
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
        let text = format!("{table}\n");
        let top_border = text.lines().next()?;
        (top_border.chars().count() <= usize::from(width)).then_some(text)
    }

    /// People copy names, addresses and checksums, so a table never breaks them. Chinese has no
    /// spaces, and may break anywhere.
    fn longest_word(&self, position: usize) -> u16 {
        let cells = self.rows.iter().map(|row| &row[position]);
        let words = cells.flat_map(|cell| cell.split(|c: char| !c.is_ascii_graphic()));
        words.map(str::len).max().unwrap_or(0).try_into().unwrap_or(u16::MAX)
    }

    fn records(&self, width: u16) -> String {
        if self.rows.is_empty() {
            return "no rows\n".to_owned();
        }
        let record = |row: &Vec<String>| {
            let cells = self.heading.iter().zip(row).filter(|(_, cell)| !cell.is_empty());
            without_borders(cells.map(|(name, cell)| vec![*name, cell.as_str()]), width)
        };
        self.rows.iter().map(record).collect::<Vec<_>>().join("\n")
    }
}

fn hidden_note(hidden: &[&str], width: u16) -> String {
    if hidden.is_empty() {
        return String::new();
    }
    let note = format!("no room for {}; `| cat` shows all columns", hidden.join(", "));
    without_borders([vec!["note:", &note]], width)
}

/// Aligns labels and their texts, and wraps the texts.
fn without_borders<'a>(lines: impl IntoIterator<Item = Vec<&'a str>>, width: u16) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).add_rows(lines);
    table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
    for (column, padding) in table.column_iter_mut().zip([(0, 1), (0, 0)]) {
        column.set_padding(padding);
    }
    table.trim_fmt() + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    const MD5: &str = "0cc175b9c0f1b6a831c399e269772661";

    fn changes() -> Rows {
        let mut rows = Rows::new(&["NAME", "MD5", "NOTE"]);
        rows.push(["web", MD5, "raises the timeout for the sale"].map(str::to_owned));
        rows.push(["db", MD5, ""].map(str::to_owned));
        rows
    }

    fn assert_shown(rows: &Rows, width: u16, expected: &[&str]) {
        let text = rows.text(Destination::Terminal { width });
        assert_eq!(text.lines().collect::<Vec<_>>(), expected, "\n{text}");
    }

    #[test]
    fn pipe_gets_all_columns_and_no_control_characters() {
        let mut rows = Rows::new(&["NAME", "COUNT"]).with_optional(&["COUNT"]);
        rows.push(["web".to_owned(), "2".to_owned()]);
        rows.push(["a\tb\u{1b}[31m".to_owned(), "0".to_owned()]);
        let expected = "NAME\tCOUNT\nweb\t2\na\u{fffd}b\u{fffd}[31m\t0\n";
        assert_eq!(rows.text(Destination::Pipe), expected);
    }

    #[test]
    fn table_wraps_sentences_but_no_words() {
        let expected = [
            "┌──────┬──────────────────────────────────┬────────────────────┐",
            "│ NAME ┆ MD5                              ┆ NOTE               │",
            "╞══════╪══════════════════════════════════╪════════════════════╡",
            "│ web  ┆ 0cc175b9c0f1b6a831c399e269772661 ┆ raises the timeout │",
            "│      ┆                                  ┆ for the sale       │",
            "│ db   ┆ 0cc175b9c0f1b6a831c399e269772661 ┆                    │",
            "└──────┴──────────────────────────────────┴────────────────────┘",
        ];
        assert_shown(&changes().with_optional(&["MD5"]), 64, &expected);
    }

    #[test]
    fn table_hides_only_as_many_columns_as_it_must() {
        let expected = [
            "┌──────┬─────────────────────────────────┐",
            "│ NAME ┆ NOTE                            │",
            "╞══════╪═════════════════════════════════╡",
            "│ web  ┆ raises the timeout for the sale │",
            "│ db   ┆                                 │",
            "└──────┴─────────────────────────────────┘",
            "note: no room for MD5; `| cat` shows all columns",
        ];
        assert_shown(&changes().with_optional(&["MD5", "NOTE"]), 50, &expected);
    }

    #[test]
    fn blank_columns_are_hidden_first() {
        let mut rows = Rows::new(&["NAME", "LISTENERS", "BYTES"]).with_optional(&["BYTES"]);
        rows.push(["web", "-", "2"].map(str::to_owned));
        let heading = |width| {
            let text = rows.text(Destination::Terminal { width });
            text.lines().nth(1).expect("a heading").to_owned()
        };
        assert_eq!(heading(28), "│ NAME ┆ LISTENERS ┆ BYTES │");
        assert_eq!(heading(27), "│ NAME ┆ BYTES │");
    }

    #[test]
    fn table_that_cannot_fit_becomes_records() {
        let expected = [
            "NAME web",
            "MD5  0cc175b9c0f1b6a831c399e269772661",
            "NOTE raises the timeout for the sale",
            "",
            "NAME db",
            "MD5  0cc175b9c0f1b6a831c399e269772661",
        ];
        assert_shown(&changes(), 50, &expected);
    }

    #[test]
    fn no_line_is_wider_than_the_terminal() {
        let mut rows = changes().with_optional(&["MD5"]);
        rows.push(["订单", MD5, &"大促期间提高超时".repeat(5)].map(str::to_owned));
        let cells = |c: char| if c >= '一' { 2 } else { 1 };
        for width in 20..140 {
            let text = rows.text(Destination::Terminal { width });
            let widest = text.lines().map(|line| line.chars().map(cells).sum::<u16>()).max();
            assert!(widest <= Some(width), "{width}:\n{text}");
        }
    }
}
