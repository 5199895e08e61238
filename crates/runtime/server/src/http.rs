//! Client connections over HTTP/1 and HTTP/2, including gRPC.

mod activity;
pub(crate) mod body_budget;
pub(crate) mod connection;
mod driver;
mod grpc;
mod half_close;
pub(crate) mod listener;
mod long_query;
pub(crate) mod nacos_console;
pub(crate) mod origins;
pub(crate) mod plain;
mod protocol;
pub(crate) mod rejection;
pub(crate) mod request_body;
mod request_log;
mod reserve;
pub(crate) mod response_body;
mod socket;
pub(crate) mod starting;
mod stream;
pub(crate) mod web_console;
