//! `trine config retention` and `trine config purge`.

use super::ConfigArgs;
use crate::{
    client::{Call, Client},
    command::{cache::mebibytes, review::BypassOption},
    options,
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use api_types::{ConfigRetention, PurgeResult, RetentionUpdate, WriteResult};
use http::Method;
use std::time::Duration;

const PATH: [&str; 2] = ["v1", "config-retention"];

/// New limits. Versions beyond them are removed at once.
#[derive(clap::Args, Debug, Default, PartialEq)]
pub(crate) struct RetentionArgs {
    /// Keep a replaced version for this time, such as 90d
    #[arg(long, value_parser = options::duration, value_name = "TIME")]
    age: Option<Duration>,
    /// Keep at most this many versions of each config, up to 1000
    #[arg(long, value_name = "COUNT")]
    versions: Option<u32>,
    /// Limit all past versions to this size, such as 512MiB; `auto` follows the smallest voter's
    /// disk
    #[arg(long, value_parser = size, value_name = "SIZE")]
    size: Option<u64>,
}

pub(super) async fn run(
    client: &Client,
    format: Format,
    args: RetentionArgs,
) -> Result<(), Failure> {
    if args != RetentionArgs::default() {
        let update = RetentionUpdate {
            max_age_ms: args.age.map(|age| age.as_millis() as u64),
            max_versions: args.versions,
            max_bytes: args.size,
        };
        let _: WriteResult = client.call(Call::new(Method::PATCH, &PATH).json(&update)).await?;
    }
    let retention: ConfigRetention = client.call(Call::get(&PATH)).await?;
    output::write(format, &retention, || rows(&retention));
    Ok(())
}

pub(super) async fn purge(
    client: &Client,
    format: Format,
    config: &ConfigArgs,
    bypass: &BypassOption,
) -> Result<(), Failure> {
    let call = bypass.add_to(config.call(Method::DELETE, &["history"]));
    let result: PurgeResult = client.call(call).await?;
    // A mistyped name must not look as if a secret was removed.
    if result.purged == 0 && !result.exists {
        return Err(Failure::new(
            Exit::NotFound,
            "not-found",
            "nothing was purged",
            "there is no such config, and no history of one",
            "check the data id, the group and the namespace",
        ));
    }
    let kept = if result.exists { "; the current content is kept" } else { "" };
    match format {
        Format::Json => output::json(&result),
        Format::Table => output::message(&format!("past versions purged: {}{kept}", result.purged)),
    }
    Ok(())
}

fn rows(retention: &ConfigRetention) -> Rows {
    let limit = match retention.max_bytes {
        Some(bytes) if retention.automatic => format!("{} (auto)", mebibytes(bytes)),
        Some(bytes) => mebibytes(bytes),
        None => "auto".to_owned(),
    };
    let mut rows = Rows::new(&["AGE", "VERSIONS", "SIZE", "USED", "EVICTING"]);
    rows.push([
        output::duration(retention.max_age_ms / 1000),
        retention.max_versions.to_string(),
        limit,
        mebibytes(retention.bytes),
        if retention.evicting { "yes" } else { "no" }.to_owned(),
    ]);
    rows
}

/// Parses a value for `RetentionUpdate::max_bytes`.
fn size(text: &str) -> Result<u64, &'static str> {
    if text == "auto" {
        return Ok(0);
    }
    base::parse_size(text)
        .filter(|bytes| *bytes > 0)
        .ok_or("write a size such as 512MiB or 2GiB, or `auto`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_needs_a_unit_and_is_never_zero() {
        assert_eq!(["auto", "3MiB", "2GiB"].map(size), [Ok(0), Ok(3 << 20), Ok(2 << 30)]);
        for text in ["512", "0MiB", "-1GiB", "99999999999GiB"] {
            assert!(size(text).is_err(), "{text}");
        }
    }
}
