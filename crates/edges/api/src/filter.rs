//! Filter for lists of services and configs.

use std::sync::Arc;

/// Filter by group and name. An item must meet both conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// Exactly this group; `None` for all groups.
    pub(crate) group: Option<Arc<str>>,
    /// Text that the name or data id contains; empty for all.
    pub(crate) contains: Arc<str>,
}

impl Filter {
    pub(crate) fn matches(&self, group: &str, name: &str) -> bool {
        self.group.as_deref().is_none_or(|wanted| wanted == group) && name.contains(&*self.contains)
    }
}
