//! The logins on which a gRPC connection rests. Its pushes and instances need no further request,
//! so they are checked again whenever the accounts change.

use access::{Action, LoginStatus, Resource, VerifiedLogin, View};
use std::sync::Arc;

#[derive(Debug, Default)]
pub(crate) struct Logins {
    /// The newest login of each user, and the worst status that it has had. An SDK has one.
    users: Vec<(VerifiedLogin, LoginStatus)>,
    /// The accounts at the last review.
    reviewed: Option<Arc<View>>,
    has_lost_permission: bool,
}

impl Logins {
    /// Notes a login that is valid in `view`.
    pub(crate) fn record(&mut self, view: &Arc<View>, login: &VerifiedLogin) {
        self.reviewed.get_or_insert_with(|| Arc::clone(view));
        self.users.retain(|(known, _)| known.authorization.user != login.authorization.user);
        self.users.reserve_exact(1);
        self.users.push((login.clone(), LoginStatus::Valid));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.users.is_empty()
    }

    pub(crate) fn users(&self) -> impl Iterator<Item = &Arc<str>> {
        self.users.iter().map(|(login, _)| &login.authorization.user)
    }

    /// Returns the worst status. It improves only with a new login, although the tables forget an
    /// ended session.
    pub(crate) fn review(&mut self, view: &Arc<View>, now_unix_ms: u64) -> LoginStatus {
        if let Some(earlier) = self.reviewed.replace(Arc::clone(view))
            && !Arc::ptr_eq(&earlier, view)
            && self.users().any(|user| view.has_lost_permission(&earlier, user))
        {
            self.has_lost_permission = true;
        }
        let mut worst = LoginStatus::Valid;
        for (login, status) in &mut self.users {
            *status = view.login_status(login, now_unix_ms).max(*status);
            worst = worst.max(*status);
        }
        worst
    }

    /// Whether a review has found a lost permission. That stays so while `has_calls`, because those
    /// may have been admitted before.
    pub(crate) fn take_loss(&mut self, has_calls: bool) -> bool {
        let has_lost = self.has_lost_permission;
        self.has_lost_permission &= has_calls;
        has_lost
    }

    /// Whether any of the users has a permission.
    pub(crate) fn allow(&self, view: &View, action: Action, resource: &Resource) -> bool {
        self.users.iter().any(|(login, _)| {
            view.allows(&login.authorization.principal(), action, resource).is_ok()
        })
    }
}
