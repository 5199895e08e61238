//! The nodes file of a store: its id, and what it knows of the cluster.

use files::NewFile;
use slots::{NodesFile, NodesFileError as ContentError};
use std::{
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

/// File name within the directory of the store, the same as in Redis.
pub(crate) const NODES_FILE: &str = "nodes.conf";
/// Interval at which a failed write is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(in crate::resp) enum NodesFileError {
    #[error("{}: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{}: {source}. Restore the file, or move the store's directory away and add the store again", path.display())]
    Content { path: PathBuf, source: ContentError },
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
        Ok(Self { path, content })
    }

    /// Replaces the file. With `sync`, waits until the new content is durable, because a store that forgets a vote could
    /// vote twice. A failed write is repeated until it succeeds. Meanwhile the store sends nothing to other stores, so a
    /// replica can take over.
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
        std::fs::create_dir_all(directory)?;
    }
    let mut file = NewFile::create(path)?;
    file.write_all(text.as_bytes())?;
    if sync { file.publish() } else { file.publish_soon() }
}
