//! POST /v1/config-diff: compares two contents that the client already has, such as past versions.
//! It reads nothing, so it needs no permission.

use crate::{
    content_diff::{Budget, Compared, Detail, Pair, Version, compare},
    names,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use api_types::{ContentComparison, ContentPair};
use config::{ConfigKey, Details};
use edge::{Compute, Right};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let ContentPair { data_id, content_type, before, after } = request.json()?;
    let key = ConfigKey {
        namespace: access::PUBLIC_NAMESPACE.into(),
        group: names::DEFAULT_GROUP.into(),
        data_id: names::data_id(&data_id)?,
    };
    let details = Details { content_type: content_type.unwrap_or_default(), ..Details::default() };
    let job = Compute::new(move |_| {
        let version = |content| Version { content, details: &details };
        let pair = Pair {
            key: &key,
            before: before.as_ref().map(version),
            after: after.as_ref().map(version),
        };
        let Compared { diff, secrets, .. } = compare(pair, Detail::Full, &mut Budget::default());
        ContentComparison { diff, secrets, syntax: pair.syntax_error() }
    });
    Ok(Plan::new(Right::Everyone, move |_| Step::ask(job, |_, result| json(&result))))
}
