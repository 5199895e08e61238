//! Tests of whole stores.

mod cluster;
mod host;
mod limits;
mod logins;
mod pipelines;
mod replication;
mod rights;
mod script_limits;
mod web_pages;
