//! Scripts, explanations, permissions and limits.

mod alerting;
mod explanation;
pub(crate) mod fake;
mod fake_cache;
mod fake_provider;
mod fake_review;
mod fake_shards;
mod instance_lists;
mod limits;
mod links;
mod permissions;
mod scrape;
mod scripts;
mod shard_warnings;
