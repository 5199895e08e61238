//! `trine cache remove`.

use crate::{
    client::{Call, Client},
    output,
    problem::Failure,
};
use api_types::WriteResult;
use http::Method;

pub(super) async fn run(client: &Client, name: &str) -> Result<(), Failure> {
    if let Some(other) = client.cache().filter(|other| *other != name) {
        let why = format!("the command names two caches, {name} and {other}");
        return Err(Failure::usage("the cache was not removed", why, "leave out --cache"));
    }
    let call = Call::new(Method::DELETE, &["v1", "caches", name]).with("accept_loss", Some(true));
    let _: WriteResult = client.call(call).await?;
    let result = serde_json::json!({ "cache": name, "removed": true });
    output::result(&result, &format!("the cache {name} was removed"));
    Ok(())
}
