//! Configs in an archive, in the format of Nacos's console: one file `GROUP/DATA_ID` for each
//! config, and one *metadata file* with the other attributes of all configs.

mod metadata;

use crate::{NameRule, Page, TransferContent, TransferItem};
use archive::{ARCHIVE_FILES_MAX, Archive};
use config::{ConfigKey, Details, Entry};
use metadata::{ConfigDescription, Mistake};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum size of all files in one archive. A larger export is refused, because an incomplete
/// archive could be mistaken for a complete one.
pub const EXPORT_BYTES_MAX: usize = 64 << 20;
/// Maximum number of configs in one archive. One more file is the metadata file.
pub const EXPORT_CONFIGS_MAX: usize = ARCHIVE_FILES_MAX - 1;
/// Room for the multipart form around an archive that is imported through the Nacos API.
const FORM_BYTES: usize = 1 << 10;

/// Begins the path of an encrypted config. Nacos's import ignores the data key and encrypts the
/// content again, which would destroy the config. It skips and reports a path with three parts,
/// whereas Trine and `unzip` ignore this prefix.
const ENCRYPTED_PREFIX: &str = "./";

/// Format of the metadata file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArchiveFormat {
    /// `.metadata.yml` with all details.
    Current,
    /// `.meta.yml`, which has only the names of applications. An export uses the current format
    /// instead if a name cannot be read back from this one.
    Old,
}

/// Reason why configs cannot be in one archive.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExportError {
    /// There are too many configs, or they are too large.
    #[error(
        "{count} configs are more than one archive takes ({files} files, {bytes} bytes): export them by group or by ids",
        files = ARCHIVE_FILES_MAX,
        bytes = EXPORT_BYTES_MAX
    )]
    TooLarge {
        /// Number of selected configs.
        count: usize,
    },
    /// An import would not accept the archive.
    #[error(
        "the archive has {bytes} bytes, but an import takes only {bytes_max}: export fewer configs at once, or raise --limits-config-body"
    )]
    NotImportable {
        /// Size of the archive.
        bytes: usize,
        /// Size of the largest archive that every import route accepts.
        bytes_max: usize,
    },
    /// The selected configs of two namespaces have the same name.
    #[error("{0} cannot be exported with the others: two namespaces have a config with this name")]
    Name(ConfigKey),
    /// The old format has no place for the key of an encrypted content.
    #[error(
        "{0} is encrypted, and the old format of archives would lose its key: use the new format"
    )]
    Encrypted(ConfigKey),
}

/// Part of an archive that is not imported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unrecognized {
    /// This file is not meant as a config: it is in no folder, a document, or left by a tool.
    File(String),
    /// This file may be meant as a config, but its path is not a valid `GROUP/DATA_ID`.
    InvalidPath(String),
    /// This config is listed in the metadata file, but has no file of its own.
    NoFile(String),
    /// This config has a file, but is missing in the metadata file.
    NoDescription(String),
}

/// The metadata file is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the file {file} in the archive is invalid: {reason}")]
pub struct InvalidMetadata {
    file: &'static str,
    reason: String,
}

/// Name and content of a file for an archive.
pub type ArchiveFile = (Arc<str>, Arc<str>);

/// Content of an archive: configs to import, and the parts that are not imported.
pub type ArchivedConfigs = (Vec<TransferItem>, Vec<Unrecognized>);

/// Files of an archive with the configs on this page, for [`crate::HostRequest::Pack`].
///
/// # Errors
/// The page does not contain all selected configs, or they do not fit into one archive.
pub fn config_files(
    found: &Page<Arc<Entry>>,
    format: ArchiveFormat,
) -> Result<Vec<ArchiveFile>, ExportError> {
    if found.count > found.items.len() {
        return Err(ExportError::TooLarge { count: found.count });
    }
    let mut names = BTreeSet::new();
    let mut files: Vec<ArchiveFile> = Vec::with_capacity(found.items.len() + 1);
    for entry in &found.items {
        let name: Arc<str> = file_name(&entry.key.group, &entry.key.data_id).into();
        if !names.insert(name.clone()) {
            return Err(ExportError::Name(entry.key.clone()));
        }
        let name = match format {
            _ if entry.details.encrypted_data_key.is_empty() => name,
            ArchiveFormat::Current => format!("{ENCRYPTED_PREFIX}{name}").into(),
            ArchiveFormat::Old => return Err(ExportError::Encrypted(entry.key.clone())),
        };
        files.push((name, entry.content.clone()));
    }
    let (name, metadata) = match format {
        ArchiveFormat::Old if found.items.iter().all(|entry| fits_old_format(entry)) => {
            (metadata::OLD_METADATA, metadata::write_old(&found.items))
        }
        ArchiveFormat::Old | ArchiveFormat::Current => {
            (metadata::METADATA, metadata::write(&found.items))
        }
    };
    if !metadata.is_empty() {
        files.push((name.into(), metadata.into()));
    }
    let bytes: usize = files.iter().map(|(_, content)| content.len()).sum();
    if bytes > EXPORT_BYTES_MAX {
        return Err(ExportError::TooLarge { count: found.count });
    }
    Ok(files)
}

