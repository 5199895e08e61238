//! Recorded rows of the state tables.

use crate::{
    Command,
    edit::Edit,
    format::{LoggedCommand, rows},
};
use testkit::{Format, decode_row, encode_row, samples};

#[test]
fn rows_keep_their_encoding() {
    let format: Format<Edit> = Format {
        name: "rows",
        version_at: 0,
        encode: |edit| encode_row(edit.row()),
        decode: |bytes| rows::read(&decode_row(bytes)),
    };
    let mut edits: Vec<Edit> = samples().into_iter().map(Edit::SetRevision).collect();
    edits.extend(samples().into_iter().map(Edit::SetTokenKey));
    edits.extend(samples().into_iter().map(Edit::SetRetiredKeys));
    edits.extend(samples().into_iter().map(Edit::SetLastBackup));
    edits.extend(samples().into_iter().map(|(name, user)| Edit::PutUser(name, user)));
    edits.extend(samples().into_iter().map(|(user, role)| Edit::Grant { user, role }));
    edits.extend(samples().into_iter().map(|(role, permission)| Edit::Permit(role, permission)));
    edits.extend(samples().into_iter().map(|(id, namespace)| Edit::PutNamespace(id, namespace)));
    edits.extend(
        samples().into_iter().map(|(id, level)| Edit::SetConfigConsistency(id, Some(level))),
    );
    edits.extend(samples().into_iter().map(|(user, origin)| Edit::SetOrigin(user, Some(origin))));
    edits.extend(samples().into_iter().map(|id| Edit::SetProtected(id, true)));
    edits.extend(samples().into_iter().map(|(user, by)| Edit::SetTokenCreator(user, Some(by))));
    edits.extend(samples().into_iter().map(Edit::SetContinuousBackup));
    format.check(env!("CARGO_MANIFEST_DIR"), &edits);
}

#[test]
fn every_layout_survives_its_conversion() {
    for layout in samples::<LoggedCommand>() {
        let command = Command::from(layout);
        assert_eq!(Command::from(LoggedCommand::from(command.clone())), command);
    }
}
