//! `trine config deleted`.

use crate::{
    client::{Call, Client},
    command::service,
    options::{ListOptions, NamespaceOption},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{DeletedConfig, List};

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    namespace: NamespaceOption,
    #[command(flatten)]
    page: ListOptions,
}

pub(super) async fn run(client: &Client, format: Format, args: &Args) -> Result<(), Failure> {
    let call = Call::get(&["v1", "deleted-configs"]).query(args.page.query(&args.namespace));
    let list: List<DeletedConfig> = client.call(call).await?;
    output::write(format, &list, || rows(&list.items));
    service::print_remaining(&list);
    Ok(())
}

fn rows(configs: &[DeletedConfig]) -> Rows {
    let mut rows = Rows::new(&["GROUP", "DATA ID", "REVISION", "DELETED"]);
    for DeletedConfig { group, data_id, revision, deleted_at, .. } in configs {
        rows.push([
            group.to_string(),
            data_id.to_string(),
            revision.to_string(),
            deleted_at.clone(),
        ]);
    }
    rows
}