/// The old format has no escapes, and no list that tells configs from other files.
fn fits_old_format(entry: &Entry) -> bool {
    let ConfigKey { group, data_id, .. } = &entry.key;
    let application = &*entry.details.app_name;
    application.trim() == application
        && !application.contains(['=', '\r', '\n'])
        && !is_metadata(data_id)
        && !is_tool_file(&file_name(group, data_id))
}

/// Checks that an exported archive fits into the body of an import. Its owner must learn this while
/// the configs still exist.
///
/// # Errors
/// The archive is too large.
pub fn check_importable(archive: &[u8], body_bytes_max: usize) -> Result<(), ExportError> {
    let bytes_max = body_bytes_max.saturating_sub(FORM_BYTES);
    if archive.len() > bytes_max {
        return Err(ExportError::NotImportable { bytes: archive.len(), bytes_max });
    }
    Ok(())
}

/// Lists the configs in an archive, with keys in `namespace`.
///
/// # Errors
/// The metadata file is invalid.
pub fn archived_configs(
    archive: &Archive,
    namespace: &Arc<str>,
) -> Result<ArchivedConfigs, InvalidMetadata> {
    let names = file_names(archive);
    let number_of = |name: &str| names.iter().position(|known| *known == name);
    if let Some(number) = number_of(metadata::METADATA) {
        return parse(archive, number, metadata::METADATA, |text| {
            read_with_metadata(&names, namespace, &metadata::read(text)?)
        });
    }
    let applications = match number_of(metadata::OLD_METADATA) {
        Some(number) => parse(archive, number, metadata::OLD_METADATA, metadata::read_old)?,
        None => BTreeMap::new(),
    };
    let (mut items, mut unrecognized) = (Vec::new(), Vec::new());
    for (number, name) in names.into_iter().enumerate() {
        if name == metadata::OLD_METADATA {
            continue;
        }
        let Some(key) = key(namespace, name).filter(|_| !is_tool_file(name)) else {
            unrecognized.push(left_out(name, Unrecognized::InvalidPath));
            continue;
        };
        let application = applications.get(&metadata::old_name(&key.group, &key.data_id));
        let details = Details {
            app_name: application.map_or("", String::as_str).into(),
            content_type: config::type_by_ending(name).unwrap_or_default().into(),
            ..Details::default()
        };
        items.push(TransferItem::new(key, TransferContent::File(number), details));
    }
    Ok((items, unrecognized))
}

/// Parses the metadata file with this number and name.
fn parse<T>(
    archive: &Archive,
    number: usize,
    file: &'static str,
    read: impl FnOnce(&str) -> Result<T, Mistake>,
) -> Result<T, InvalidMetadata> {
    let invalid = |reason| InvalidMetadata { file, reason };
    let text = archive.content(number).ok_or_else(|| invalid("it is not UTF-8".to_owned()))?;
    read(text.trim_start_matches('\u{feff}')).map_err(|mistake| invalid(mistake.to_string()))
}

/// Reports a file that is not imported. It is a `problem` only if it may be meant as a config.
fn left_out(name: &str, problem: fn(String) -> Unrecognized) -> Unrecognized {
    let may_be_config = name.contains('/') || config::type_by_ending(name).is_some();
    if !may_be_config || is_tool_file(name) || is_document(name) {
        Unrecognized::File(name.to_owned())
    } else {
        problem(name.to_owned())
    }
}

/// File names in the archive. If someone unpacked an export and packed its folder again, the folder
/// is removed from the names.
fn file_names(archive: &Archive) -> Vec<&str> {
    let names: Vec<&str> = archive.names().map(|name| &**name).collect();
    let folder = outer_folder(&names).unwrap_or_default();
    names.into_iter().map(|name| name.strip_prefix(folder).unwrap_or(name)).collect()
}

/// Returns the folder that some archives have around the folders of the groups, with its slash. A
/// folder that contains all configs is such an outer folder if it also contains the metadata file,
/// or if it has subfolders, and only documents beside them. Otherwise the folder is a group.
fn outer_folder<'a>(names: &[&'a str]) -> Option<&'a str> {
    // A file outside of all folders, such as a README, cannot be a config.
    let is_stray = |name: &str| !name.contains('/') && !is_metadata(name);
    let files = names.iter().filter(|name| !is_tool_file(name) && !is_stray(name));
    let folder = files.clone().next()?.split_inclusive('/').next()?;
    let below: Vec<&str> = files.map(|name| name.strip_prefix(folder)).collect::<Option<_>>()?;
    let has_metadata = below.iter().any(|name| is_metadata(name));
    let has_groups = below.iter().any(|name| name.contains('/'))
        && below.iter().all(|name| name.contains('/') || is_document(name));
    (folder.ends_with('/') && (has_metadata || has_groups)).then_some(folder)
}

