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

    #[test]
    fn check_does_not_depend_on_earlier_names(
        patterns in vec("[aéè*]{1,4}", 1..4),
        names in vec("[aéè]{0,4}", 1..20),
    ) {
        let mut view = view(&company()).clone();
        let granted = patterns.iter().map(|it| permission(&format!("dev:g:naming/{it}"), "r"));
        view.permissions.insert("devs".into(), granted.collect());
        let who = Principal::User("dev".into());
        let readable = view.readable(&who);
        for name in &names {
            let allowed = view.allows(&who, Action::Read, &resource(0, "dev", "g", name));
            prop_assert_eq!(readable.has_service("dev", "g", name), allowed.is_ok());
        }
    }

    #[test]
    fn allows_all_agrees_with_allows(
        granted in vec((PATTERN, "r|w|rw"), 0..6),
        keys in vec((0..5_u8, "public|dev", "g|h", "[ab]{1,2}"), 1..4),
    ) {
        let mut view = view(&company()).clone();
        let granted = granted.iter().map(|(resource, action)| permission(resource, action));
        view.permissions.insert("devs".into(), granted.collect());
        let resources = keys.iter().map(|(kind, id, group, name)| resource(*kind, id, group, name));
        // Repeats a few resources, because many different ones are hardly ever all allowed.
        let resources: Vec<_> = resources.cycle().take(20).collect();
        let users = ["nacos", "dev", "guest", "removed"].map(|it| Principal::User(it.into()));
        for who in users.iter().chain(&[Principal::Anonymous, Principal::Open, Principal::Guest]) {
            for action in [Action::Read, Action::Write] {
                let expected = resources.iter().try_for_each(|it| view.allows(who, action, it));
                prop_assert_eq!(view.allows_all(who, action, &resources), expected);
            }
        }
    }
}

fn resource(kind: u8, namespace: &str, group: &str, name: &str) -> Resource {
    let (namespace, group, name) = (namespace.into(), group.into(), name.into());
    match kind {
        0 | 1 => Resource::Service { namespace, group, name },
        2 | 3 => Resource::Config { namespace, group, data_id: name },
        _ => Resource::Lock(name),
    }
}
