//! POST /v1/config-history: imports the history of configs that are being migrated from another
//! server.

use crate::{
    names,
    op::config_resource,
    operation::{HttpRequest, Plan, Step},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{PastChange, PastOperation, parse_rfc3339};
use config::{Author, ConfigKey, Details, PastVersion};
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let changes: Vec<PastChange> = request.json()?;
    let versions: Vec<PastVersion> =
        changes.into_iter().map(version).collect::<Result<_, Problem>>()?;
    // Only administrators may record past versions, because the request can name any user as their
    // author.
    let mut resources = vec![Resource::Accounts];
    resources.extend(versions.iter().map(|version| config_resource(&version.key)));
    Ok(Plan::new(Right::ToAll(Action::Write, resources), |_| {
        Step::ask(ask::config::RecordPast { versions }, |_, published| {
            super::put::respond(&[], published)
        })
    }))
}

fn version(change: PastChange) -> Result<PastVersion, Problem> {
    let or_default = |value: Option<_>, default: &str| value.unwrap_or_else(|| default.into());
    let key = ConfigKey {
        namespace: names::namespace(&or_default(change.namespace, access::PUBLIC_NAMESPACE))?,
        group: names::group(&or_default(change.group, names::DEFAULT_GROUP))?,
        data_id: names::data_id(&change.data_id)?,
    };
    let at_ms = parse_rfc3339(&change.modified_at).ok_or_else(|| {
        Problem::invalid(
            format!("the time of a version of {key} is `{:.80}`", change.modified_at),
            "it must be a time in UTC, such as 2026-11-21T03:44:55Z (RFC 3339)",
            "correct it and send all versions again",
        )
    })?;
    Ok(PastVersion {
        key,
        operation: match change.operation {
            PastOperation::Insert => config::Operation::Insert,
            PastOperation::Update => config::Operation::Update,
            PastOperation::Delete => config::Operation::Delete,
        },
        content: change.content.into(),
        details: Details {
            content_type: change.content_type.unwrap_or_default(),
            encrypted_data_key: change.encrypted_data_key,
            ..Details::default()
        },
        author: Author { user: change.modified_by, address: change.address },
        at_ms,
    })
}
