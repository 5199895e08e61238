//! The progress of an import. An import is one request, so that the server can find all conflicts
//! before it publishes anything. It publishes in the order of the archive, so the config that has
//! changed last shows how far it is.

use super::configs_in;
use crate::{
    client::{Call, Client},
    progress::Bar,
};
use api_types::{ConfigSummary, List};
use bytes::Bytes;
use edge::TransferItem;
use std::{convert::Infallible, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Runs `import` with a progress bar. Without a terminal, it sends no further requests.
pub(super) async fn show_during<T>(
    client: &Client,
    namespace: &str,
    archive: &Bytes,
    import: impl Future<Output = T>,
) -> T {
    let bar = Bar::of_items("importing configs");
    if bar.is_hidden() {
        return import.await;
    }
    // The server explains an invalid archive.
    let Ok((configs, _)) = configs_in(archive) else { return import.await };
    bar.set(0, configs.len());
    // A user who may only write sees just the elapsed time.
    let Some(before) = newest(client, namespace).await else { return import.await };
    let follow = async {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let Some(now) = newest(client, namespace).await else { break };
            if let Some(done) = now.first().filter(|_| now != before)
                && let Some(done) = count_through(&configs, &done.group, &done.data_id)
            {
                bar.set(done, configs.len());
            }
        }
        std::future::pending::<Infallible>().await
    };
    tokio::select! {
        biased;
        result = import => result,
        never = follow => match never {},
    }
}

/// The config that has changed last, if the namespace has any. `None` after a failure.
async fn newest(client: &Client, namespace: &str) -> Option<Vec<ConfigSummary>> {
    let call = Call::get(&["v1", "configs"])
        .with("namespace", Some(namespace))
        .with("sort", Some("changed"))
        .with("limit", Some(1))
        .with("consistency", Some("stale"));
    let list: List<ConfigSummary> = Box::pin(client.call(call)).await.ok()?;
    Some(list.items)
}

/// Number of configs up to this one. `None` if the archive lacks it: another client has changed it.
fn count_through(configs: &[TransferItem], group: &str, data_id: &str) -> Option<usize> {
    let is_it = |it: &TransferItem| *it.key.group == *group && *it.key.data_id == *data_id;
    configs.iter().position(is_it).map(|index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_follows_the_order_of_the_archive() {
        let files = ["g/b", "g/a", "h/b"].map(|name| (name.into(), "text".into()));
        let (configs, _) = configs_in(&archive::pack(&files)).unwrap();
        let count = |group, data_id| count_through(&configs, group, data_id);
        assert_eq!([count("g", "b"), count("g", "a"), count("h", "b")], [1, 2, 3].map(Some));
        assert_eq!(count("h", "a"), None);
    }
}
