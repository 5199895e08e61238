//! Files with recorded output.

use std::{fs, path::Path};

/// Compares a golden file with the actual text. If `UPDATE_GOLDENFILES` is set, rewrites the file
/// instead.
///
/// # Panics
/// If the texts differ. The message shows the first different line.
#[track_caller]
pub fn golden(path: &Path, actual: &str) {
    let expected = fs::read_to_string(path).unwrap_or_default();
    if expected == actual {
        return;
    }
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        return fs::write(path, actual).expect("the golden file can be written");
    }
    panic!("{}:{}", path.display(), difference(&expected, actual));
}

/// Describes the first difference: its line, the step before it, and both texts.
fn difference(expected: &str, actual: &str) -> String {
    let mut lines = (expected.lines(), actual.lines());
    let (mut number, mut step) = (0, "");
    loop {
        number += 1;
        let (old, new) = (lines.0.next(), lines.1.next());
        if old != new || old.is_none() {
            let [old, new] = [old, new].map(|line| line.unwrap_or("(nothing)"));
            return format!(
                "{number} differs after `{step}`\n  expected: {old}\n  actual:   {new}\n\
                 UPDATE_GOLDENFILES=1 records the actual text. Whole text:\n{actual}"
            );
        }
        step = old.filter(|line| line.starts_with("> ")).unwrap_or(step);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_different_line_is_shown_with_its_step() {
        let text = difference("> a\n1\n> b\n2\n3\n", "> a\n1\n> b\n2\n");
        assert!(text.starts_with("5 differs after `> b`\n  expected: 3\n  actual:   (nothing)\n"));
    }
}
