//! Skills. A skill is a zip file that contains a `SKILL.md`. It has versions, and a label such as
//! `latest` points to a version.
//!
//! | group | data id | content |
//! |---|---|---|
//! | `skill-versions` | `NAME` | index: description, versions, labels |
//! | `skill-archives` | `NAME:VERSION` | zip file with the folder `NAME/`, in Base64 |
//!
//! This layout differs from that of Nacos. Clients are not affected, because they read skills only
//! through the API.

pub(crate) mod download;
pub(crate) mod edit;
mod index;
mod manifest;
pub(crate) mod show;
pub(crate) mod upload;
