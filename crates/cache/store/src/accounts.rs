//! Logins and users of Redis clients.
//!
//! The users belong to the access plane, and the store's thread never hashes a password. So the
//! store sends an [`AccountRequest`] to the node, where an [`AccountSession`] checks a password or
//! changes a user. Another such session sends all users and permissions to the store whenever they
//! change.

mod anonymous;
mod clients;
mod session;
mod user_change;

pub use anonymous::AnonymousUse;
pub(crate) use anonymous::{ANONYMOUS_USER, Unreported};
pub use session::{AccountInput, AccountOutput, AccountSession};

use base::Rng;
use edge::Password;
use keyspace::{ClientId, Rights};
use std::{collections::VecDeque, sync::Arc};

/// Default user name. `AUTH` uses it when the client sends only a password.
pub const DEFAULT_USER: &str = "default";

/// Stands for the client in a request that the store makes for itself. No connection has this id.
pub(crate) const STORE_ITSELF: ClientId = ClientId(0);

/// Error for a command that needs the users before the node has loaded them.
pub(crate) const STARTING: &str = "LOADING the node is starting: try again in a moment";

/// Beginning of the reason in `AccountReply::Failed` if a password was not tried.
const TOO_MANY_FAILURES: &str = "too many failed logins";

/// Request of a store to its node. The client waits for the [`AccountReply`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountRequest {
    /// Connection of the client.
    pub client: ClientId,
    /// Address of the client with its port.
    pub address: Arc<str>,
    /// The operation that the client has requested.
    pub operation: AccountOperation,
    /// The logged-in user, whose permissions the node checks again when it applies a change.
    pub authorization: Option<access::Authorization>,
}

/// Operation of an [`AccountRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccountOperation {
    /// Checks a password, for `AUTH` or `HELLO`.
    Login {
        /// Name of the user.
        user: String,
        /// Password that the client has sent.
        password: Password,
    },
    /// Creates or changes a user, for `ACL SETUSER`.
    SetUser {
        /// Name of the user.
        name: Arc<str>,
        /// Valid ACL rules, without the rule that adds a password.
        rules: Vec<String>,
        /// Password to add after the rules are applied.
        password: Option<Password>,
    },
    /// Removes the users with these names one after another, for `ACL DELUSER`.
    RemoveUsers(Vec<Arc<str>>),
}

/// Answer to an [`AccountRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccountReply {
    /// The password is correct. Contains the name of the user.
    Right {
        /// Name of the user.
        user: Arc<str>,
        /// Revision of the node's users and permissions when the password check ended.
        revision: base::Revision,
    },
    /// The user is unknown or the password is wrong.
    Wrong,
    /// The `ACL SETUSER` or `ACL DELUSER` has succeeded, and its changes are committed.
    Changed {
        /// Number of users that were changed or removed.
        users: usize,
        /// Users and permissions after the change. The store needs them before it runs the client's
        /// next command.
        view: Arc<access::View>,
    },
    /// The node is starting and has not loaded the users yet. The client receives the error
    /// `LOADING`, which makes Redis client libraries retry.
    Starting,
    /// The request has failed for this reason.
    Failed(String),
}

/// What a store knows about users, and what it asks its node about them.
pub(crate) struct Accounts {
    /// See [`crate::Facts::cache`].
    cache: Arc<str>,
    view: Option<Arc<access::View>>,
    /// Logins and changes of users that have not been sent to the node yet.
    requests: VecDeque<AccountRequest>,
    /// Reports that have not been sent to the node yet.
    anonymous_uses: VecDeque<AnonymousUse>,
    /// Source of `ACL GENPASS`. No other reply reveals its numbers.
    passwords: Rng,
}

impl Accounts {
    pub fn new(cache: Arc<str>, passwords: Rng) -> Self {
        Self {
            cache,
            view: None,
            requests: VecDeque::new(),
            anonymous_uses: VecDeque::new(),
            passwords,
        }
    }

    /// Users and permissions, once they are known.
    pub fn view(&self) -> Option<&Arc<access::View>> {
        self.view.as_ref()
    }

    /// Returns false if the view is outdated. Views come from two sessions on the node, so they can
    /// overtake each other.
    pub fn update(&mut self, view: Arc<access::View>) -> bool {
        let is_current = self.view().is_none_or(|known| known.revision <= view.revision);
        if is_current {
            self.view = Some(view);
        }
        is_current
    }

    /// Rights of a user. `None` if the user does not exist or is disabled.
    pub fn rights(&self, user: &str) -> Option<Arc<Rights>> {
        edge::cache_rights(self.view()?, &self.cache, user)
    }

    pub fn ask_node(&mut self, request: AccountRequest) {
        self.requests.push_back(request);
    }

    pub fn take_request(&mut self) -> Option<AccountRequest> {
        self.requests.pop_front()
    }

    /// A random password in hexadecimal digits, with at least this many bits.
    pub fn generate_password(&mut self, bits: usize) -> Vec<u8> {
        let digit = |_| b"0123456789abcdef"[self.passwords.below(16) as usize];
        (0..bits.div_ceil(4)).map(digit).collect()
    }
}
