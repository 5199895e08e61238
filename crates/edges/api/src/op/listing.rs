//! Leaves out of a list what its reader may not see. Each route with [`edge::Right::List`] needs
//! this.

use access::{Principal, Readable};
use config::ConfigKey;
use edge::Views;
use naming::ServiceKey;

/// The services and configs that a client may read.
pub(crate) struct Visibility(Readable);

impl Visibility {
    pub(crate) fn new(views: &dyn Views, principal: &Principal) -> Self {
        Self(views.access().readable(principal))
    }

    pub(crate) fn shows_config(&self, key: &ConfigKey) -> bool {
        self.0.has_config(&key.namespace, &key.group, &key.data_id)
    }

    pub(crate) fn shows_service(&self, key: &ServiceKey) -> bool {
        self.0.has_service(&key.namespace, &key.group, &key.name)
    }
}
