//! `trine config own-keys`.

use super::{ConfigArgs, diff::visible, options::NoteOption};
use crate::{
    client::Client,
    command::{review::ReviewOptions, service},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Config, OwnKeysUpdate};
use http::Method;
use std::sync::Arc;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(super) config: ConfigArgs,
    /// Mark this key, such as spring.datasource.url; can be repeated
    #[arg(long, value_name = "KEY")]
    add: Vec<Arc<str>>,
    /// Remove the mark of this key; can be repeated
    #[arg(long, value_name = "KEY")]
    remove: Vec<Arc<str>>,
    #[command(flatten)]
    note: NoteOption,
    #[command(flatten)]
    review: ReviewOptions,
}

pub(super) async fn run(client: &Client, format: Format, args: Args) -> Result<(), Failure> {
    let Args { config, add, remove, note, review } = args;
    let Config { mut own_keys, .. } = client.call(config.call(Method::GET, &[])).await?;
    if add.is_empty() && remove.is_empty() {
        output::write(format, &own_keys, || rows(&own_keys));
        return Ok(());
    }
    if let Some(key) = remove.iter().find(|key| !own_keys.contains(key)) {
        return Err(Failure::usage(
            "nothing was changed",
            format!("`{key}` is not an own key of {}", config.name),
            "run `trine config own-keys DATA_ID` to list them",
        ));
    }
    let cas_own_keys = Some(own_keys.clone());
    own_keys.retain(|key| !remove.contains(key));
    own_keys.extend(add);
    let call =
        config.call(Method::PUT, &["own-keys"]).json(&OwnKeysUpdate { own_keys, cas_own_keys });
    if let Some(written) = review.send(client, note.add_to(call)).await? {
        service::print_write_result(format, &written, "own keys changed", "nothing has changed");
    }
    Ok(())
}

fn rows(keys: &[Arc<str>]) -> Rows {
    let mut rows = Rows::new(&["KEY"]);
    for key in keys {
        rows.push([visible(key)]);
    }
    rows
}
