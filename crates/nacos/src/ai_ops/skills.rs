//! Skills: zip files with a `SKILL.md`, in versions that labels can name.
//!
//! | group | data id | content |
//! |---|---|---|
//! | `skill-versions` | `NAME` | index: description, versions, labels |
//! | `skill-archives` | `NAME:VERSION` | zip file with the folder `NAME/`, in Base64 |
//!
//! This layout differs from that of Nacos, whose clients read skills only through the API.

mod download;
mod edit;
mod index;
mod manifest;
mod show;
mod upload;

pub(crate) use download::DownloadSkill;
pub(crate) use edit::EditSkill;
pub(crate) use show::ShowSkills;
pub(crate) use upload::UploadSkill;