/// Whether a file is a README, license or changelog. Its extension alone proves nothing, because
/// `whitelist.txt` is a config. In a group's folder without metadata, a document is a config too.
fn is_document(name: &str) -> bool {
    const STEMS: [&str; 3] = ["readme", "license", "changelog"];
    const EXTENSIONS: [&str; 8] = ["", "md", "txt", "rst", "adoc", "pdf", "doc", "docx"];
    let file = name.rsplit_once('/').map_or(name, |(_, file)| file).to_ascii_lowercase();
    let (stem, extension) = file.rsplit_once('.').unwrap_or((&file, ""));
    STEMS.contains(&stem) && EXTENSIONS.contains(&extension)
}

fn is_metadata(name: &str) -> bool {
    [metadata::METADATA, metadata::OLD_METADATA].contains(&name)
}

/// Whether a file was left by an operating system, an editor or a version control system.
fn is_tool_file(name: &str) -> bool {
    const FILES: [&str; 8] = [
        ".ds_store",
        "thumbs.db",
        "ehthumbs.db",
        "desktop.ini",
        ".keep",
        ".hgignore",
        ".dockerignore",
        ".editorconfig",
    ];
    const PREFIXES: [&str; 3] = ["._", ".git", ".#"];
    const SUFFIXES: [&str; 5] = [".swp", ".swo", ".bak", ".orig", "~"];
    let (folders, file) = name.rsplit_once('/').unwrap_or(("", name));
    let file = file.to_ascii_lowercase();
    folders.split('/').any(|folder| folder.starts_with('.') || folder == "__MACOSX")
        || FILES.contains(&&*file)
        || PREFIXES.iter().any(|prefix| file.starts_with(prefix))
        || SUFFIXES.iter().any(|suffix| file.ends_with(suffix))
}

/// Configs that have a file and are listed in the metadata file, in the order of this list.
/// Everything else is unrecognized.
fn read_with_metadata(
    names: &[&str],
    namespace: &Arc<str>,
    descriptions: &[ConfigDescription],
) -> Result<ArchivedConfigs, Mistake> {
    let (mut items, mut unrecognized) = (Vec::new(), Vec::new());
    let mut files: BTreeMap<&str, usize> = names.iter().copied().zip(0..).collect();
    files.remove(metadata::METADATA);
    if descriptions.is_empty() && files.keys().any(|name| key(namespace, name).is_some()) {
        return Err(Mistake::new(1, "the list is empty, although the archive has configs"));
    }
    let mut names_seen = BTreeSet::new();
    for description in descriptions {
        let required = |field: &str| match description.get(field).trim() {
            "" => Err(Mistake::new(description.line, format!("the item has no `{field}`"))),
            value => Ok(value),
        };
        let (group, data_id) = (required("group")?, required("dataId")?);
        let details = Details {
            content_type: content_type(required("type")?, data_id).into(),
            encrypted_data_key: description.get("encryptedDataKey").trim().into(),
            app_name: description.get("appName").into(),
            description: description.get("desc").into(),
            tags: description.get("configTags").into(),
            ..Details::default()
        };
        let name = file_name(group, data_id);
        if !names_seen.insert(name.clone()) {
            return Err(Mistake::new(description.line, format!("{name:.400} is listed twice")));
        }
        match (files.remove(&*name), key(namespace, &name)) {
            (Some(number), Some(key)) => {
                items.push(TransferItem::new(key, TransferContent::File(number), details));
            }
            (Some(_), None) => unrecognized.push(Unrecognized::InvalidPath(name)),
            (None, _) => unrecognized.push(Unrecognized::NoFile(name)),
        }
    }
    for name in files.into_keys() {
        unrecognized.push(match key(namespace, name) {
            Some(_) => left_out(name, Unrecognized::NoDescription),
            None => left_out(name, Unrecognized::InvalidPath),
        });
    }
    Ok((items, unrecognized))
}

/// If the written type is unknown, the extension of the data id decides, as without metadata.
fn content_type(written: &str, data_id: &str) -> &'static str {
    config::type_by_spelling(written).or_else(|| config::type_by_ending(data_id)).unwrap_or("text")
}

/// Path of a config in an archive. `.`, `..` and a group such as `c:` would lead to other folders,
/// so they are percent-encoded. No valid name contains `%`.
fn file_name(group: &str, data_id: &str) -> String {
    let encoded = |part| match part {
        "." => "%2E",
        ".." => "%2E%2E",
        part => part,
    };
    match group.strip_suffix(':') {
        Some(drive) if drive.len() == 1 => format!("{drive}%3A/{}", encoded(data_id)),
        Some(_) | None => format!("{}/{}", encoded(group), encoded(data_id)),
    }
}

/// Config key of a file; `None` if its path is not a valid group and data id.
fn key(namespace: &Arc<str>, name: &str) -> Option<ConfigKey> {
    let decoded = |part| match part {
        "%2E" => ".",
        "%2E%2E" => "..",
        part => part,
    };
    let (group, data_id) = name.split_once('/')?;
    let group = decoded(group).replace("%3A", ":");
    let data_id = decoded(data_id);
    let is_valid = !group.is_empty()
        && !data_id.is_empty()
        && NameRule::GROUP.permits(&group)
        && NameRule::DATA_ID.permits(data_id);
    is_valid.then(|| ConfigKey {
        namespace: namespace.clone(),
        group: group.into(),
        data_id: data_id.into(),
    })
}

#[cfg(test)]
mod tests;
