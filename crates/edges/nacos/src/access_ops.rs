//! Operations on users and namespaces, one file each.

mod account_search;
mod accounts;
mod administrator;
mod login;
mod namespaces;
mod outcome;

pub(crate) use account_search::SearchAccounts;
pub(crate) use accounts::{ChangeAccount, ListAccounts};
pub(crate) use administrator::CreateAdministrator;
pub(crate) use login::LogIn;
pub(crate) use namespaces::{ChangeNamespace, ListNamespaces};
