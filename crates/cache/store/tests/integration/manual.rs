//! Checks that the manual lists the commands that the server supports.

use std::{fs, path::Path};

const START: &str = "<!-- commands -->\n";
const END: &str = "<!-- /commands -->";

/// With `UPDATE_GOLDENFILES=1`, the test writes the current tables into the manual.
#[test]
fn manual_lists_all_commands() {
    for page in ["docs/reference/cache.md", "docs/zh/reference/cache.md"] {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(page);
        let text = fs::read_to_string(&path).expect("the page exists");
        let (before, rest) = text.split_once(START).expect("the page has a table");
        let (_, after) = rest.split_once(END).expect("the table ends");
        testkit::golden(&path, &format!("{before}{START}{}{END}{after}", store::command_table()));
    }
}
