//! Scripts, explanations, permissions and limits.

mod explanation;
mod fake;
mod fake_cache;
mod limits;
mod permissions;
mod scripts;
