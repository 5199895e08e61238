//! `trine config search` and `trine instance search`.

use super::known_namespace;
use crate::{
    client::{Call, Client},
    command::service,
    options::ShortPageOptions,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{ConfigMatch, InstanceMatch, List};
use edge::HostPort;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Text to find, ignoring case
    text: String,
    /// Search only this namespace
    #[arg(short, long, value_name = "ID")]
    namespace: Option<String>,
    #[command(flatten)]
    page: ShortPageOptions,
}

#[derive(clap::Args, Debug)]
pub(crate) struct ConfigArgs {
    #[command(flatten)]
    search: Args,
    /// Search only these fields, separated by commas: name, group, tag, content
    #[arg(long = "in", value_name = "FIELDS")]
    fields: Option<String>,
}

impl Args {
    /// A search in a mistyped namespace would seem to prove that nothing uses the text.
    async fn require_namespace(&self, client: &Client) -> Result<(), Failure> {
        let Some(namespace) = &self.namespace else { return Ok(()) };
        known_namespace::require(client, namespace).await
    }

    fn call(&self, route: &str) -> Call {
        Call::get(&["v1", route])
            .query(self.page.query())
            .with("text", Some(&self.text))
            .with("namespace", self.namespace.as_ref())
    }
}

pub(crate) async fn configs(
    client: &Client,
    format: Format,
    args: ConfigArgs,
) -> Result<(), Failure> {
    args.search.require_namespace(client).await?;
    let found: List<ConfigMatch> =
        client.call(args.search.call("config-search").with("in", args.fields)).await?;
    output::write(format, &found, || config_rows(&found.items));
    service::print_remaining(&found);
    Ok(())
}

pub(crate) async fn instances(client: &Client, format: Format, args: &Args) -> Result<(), Failure> {
    args.require_namespace(client).await?;
    let found: List<InstanceMatch> = client.call(args.call("instance-search")).await?;
    output::write(format, &found, || instance_rows(&found.items));
    service::print_remaining(&found);
    Ok(())
}

fn config_rows(found: &[ConfigMatch]) -> Rows {
    let mut rows = Rows::new(&["NAMESPACE", "GROUP", "DATA ID", "TAGS", "LINE", "VERSION"]);
    for ConfigMatch { config, gray, change_request, lines, more_lines } in found {
        let version = match (gray, change_request) {
            (Some(name), _) => format!("gray {name}"),
            (None, Some(id)) => format!("request {id}"),
            (None, None) => "published".to_owned(),
        };
        let mut push = |line: &str| {
            rows.push(
                [&*config.namespace, &config.group, &config.data_id, &config.tags, line, &version]
                    .map(str::to_owned),
            );
        };
        for matched in lines {
            push(&format!("{}: {}", matched.line, matched.text.trim()));
        }
        if lines.is_empty() {
            push("");
        } else if *more_lines {
            push("more lines match");
        }
    }
    rows
}

fn instance_rows(found: &[InstanceMatch]) -> Rows {
    let mut rows = Rows::new(&["NAMESPACE", "GROUP", "SERVICE", "ADDRESS", "HEALTHY", "METADATA"]);
    for InstanceMatch { namespace, group, service, instance, matched_keys, .. } in found {
        let matched = instance.metadata.iter().filter(|(key, _)| matched_keys.contains(key));
        let matched: Vec<_> = matched.map(|(key, value)| format!("{key}={value}")).collect();
        rows.push([
            namespace.to_string(),
            group.to_string(),
            service.to_string(),
            HostPort { host: instance.ip.to_string(), port: instance.port }.to_string(),
            if instance.healthy { "yes" } else { "no" }.to_owned(),
            matched.join(","),
        ]);
    }
    rows
}
