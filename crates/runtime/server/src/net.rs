//! What all ports share: listening, accepting, dialling and addresses.

pub(crate) mod accept;
pub(crate) mod dialer;
pub(crate) mod listen;
pub(crate) mod own_address;
pub(crate) mod resolver;
