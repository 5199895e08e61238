//! The services and configs that a principal may read, for requests that check many of them.

use crate::{
    Action, Denied, PUBLIC_NAMESPACE, Principal, Resource, View,
    allow::Scope,
    pattern_set::{PatternSet, Position},
};
use std::cell::RefCell;

/// Fewer resources are checked one by one, which costs less than preparing the permissions.
const PREPARED_CHECKS_MIN: usize = 8;

/// Decides like [`View::allows`], but the cost of a check does not grow with the number of
/// permissions. Checks are fastest in the order of namespace, group and name.
#[derive(Debug)]
pub struct Readable(Option<[Names; 2]>);

impl View {
    /// Prepares the read permissions of a principal for many checks.
    #[must_use]
    pub fn readable(&self, principal: &Principal) -> Readable {
        Readable(self.prepare(principal, Action::Read))
    }

    /// Checks an action on each resource, like [`Self::allows`]. The cost is the sum of the numbers
    /// of permissions and of services or configs, not their product.
    ///
    /// # Errors
    /// The reason why the action is denied on the first such resource.
    pub fn allows_all(
        &self,
        principal: &Principal,
        action: Action,
        resources: &[Resource],
    ) -> Result<(), Denied> {
        let are_many = resources.len() >= PREPARED_CHECKS_MIN;
        let prepared = if are_many { self.prepare(principal, action) } else { None };
        let mut rest =
            resources.iter().filter(|it| !prepared.as_ref().is_some_and(|names| covers(names, it)));
        rest.try_for_each(|it| self.allows(principal, action, it))
    }

    /// The patterns for services and for configs. `None` if the principal needs no permissions.
    fn prepare(&self, principal: &Principal, action: Action) -> Option<[Names; 2]> {
        let (mut services, mut configs) = (Names::new("naming"), Names::new("config"));
        match principal {
            Principal::Open | Principal::Guest => return None,
            Principal::User(user) if self.is_administrator(user) => return None,
            Principal::User(user) if self.users.contains_key(user) => {
                for scope in self.scopes(user, action) {
                    if let Scope::Services(pattern) | Scope::Nacos(pattern) = scope {
                        services.add(pattern);
                    }
                    if let Scope::Configs(pattern) | Scope::Nacos(pattern) = scope {
                        configs.add(pattern);
                    }
                }
            }
            Principal::User(_) | Principal::Anonymous => {}
        }
        Some([services, configs])
    }
}

/// Whether the resource is a service or a config that one of the patterns matches.
fn covers([services, configs]: &[Names; 2], resource: &Resource) -> bool {
    match resource {
        Resource::Service { namespace, group, name } => services.has(namespace, group, name),
        Resource::Config { namespace, group, data_id } => configs.has(namespace, group, data_id),
        _ => false,
    }
}

impl Readable {
    #[must_use]
    pub fn has_service(&self, namespace: &str, group: &str, name: &str) -> bool {
        self.0.as_ref().is_none_or(|[services, _]| services.has(namespace, group, name))
    }

    #[must_use]
    pub fn has_config(&self, namespace: &str, group: &str, data_id: &str) -> bool {
        self.0.as_ref().is_none_or(|[_, configs]| configs.has(namespace, group, data_id))
    }
}

/// The patterns for one type of resource.
#[derive(Debug)]
struct Names {
    kind: &'static str,
    patterns: PatternSet,
    last_group: RefCell<Option<Group>>,
    /// Only saves an allocation for each check.
    position: RefCell<Position>,
}

/// What the next check in the same group can reuse.
#[derive(Debug)]
struct Group {
    namespace: String,
    name: String,
    /// The position after `NAMESPACE:GROUP:TYPE/`.
    start: Position,
    last_name: Vec<u8>,
    /// The position after the first `shared_len` bytes of `last_name`.
    shared: Position,
    shared_len: usize,
}

impl Group {
    /// Moves `shared` over the beginning that `name` has in common with the last name, and returns
    /// the rest. In a sorted list, little is left.
    fn skip_shared<'a>(&mut self, patterns: &PatternSet, name: &'a [u8]) -> &'a [u8] {
        let len = self.last_name.iter().zip(name).take_while(|(last, new)| last == new).count();
        if len < self.shared_len {
            self.shared.copy_from(&self.start);
            self.shared_len = 0;
        }
        patterns.advance(&mut self.shared, &name[self.shared_len..len]);
        self.shared_len = len;
        name.clone_into(&mut self.last_name);
        &name[len..]
    }
}

impl Names {
    fn new(kind: &'static str) -> Self {
        let patterns = PatternSet::default();
        Self { kind, patterns, last_group: RefCell::default(), position: RefCell::default() }
    }

    fn add(&mut self, pattern: &str) {
        let namespace = if pattern.starts_with(':') { PUBLIC_NAMESPACE } else { "" };
        self.patterns.insert(namespace.bytes().chain(pattern.bytes()));
    }

    fn has(&self, namespace: &str, group: &str, name: &str) -> bool {
        let (mut last, mut position) = (self.last_group.borrow_mut(), self.position.borrow_mut());
        last.take_if(|last| last.namespace != namespace || last.name != group);
        let last = last.get_or_insert_with(|| self.enter(namespace, group));
        let rest = last.skip_shared(&self.patterns, name.as_bytes());
        position.copy_from(&last.shared);
        self.patterns.advance(&mut position, rest);
        self.patterns.matches(&position)
    }

    fn enter(&self, namespace: &str, group: &str) -> Group {
        let mut start = self.patterns.start();
        for part in [namespace, ":", group, ":", self.kind, "/"] {
            self.patterns.advance(&mut start, part.as_bytes());
        }
        let mut shared = Position::default();
        shared.copy_from(&start);
        let (namespace, name) = (namespace.to_owned(), group.to_owned());
        Group { namespace, name, start, last_name: Vec::new(), shared, shared_len: 0 }
    }
}
