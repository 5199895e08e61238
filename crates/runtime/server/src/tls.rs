//! TLS for clients and between nodes. Configurations are reloaded when their files change.

pub(crate) mod acceptor;
pub(crate) mod reload;
mod validity;

pub use ::tls::TlsError;
pub(crate) use ::tls::{Identity, read_roots};
pub(crate) use validity::Validity;
