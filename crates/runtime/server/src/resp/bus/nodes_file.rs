//! The nodes file of a store: its id, and what it knows of the cluster.

use files::NewFile;
use settings::stores::NODES_FILE;
use slots::{NodesFile, NodesFileError as ContentError};
use std::{
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::sync::watch;

/// An empty file that is created once the nodes file is durable. It distinguishes a lost nodes file
/// from keys that come from another mode or from Redis.
const MARKER_FILE: &str = "cluster-member";
/// Interval at which a failed write is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(in crate::resp) enum NodesFileError {
    #[error("{}: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{}: {source}. Restore the file, or move the store's directory away and add the store again", path.display())]
    Content { path: PathBuf, source: ContentError },
    #[error(
        "{} is missing, but the store has data from a Redis Cluster. No file was changed. Restore the file, or delete \
         `{MARKER_FILE}` beside it to start a new cluster with these keys",
        path.display()
    )]
    Lost { path: PathBuf },
}

/// A nodes file that outlives its server. Clones share the content.
#[derive(Clone)]
pub struct NodesFileInMemory(watch::Sender<NodesFile>);

impl NodesFileInMemory {
    /// Creates the file with which a store starts for the first time.
    #[must_use]
    pub fn new(content: NodesFile) -> Self {
        Self(watch::Sender::new(content))
    }

    pub(super) fn read(&self) -> NodesFile {
        self.0.borrow().clone()
    }

    pub(super) fn replace(&self, text: &str) {
        self.0.send_replace(NodesFile::parse(text.as_bytes()).expect("the bus writes valid files"));
    }
}

pub(super) struct NodesFileOnDisk {
    path: PathBuf,
    /// Content of the file when the store started. `None` if the store is new.
    pub(super) content: Option<NodesFile>,
}

impl NodesFileOnDisk {
    pub(super) fn open(directory: &Path) -> Result<Self, NodesFileError> {
        let path = directory.join(NODES_FILE);
        let content = match files::read_unlinked(&path) {
            Ok(text) => Some(
                NodesFile::parse_saved(&text)
                    .map_err(|source| NodesFileError::Content { path: path.clone(), source })?,
            ),
            Err(source) if source.kind() == ErrorKind::NotFound => None,
            Err(source) => return Err(NodesFileError::Read { path, source }),
        };
        // With a new id, the store would claim the slots of its keys, although other stores may
        // serve them.
        if content.is_none() && aof::has_files(directory) {
            if directory.join(MARKER_FILE).exists() {
                return Err(NodesFileError::Lost { path });
            }
            tracing::warn!(path = %path.display(), "the store has data but no nodes file: it starts with a new id");
        }
        Ok(Self { path, content })
    }

    /// Replaces the file. With `sync`, waits until the new content is durable, because a store that
    /// forgets a vote could vote twice. A failed write is repeated until it succeeds. Meanwhile the
    /// store sends nothing to other stores, so a replica can take over.
    pub(super) async fn replace(&mut self, text: String, sync: bool) {
        let text: std::sync::Arc<str> = text.into();
        loop {
            let (path, content) = (self.path.clone(), text.clone());
            let written = tokio::task::spawn_blocking(move || write(&path, &content, sync)).await;
            match written.map_err(io::Error::other).flatten() {
                Ok(()) => return,
                Err(error) => {
                    let path = self.path.display();
                    tracing::error!(
                        %path, %error,
                        "nodes file of the cache not written: the store is silent until the disk works again"
                    );
                }
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

fn write(path: &Path, text: &str, sync: bool) -> io::Result<()> {
    if let Some(directory) = path.parent() {
        files::create_private_directory(directory)?;
    }
    let mut file = NewFile::create(path)?;
    file.write_all(text.as_bytes())?;
    if !sync {
        return file.publish_soon();
    }
    file.publish()?;
    let marker = path.with_file_name(MARKER_FILE);
    if !marker.exists() {
        NewFile::create(&marker)?.publish()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn lost_nodes_file_beside_data_stops_the_start() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = |name| directory.path().join(name);
        let open = || NodesFileOnDisk::open(directory.path());
        write(&path(NODES_FILE), "", true).expect("written");
        fs::remove_file(path(NODES_FILE)).expect("it exists");
        assert!(open().is_ok(), "without data, the store is new");

        fs::write(path(aof::DUMP), "keys").expect("written");
        assert!(matches!(open(), Err(NodesFileError::Lost { .. })));

        fs::remove_file(path(MARKER_FILE)).expect("it exists");
        assert!(open().is_ok(), "the keys are imported");
    }
}
