//! `trine backup export-configs`.

use super::{age::Identity, failure, is_standard_stream, open};
use crate::{
    command::config::archive::write_export,
    options::NamespaceOption,
    output,
    problem::{Exit, Failure},
};
use config::Entry;
use edge::{ArchiveFormat, EXPORT_CONFIGS_MAX, ExportError, Page};
use std::{
    collections::BTreeSet,
    fs::File,
    io::Read,
    path::{Path, PathBuf},
    sync::Arc,
};

const NOT_EXPORTED: &str = "nothing was exported";
/// Maximum number of configs that are named.
const LISTED_CONFIGS_MAX: usize = 20;
const ZIP_MAGIC: &[u8] = b"PK";

/// Configs to take out of a backup, and the archive to write.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Backup to read; `-` for standard input
    file: PathBuf,
    /// Archive to write, for `trine config import`; `-` for standard output
    archive: PathBuf,
    #[command(flatten)]
    namespace: NamespaceOption,
    /// Export only this group
    #[arg(short, long)]
    group: Option<String>,
    /// Export only configs whose data id contains this text
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    #[command(flatten)]
    identity: Identity,
}

impl Args {
    /// Ignores the case of the data id, as `trine config export` does.
    fn selects(&self, Entry { key, .. }: &Entry) -> bool {
        let is_contained =
            |text: &String| key.data_id.to_lowercase().contains(&text.to_lowercase());
        *key.namespace == *self.namespace.namespace
            && self.group.as_deref().is_none_or(|group| *group == *key.group)
            && self.contains.as_ref().is_none_or(is_contained)
    }
}

pub(super) fn export(args: &Args) -> Result<(), Failure> {
    check_replaceable(&args.archive)?;
    let summary = host::verify_backup(open(&args.file, &args.identity, "reading")?)
        .map_err(|why| failure(NOT_EXPORTED, &args.file, &why))?;
    let selected = || summary.configs.iter().filter(|entry| args.selects(entry));
    let items = selected().take(EXPORT_CONFIGS_MAX).cloned().collect();
    let found = Page { count: selected().count(), items };
    if found.count == 0 {
        return Err(no_match(&summary.configs, &args.namespace.namespace));
    }
    let files =
        edge::config_files(&found, ArchiveFormat::Current).map_err(|error: ExportError| {
            let next = "export them in several parts, with --group or --contains";
            Failure::usage(NOT_EXPORTED, error.to_string(), next)
        })?;
    let mut lines = vec![format!("matching configs in the backup: {}", found.count)];
    let listed = selected().take(LISTED_CONFIGS_MAX);
    lines.extend(listed.map(|entry| format!("  {}/{}", entry.key.group, entry.key.data_id)));
    if found.count > LISTED_CONFIGS_MAX {
        lines.push(format!("  and {} more", found.count - LISTED_CONFIGS_MAX));
    }
    output::message(&lines.join("\n"));
    write_export(&args.archive, &archive::pack(&files))
}

/// The shell turns `export-configs *.backup` into two names, and the second must survive that.
fn check_replaceable(path: &Path) -> Result<(), Failure> {
    if is_standard_stream(path) || !path.is_file() {
        return Ok(());
    }
    let mut start = Vec::new();
    let read =
        File::open(path).and_then(|it| it.take(ZIP_MAGIC.len() as u64).read_to_end(&mut start));
    if read.is_ok() && (start.is_empty() || start == ZIP_MAGIC) {
        return Ok(());
    }
    let why = format!("{} exists, and is not an archive", path.display());
    Err(Failure::usage(NOT_EXPORTED, why, "name the backup first, and then a new file"))
}

fn no_match(configs: &[Arc<Entry>], namespace: &str) -> Failure {
    let namespaces: BTreeSet<&str> = configs.iter().map(|entry| &*entry.key.namespace).collect();
    let (why, next) = if namespaces.contains(namespace) {
        let why = format!("no config of the namespace {namespace} in the backup matches");
        (why, "check --group and --contains, or use an older backup")
    } else if namespaces.is_empty() {
        ("the backup has no configs".to_owned(), "use another backup")
    } else {
        let others = Vec::from_iter(namespaces).join(", ");
        let why =
            format!("the backup has no configs in the namespace {namespace}, only in: {others}");
        (why, "name one of them with --namespace, or use an older backup")
    };
    Failure::new(Exit::NotFound, "not-found", NOT_EXPORTED, why, next)
}
