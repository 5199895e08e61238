//! Filter for lists of services and configs.

use crate::search::Needle;
use std::sync::Arc;

/// Filter by group and name. An item must meet both conditions.
#[derive(Debug)]
pub(crate) struct Filter {
    /// Exactly this group; `None` for all groups.
    pub(crate) group: Option<Arc<str>>,
    /// Text that the name or data id contains; empty for all.
    pub(crate) contains: Needle,
}

impl Filter {
    pub(crate) fn matches(&self, group: &str, name: &str) -> bool {
        self.group.as_deref().is_none_or(|wanted| wanted == group) && self.contains.is_in(name)
    }
}
