//! `trine cluster finalize-upgrade`.

use crate::{
    client::{Call, Client},
    command::service,
    output::Format,
    problem::{Exit, Failure},
};
use api_types::{Cluster, WriteResult};
use http::Method;

pub(super) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "cluster", "finalize-upgrade"]);
    let written: WriteResult = client.call(call).await?;
    if !written.changed {
        // A node of the previous release answers for the upgrade before this one.
        let cluster: Cluster = client.call(Call::get(&["v1", "cluster", "members"])).await?;
        if cluster.protocol < Some(membership::PROTOCOLS.max) {
            return Err(Failure::new(
                Exit::Conflict,
                "outdated-member",
                "the upgrade was not finalized",
                "the node that answered still runs the previous release",
                "upgrade all nodes; `trine cluster members` shows their versions",
            ));
        }
    }
    service::print_write_result(format, &written, "finalized", "already finalized");
    Ok(())
}
