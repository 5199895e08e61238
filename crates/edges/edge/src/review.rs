//! Lets the rules of the config plane's review read the users and permissions of the access plane.

use access::{Action, Principal, Resource};
use config::{Authority, ConfigKey, Person, Privilege};

/// The node enforces the review with it, and edges use it to show what a user may do.
#[derive(Clone, Copy, Debug)]
pub struct ReviewAuthority<'a>(pub &'a access::View);

impl Authority for ReviewAuthority<'_> {
    fn is_protected(&self, namespace: &str) -> bool {
        self.0.is_protected(namespace)
    }

    fn is_administrator(&self, user: &str) -> bool {
        self.0.is_administrator(user)
    }

    fn allows(&self, user: &str, privilege: Privilege, key: &ConfigKey) -> bool {
        let ConfigKey { namespace, group, data_id } = key.clone();
        let action = match privilege {
            Privilege::Read => Action::Read,
            Privilege::Write => Action::Write,
            Privilege::Approve => {
                return self.0.allows_approval(user, &namespace, &group, &data_id);
            }
            Privilege::WriteDirectly => {
                return self.0.allows_direct_write(user, &namespace, &group, &data_id);
            }
        };
        let resource = Resource::Config { namespace, group, data_id };
        self.0.allows(&Principal::User(user.into()), action, &resource).is_ok()
    }

    fn person(&self, user: &str) -> Option<Person> {
        self.0.person(user).map(|access::Person { name, id }| Person { name, id })
    }
}
