use super::*;

/// Entries from the format samples of old releases, each followed by its command in this one.
const RETIRED: &str = include_str!("retired.txt");

fn command_of(era: Era, entry: &[u8]) -> Result<Command, String> {
    let translated = translate(era, entry)?.expect("a config command").entry;
    let (_, logged): ([u8; 5], LoggedCommand) = take(&mut &translated[..])?;
    Ok(logged.try_into()?)
}

#[test]
fn retired_commands_keep_their_values() {
    for sample in RETIRED.trim().split("\n\n") {
        let (input, expected) = sample.split_once("\n= ").expect("a command");
        let (era, hex) = input.split_once(' ').expect("an era");
        let eras = [Era::RedbLog, Era::ShortPatches, Era::Appending];
        let era = eras.into_iter().find(|it| format!("{it:?}") == era).expect("a known era");
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex");
        let entry: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
        assert_eq!(format!("{:?}", command_of(era, &entry).expect(hex)), expected);
    }
}

#[test]
fn unknown_or_longer_commands_are_refused() {
    // An empty import of history, in format 2.
    assert!(command_of(Era::RedbLog, &[2, 1, 2, 3, 0, 7, 0]).is_ok());
    assert_eq!(
        command_of(Era::RedbLog, &[2, 1, 2, 3, 0, 7, 0, 0]),
        Err("it has trailing bytes".into())
    );
    assert_eq!(
        command_of(Era::RedbLog, &[2, 1, 2, 3, 0, 9, 0]),
        Err("its command is unknown".into())
    );
}
