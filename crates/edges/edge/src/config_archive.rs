//! Configs in an archive, in the format of Nacos's console: one file `GROUP/DATA_ID` for each
//! config, and one *metadata file* with the other attributes of all configs.

mod metadata;

use crate::{NameRule, Page, TransferContent, TransferItem};
use archive::{ARCHIVE_FILES_MAX, Archive};
use config::{ConfigKey, Details, DetailsPatch, Entry};
use metadata::ConfigDescription;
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
    /// This file is not a config: its path is not `GROUP/DATA_ID`, or a tool left the file there.
    File(String),
    /// This config is listed in the metadata file, but has no file of its own.
    NoFile(String),
    /// This config has a file, but is missing in the metadata file.
    NoDescription(String),
}

/// The metadata file is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the file .metadata.yml in the archive is invalid")]
pub struct InvalidMetadata;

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
        if format == ArchiveFormat::Old && !entry.details.encrypted_data_key.is_empty() {
            return Err(ExportError::Encrypted(entry.key.clone()));
        }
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
    let text_of = |number: usize| archive.content(number).ok_or(InvalidMetadata);
    if let Some(number) = number_of(metadata::METADATA) {
        let descriptions = metadata::read(&text_of(number)?).ok_or(InvalidMetadata)?;
        return read_with_metadata(&names, namespace, &descriptions);
    }
    let applications = match number_of(metadata::OLD_METADATA) {
        Some(number) => metadata::read_old(&text_of(number)?).ok_or(InvalidMetadata)?,
        None => BTreeMap::new(),
    };
    let (mut items, mut unrecognized) = (Vec::new(), Vec::new());
    for (number, name) in names.into_iter().enumerate() {
        if name == metadata::OLD_METADATA {
            continue;
        }
        let Some(key) = key(namespace, name).filter(|_| !is_tool_file(name)) else {
            unrecognized.push(Unrecognized::File(name.to_owned()));
            continue;
        };
        let application = applications.get(&metadata::old_name(&key.group, &key.data_id));
        let details = DetailsPatch::copy_of(Details {
            app_name: application.map_or("", String::as_str).into(),
            content_type: config::type_by_ending(name).unwrap_or_default().into(),
            ..Details::default()
        });
        items.push(TransferItem { key, content: TransferContent::File(number), details });
    }
    Ok((items, unrecognized))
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
/// or if all configs are in its subfolders. Otherwise the folder is a group.
fn outer_folder<'a>(names: &[&'a str]) -> Option<&'a str> {
    // A file outside of all folders, such as a README, cannot be a config.
    let is_stray = |name: &str| !name.contains('/') && !is_metadata(name);
    let mut configs = names.iter().filter(|name| !is_tool_file(name) && !is_stray(name));
    let folder = configs.clone().next()?.split_inclusive('/').next()?;
    let has_metadata = names.iter().any(|name| name.strip_prefix(folder).is_some_and(is_metadata));
    let is_outer = folder.ends_with('/')
        && configs.all(|name| {
            name.strip_prefix(folder).is_some_and(|below| has_metadata || below.contains('/'))
        });
    is_outer.then_some(folder)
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
) -> Result<ArchivedConfigs, InvalidMetadata> {
    let (mut items, mut unrecognized) = (Vec::new(), Vec::new());
    let mut files: BTreeMap<ConfigKey, usize> = BTreeMap::new();
    for (number, name) in names.iter().enumerate() {
        match key(namespace, name) {
            _ if *name == metadata::METADATA => {}
            Some(key) => {
                files.insert(key, number);
            }
            None => unrecognized.push(Unrecognized::File(name.to_string())),
        }
    }
    let mut names_seen = BTreeSet::new();
    for description in descriptions {
        let text = |name: &str| description.get(name).map_or("", |text| text.trim());
        let (group, data_id) = (text("group"), text("dataId"));
        let name = format!("{group}/{data_id}");
        let blank = [group, data_id, text("type")].contains(&"");
        if blank || !names_seen.insert(name.clone()) {
            return Err(InvalidMetadata);
        }
        let found = key(namespace, &name).and_then(|key| Some((files.remove(&key)?, key)));
        let Some((number, key)) = found else {
            unrecognized.push(Unrecognized::NoFile(name));
            continue;
        };
        let if_present = |name: &str| description.get(name).map(|text| text.trim().into());
        let details = DetailsPatch {
            content_type: Some(text("type").into()),
            encrypted_data_key: Some(text("encryptedDataKey").into()),
            app_name: if_present("appName"),
            description: Some(text("desc").into()),
            tags: if_present("configTags"),
            ..Details::default().into()
        };
        items.push(TransferItem { key, content: TransferContent::File(number), details });
    }
    for key in files.into_keys() {
        let name = format!("{}/{}", key.group, key.data_id);
        unrecognized.push(Unrecognized::NoDescription(name));
    }
    Ok((items, unrecognized))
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
mod tests {
    use super::*;

    #[test]
    fn configs_named_like_folders_survive_export() {
        let entry = |group: &str, data_id: &str| {
            Arc::new(Entry {
                key: ConfigKey {
                    namespace: "public".into(),
                    group: group.into(),
                    data_id: data_id.into(),
                },
                content: format!("{group} {data_id}").into(),
                md5: "".into(),
                details: Details { content_type: "text".into(), ..Details::default() },
                revision: base::Revision(1),
                created: base::Revision(1),
                created_ms: 0,
                modified_ms: 0,
                author: config::Author::default(),
            })
        };
        let items = vec![
            entry("..", "a"),
            entry("G", "."),
            entry("G", ".."),
            entry("x:", "a"),
            entry("x:y", "a"),
        ];
        let keys: Vec<ConfigKey> = items.iter().map(|entry| entry.key.clone()).collect();
        let page = Page { count: items.len(), items };
        for format in [ArchiveFormat::Current, ArchiveFormat::Old] {
            let files = config_files(&page, format).expect("valid names");
            let archive = Archive::inspect(archive::pack(&files)).expect("a valid archive");
            let (found, unrecognized) =
                archived_configs(&archive, &"public".into()).expect("valid");
            assert_eq!(found.into_iter().map(|item| item.key).collect::<Vec<_>>(), keys);
            assert_eq!(unrecognized, []);
        }
    }
}
