//! Operations on the registry, one file each, with all their request formats.

pub(crate) mod batch;
pub(crate) mod beat;
pub(crate) mod catalog;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod deregister;
pub(crate) mod fields;
pub(crate) mod fuzzy_watch;
pub(crate) mod health;
pub(crate) mod instance_detail;
pub(crate) mod instance_edit;
pub(crate) mod metadata_batch;
pub(crate) mod metrics;
pub(crate) mod operator;
pub(crate) mod prometheus;
pub(crate) mod query_service;
mod refusal_text;
pub(crate) mod register;
pub(crate) mod service;
pub(crate) mod service_clients;
pub(crate) mod service_detail;
pub(crate) mod service_list;
pub(crate) mod subscribe;
pub(crate) mod subscribers;
pub(crate) mod switches;
