//! TLS for the server and the command line client: reads PEM files and opens outgoing connections.
#![forbid(unsafe_code)]

mod connector;
mod pem;

pub use connector::{ClientIdentity, TlsClient};
pub use pem::{Identity, TlsError, read_private_key, read_roots};
