//! Tells the user who runs the migration which password is valid afterwards. This user can exist on
//! both servers, with different passwords.

use super::note;
use crate::{
    client::{Call, Client},
    problem::Failure,
};
use api_types::Me;
use migrate::{Difference, Item, State};

/// Prints a note if the logged-in user has a different password on the old server. `planned` are
/// the items that were to be copied, and `left` are the differences that remain after the copy.
/// Overwriting the password does not invalidate the login token, so the migration can continue.
pub(super) async fn explain(
    client: &Client,
    planned: &[Difference],
    left: &[Difference],
) -> Result<(), Failure> {
    let Me { user: Some(user), .. } = client.call(Call::get(&["v1", "me"])).await? else {
        return Ok(());
    };
    let has_other_password = |all: &[Difference]| {
        let item = Item::User(user.clone());
        all.iter().any(|one| one.item == item && matches!(one.state, State::Differs(_)))
    };
    if has_other_password(left) {
        note(&format!(
            "{user} keeps the password of this cluster; --overwrite copies the one of the source"
        ));
    } else if has_other_password(planned) {
        note(&format!(
            "{user} now has the password of the source: use it for the next `trine login`"
        ));
    }
    Ok(())
}
