//! Nacos's formats: how requests are parsed, and how responses and errors are written.

pub(crate) mod api;
pub(crate) mod dates;
pub(crate) mod error;
pub(crate) mod form;
pub(crate) mod json;
pub(crate) mod login_errors;
pub(crate) mod multipart;
pub(crate) mod paging;
pub(crate) mod payload;
pub(crate) mod request_json;
pub(crate) mod response;
pub(crate) mod service_info;
