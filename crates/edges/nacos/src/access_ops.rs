//! Operations on users and namespaces, one file each.

pub(crate) mod account_search;
pub(crate) mod accounts;
pub(crate) mod administrator;
pub(crate) mod login;
pub(crate) mod namespaces;
mod outcome;
