//! Keeps the planted bugs in step with the code. `cargo xtask mutate` runs rarely, so it would notice a change too late.

use super::{Finding, workspace::Workspace};
use crate::mutate::{MUTATIONS, Mutation};

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    MUTATIONS.iter().filter_map(|mutation| check_one(workspace, mutation)).collect()
}

fn check_one(workspace: &Workspace, mutation: &Mutation) -> Option<Finding> {
    let Mutation { name, file, text, test: (test_file, test), .. } = *mutation;
    let count =
        |file: &str, text| workspace.files.get(file).map_or(0, |it| it.matches(text).count());
    let what = match count(file, text) {
        1 if count(&format!("crates/lab/sim/tests/{test_file}.rs"), test) > 0 => return None,
        1 => format!("the test of the mutation `{name}` does not exist"),
        count => format!("the text of the mutation `{name}` occurs {count} times in {file}"),
    };
    Some(Finding {
        path: "xtask/src/mutate/list.rs".to_owned(),
        line: 1,
        what,
        why: "a bug that cannot be planted proves nothing",
        what_to_do: "adapt the mutation, and run `cargo xtask mutate NAME`",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_must_occur_once_and_test_must_exist() {
        let mutation = &MUTATIONS[0];
        let is_reported = |count, test: &str| {
            let test = (format!("crates/lab/sim/tests/{}.rs", mutation.test.0), test.to_owned());
            let files = [(mutation.file.to_owned(), mutation.text.repeat(count)), test];
            check_one(&Workspace::new(files.into()), mutation).is_some()
        };
        assert_eq!([0, 1, 2].map(|count| is_reported(count, mutation.test.1)), [true, false, true]);
        assert!(is_reported(1, ""));
    }
}
