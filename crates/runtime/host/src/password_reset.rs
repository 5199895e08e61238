//! Reset of a lost administrator password by anyone who can write the data directory.
//!
//! `trine user reset` must not change the node's Raft log directly, because the log belongs to the
//! whole cluster. So the command writes a file into the data directory. The running node proposes
//! the change as if a client had requested it, retries until the change is applied, and then
//! removes the file.

use crate::{BCRYPT_COST, hash_password};
use access::{ADMINISTRATOR_ROLE, Change};
use base::RequestId;
use edge::{Request, Right};
use node::{Input, NO_CLIENT};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Request to make a user an administrator with a new password.
#[derive(Serialize, Deserialize)]
pub struct PasswordReset {
    pub user: Arc<str>,
    password_hash: Arc<str>,
}

impl PasswordReset {
    /// Name of the file in the data directory.
    pub const FILE: &str = "password-reset.json";

    /// # Errors
    /// If the name or the password is invalid.
    pub fn new(user: &str, password: &str, salt: [u8; 16]) -> Result<Self, String> {
        access::check_new_password(password, access::PASSWORD_CHARS_MIN)?;
        let password_hash = hash_password(password, BCRYPT_COST, salt);
        let reset = Self { user: user.into(), password_hash };
        reset.check()?;
        Ok(reset)
    }

    /// Content of the file.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("texts")
    }

    /// # Errors
    /// If the content is damaged, or the name is invalid.
    pub fn decode(content: &[u8]) -> Result<Self, String> {
        let reset: Self = serde_json::from_slice(content).map_err(|error| error.to_string())?;
        reset.check()?;
        Ok(reset)
    }

    /// The request for the next change that the reset needs; `None` if it is complete.
    pub(crate) fn next_request(&self, access: &access::View) -> Option<Input> {
        let Self { user, password_hash } = self;
        let (name, password_hash) = (Arc::clone(user), Arc::clone(password_hash));
        let change = match access.password_hash(user) {
            None => Change::CreateUser { name, password_hash },
            // An external user cannot have a password, so a local one replaces it.
            Some(_) if !access.is_local(user) => Change::RemoveUser { name },
            Some(current) if *current != *password_hash => {
                Change::reset_password(name, password_hash)
            }
            Some(_) if !access.is_administrator(user) => {
                Change::Grant { user: name, role: ADMINISTRATOR_ROLE.into() }
            }
            Some(_) => return None,
        };
        let request = Request::Access(access::Request::Change(change));
        let audit = request.audit_event("(data directory)", "", &Right::Everyone);
        // The node's own proposals have the id 0, and must not take this event.
        let id = RequestId(1);
        Some(Input::Request { from: NO_CLIENT, id, request, authorization: None, audit })
    }

    fn check(&self) -> Result<(), String> {
        let (name, password_hash) = (self.user.clone(), self.password_hash.clone());
        access::check_change(&Change::CreateUser { name, password_hash })
    }
}
