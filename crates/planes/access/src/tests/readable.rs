//! Lists show exactly what single reads allow.

use super::{company, permission, view};
use crate::{Action, Principal, Resource};
use proptest::{collection::vec, prelude::*};

const PATTERN: &str =
    r"(approve/)?(|public|dev|p\*|\*):(g|h|\*):(naming|config|\*)/[ab*]{1,3}|\*|dev:\*";

proptest! {
    #[test]
    fn readable_agrees_with_allows(
        granted in vec((PATTERN, "r|w|rw"), 0..6),
        keys in vec(("public|dev", "g|h", "[ab]{1,2}"), 1..8),
    ) {
        let mut view = view(&company()).clone();
        let granted = granted.iter().map(|(resource, action)| permission(resource, action));
        view.permissions.insert("devs".into(), granted.collect());
        let users = ["nacos", "dev", "guest", "removed"].map(|it| Principal::User(it.into()));
        for who in users.iter().chain(&[Principal::Anonymous, Principal::Open, Principal::Guest]) {
            let readable = view.readable(who);
            let allows = |resource| view.allows(who, Action::Read, &resource).is_ok();
            for (id, group, name) in &keys {
                let (id, group, name) = (id.as_str(), group.as_str(), name.as_str());
                let service = Resource::Service { namespace: id.into(), group: group.into(), name: name.into() };
                prop_assert_eq!(readable.has_service(id, group, name), allows(service));
                let config = Resource::Config { namespace: id.into(), group: group.into(), data_id: name.into() };
                prop_assert_eq!(readable.has_config(id, group, name), allows(config));
            }
        }
    }
}
