//! Keeps the planted bugs in step with the code. `cargo xtask mutate` runs rarely, so it would
//! notice a change too late.

use super::{Finding, workspace::Workspace};
use crate::mutate::{Mutation, mutations};

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    mutations().filter_map(|mutation| check_one(workspace, mutation)).collect()
}

fn check_one(workspace: &Workspace, mutation: &Mutation) -> Option<Finding> {
    let (name, (test_file, test)) = (mutation.name, mutation.test.source());
    let count =
        |file: &str, text| workspace.files.get(file).map_or(0, |it| it.matches(text).count());
    let mut counts = mutation.edits.iter().map(|edit| (edit.file, count(edit.file, edit.text)));
    let what = match counts.find(|(_, count)| *count != 1) {
        Some((file, count)) => {
            format!("a text of the mutation `{name}` occurs {count} times in {file}")
        }
        None if count(&test_file, test) > 0 => return None,
        None => format!("the test of the mutation `{name}` does not exist"),
    };
    Some(Finding {
        path: "xtask/src/mutate.rs".to_owned(),
        line: 1,
        what,
        why: "a bug that cannot be planted proves nothing",
        what_to_do: "adapt the mutation in xtask/src/mutate/, and run `cargo xtask mutate NAME`",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_must_occur_once_and_test_must_exist() {
        let mutation = mutations().next().unwrap();
        let (edit, (test_file, test)) = (&mutation.edits[0], mutation.test.source());
        let is_reported = |count, test: &str| {
            let test = (test_file.clone(), test.to_owned());
            let files = [(edit.file.to_owned(), edit.text.repeat(count)), test];
            check_one(&Workspace::new(files.into()), mutation).is_some()
        };
        assert_eq!([0, 1, 2].map(|count| is_reported(count, test)), [true, false, true]);
        assert!(is_reported(1, ""));
    }
}
