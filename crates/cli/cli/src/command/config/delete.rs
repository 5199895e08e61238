//! `trine config delete`: removes a config, and the gray versions that would outlive it.

use super::ConfigArgs;
use crate::{
    client::Client,
    command::{review::ReviewOptions, service, shared::condition::RevisionOption},
    output::{self, Format},
    problem::{Exit, Failure},
};
use api_types::{Config, GrayVersion, List, WriteResult};
use http::Method;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(super) config: ConfigArgs,
    #[command(flatten)]
    revision: RevisionOption,
    /// Keep its gray versions, so that their clients still receive them
    #[arg(long)]
    keep_gray: bool,
    #[command(flatten)]
    review: ReviewOptions,
}

pub(super) async fn run(client: &Client, format: Format, args: &Args) -> Result<(), Failure> {
    let Args { config, revision, keep_gray, review } = args;
    let grays = gray_versions(client, config).await?;
    let names: Vec<&str> = grays.iter().flatten().map(|gray| &*gray.name).collect();
    let plain = revision.add_to(config.call(Method::DELETE, &[]));
    // A change request cannot contain gray versions.
    let keeps_gray = *keep_gray || review.is_request();
    let written = if keeps_gray {
        review.send(client, plain).await?
    } else {
        let newest = |all: &Vec<GrayVersion>| all.iter().map(|it| it.config.summary.revision).max();
        let call = plain
            .clone()
            .with("stop_gray", (grays.is_none() || !names.is_empty()).then_some(true))
            .with("gray_revision", grays.as_ref().map(|all| newest(all).unwrap_or(0)));
        match review.send(client, call).await {
            Err(failure) if failure.is_unknown_parameter() && revision.if_revision.is_none() => {
                remove_separately(client, args, &names).await?;
                review.send(client, plain).await?
            }
            result => result?,
        }
    };
    if let Some(written) = written {
        service::print_write_result(format, &written, "removed", "there was nothing to remove");
    }
    match (names.join(", "), keeps_gray) {
        (names, _) if names.is_empty() => {}
        (names, false) => output::message(&format!("also removed its gray versions: {names}")),
        (names, true) => output::message(&format!(
            "warning: clients still receive its gray versions: {names}. `trine config gray delete` ends one"
        )),
    }
    Ok(())
}

/// `None` if the user may not read them.
async fn gray_versions(
    client: &Client,
    config: &ConfigArgs,
) -> Result<Option<Vec<GrayVersion>>, Failure> {
    match client.call::<List<GrayVersion>>(config.call(Method::GET, &["gray"])).await {
        Ok(list) => Ok(Some(list.items)),
        Err(failure) if failure.exit == Exit::Denied => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// A node of 0.4.0 cannot remove gray versions together with their config.
async fn remove_separately(client: &Client, args: &Args, names: &[&str]) -> Result<(), Failure> {
    if !names.is_empty() {
        // As on newer nodes, the command changes nothing if the config does not exist.
        let _: Config = client.call(args.config.call(Method::GET, &[])).await?;
    }
    for name in names {
        let call = args.config.call(Method::DELETE, &["gray", name]);
        let _: Option<WriteResult> = args.review.send(client, call).await?;
    }
    Ok(())
}
