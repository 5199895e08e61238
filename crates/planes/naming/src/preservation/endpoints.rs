//! An index of registrations by IP address and port.

use crate::RegistrationKey;
use std::{collections::BTreeSet, sync::Arc};

/// Port and IP address: one listening process, in whichever service.
pub(crate) type Endpoint = (u16, Arc<str>);

pub(crate) fn endpoint(key: &RegistrationKey) -> Endpoint {
    (key.address.port, key.address.ip.clone())
}

#[derive(Debug, Default)]
pub(crate) struct EndpointIndex(BTreeSet<(Endpoint, RegistrationKey)>);

impl EndpointIndex {
    pub(crate) fn insert(&mut self, key: &RegistrationKey) {
        self.0.insert((endpoint(key), key.clone()));
    }

    pub(crate) fn remove(&mut self, key: &RegistrationKey) {
        if !self.0.is_empty() {
            self.0.remove(&(endpoint(key), key.clone()));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn at(&self, endpoint: Endpoint) -> impl Iterator<Item = &RegistrationKey> {
        let rest = self.0.range((endpoint.clone(), RegistrationKey::first())..);
        rest.take_while(move |(other, _)| *other == endpoint).map(|(_, key)| key)
    }
}
