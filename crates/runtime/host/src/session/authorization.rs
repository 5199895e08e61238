//! Whether the log entry of a request names its user.

use crate::ViewStore;
use edge::{Request, Views};

/// A node without `auth = on` lets anybody write configs, so it names no user for such a write.
/// The config plane then rejects the write if its namespace is protected.
pub(super) fn vouches_for_user(views: &ViewStore, request: &Request) -> bool {
    let Request::Config(request) = request.unconditional() else { return true };
    if views.requires_login() {
        return true;
    }
    // These are for administrators, whose role must still be checked again.
    match request {
        config::Request::SetRetention { .. } => true,
        config::Request::Write(write) if write.review == config::Review::Direct => {
            match write.action {
                config::Action::Purge { .. } => true,
                config::Action::RecordPast(_) => {
                    let access = views.access();
                    !write.keys().any(|key| access.is_protected(&key.namespace))
                }
                _ => false,
            }
        }
        _ => false,
    }
}
