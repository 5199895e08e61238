//! Likely mistakes of a new user lead to the right command.

use crate::harness::Home;
use std::io::{BufRead, BufReader};

#[test]
fn lab_run_with_a_group_lists_its_stories() {
    let (code, _, errors) = Home::new().run("lab run gossip");
    assert!(code == 3 && errors.contains("rumour, join-and-fail"), "{errors}");
    assert!(!errors.contains("paxos"), "{errors}");
}

#[test]
fn config_put_with_text_as_its_file_points_to_the_option() {
    let (code, _, errors) = Home::new().run("config put app.properties a=1");
    assert!(code == 2 && errors.contains("--content"), "{errors}");
}

#[test]
fn config_put_without_input_says_what_it_waits_for() {
    let home = Home::new();
    let mut put = home.command("config put app.yaml").spawn().expect("it starts");
    let mut notice = String::new();
    let read = BufReader::new(put.stderr.take().expect("a pipe")).read_line(&mut notice);
    put.kill().expect("it still waits");
    put.wait().expect("it ends");
    read.expect("text");
    assert!(notice.contains("standard input") && notice.contains("name a file"), "{notice}");
}

#[test]
fn help_groups_the_commands_and_fits_the_terminal() {
    let output = Home::new().command("--help").env("COLUMNS", "80").output().expect("it runs");
    let help = String::from_utf8(output.stdout).expect("text");
    assert!(help.contains("Try it:\n  dev "), "{help}");
    assert!(help.lines().all(|line| line.chars().count() <= 80), "{help}");
}
