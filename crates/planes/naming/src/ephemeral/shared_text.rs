//! Deduplication of strings in records from other nodes.
//!
//! A decoded record has its own copy of each text. Local records share most of their texts: all
//! registrations of a service share its name, and all registrations of a client share its address.
//! Without sharing, a remote record would use twice the memory of a local one, and comparing keys
//! would require comparing texts.

use super::{Ephemeral, key::RegistrationKey};
use crate::{InstanceAddress, Registration, context::Context, model::share, view::Views};
use distro::{Message, Record};
use std::sync::Arc;

impl Ephemeral {
    /// Replaces the texts in a received message by shared copies.
    pub(crate) fn share_texts(
        &mut self,
        context: &mut Context,
        views: &mut Views,
        message: &mut Message<RegistrationKey, Registration>,
    ) {
        match message {
            Message::Delta { records, .. } => self.share_record_texts(context, views, records),
            // Records in these messages are not stored.
            Message::DeltaAck { .. }
            | Message::Digest { .. }
            | Message::Buckets { .. }
            | Message::Versions { .. }
            | Message::More { .. }
            | Message::Fetch { .. } => {}
        }
    }

    /// Replaces the texts in records by shared copies. Records are ordered by key, so adjacent ones
    /// have most in common.
    pub(crate) fn share_record_texts(
        &mut self,
        context: &mut Context,
        views: &mut Views,
        records: &mut [Record<RegistrationKey, Registration>],
    ) {
        let mut last = None;
        for Record { key, value, .. } in records {
            match last.as_ref().filter(|last: &&RegistrationKey| last.service == key.service) {
                Some(last) => key.service = last.service.clone(),
                None if value.is_some() => {
                    key.service = views.intern(context.time.now(), self.clock(), &key.service);
                    // `intern` may have created the service. Publishing removes it again if it
                    // stays empty.
                    context.changes_of(key.service.clone());
                }
                None => key.service = views.shared_key(&key.service),
            }
            self.share_key(context, key, last.as_ref());
            if let Some(instance) =
                value.as_mut().and_then(|value| Arc::get_mut(&mut value.instance))
            {
                share(&mut instance.ip, &key.address.ip);
                context.pool.share(instance);
            }
            last = Some(key.clone());
        }
    }

    pub(crate) fn share_key(
        &self,
        context: &mut Context,
        key: &mut RegistrationKey,
        last: Option<&RegistrationKey>,
    ) {
        if let Some((known, _)) = self.registrations.from(key).next()
            && known == key
        {
            *key = known.clone();
            return;
        }
        let near = last.filter(|last| last.client == key.client).cloned();
        let near = near.or_else(|| {
            let other = self.by_client.of_client(&key.client, None).next();
            other.cloned().map(Into::into)
        });
        if let Some(near) = &near {
            key.client = near.client.clone();
        }
        for address in near.iter().chain(last).map(|near| &near.address) {
            if *address == key.address {
                key.address = address.clone();
            }
            let Some(InstanceAddress { ip, cluster_name, .. }) = Arc::get_mut(&mut key.address)
            else {
                return;
            };
            share(ip, &address.ip);
            share(cluster_name, &address.cluster_name);
        }
        if let Some(address) = Arc::get_mut(&mut key.address) {
            context.pool.share_text(&mut address.cluster_name);
        }
    }
}
