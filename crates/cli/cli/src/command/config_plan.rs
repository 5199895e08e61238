//! `trine config plan FILE…`: shows the effects of `trine config apply FILE…`.

use super::{
    config_apply::{ApplyArgs, changes},
    config_options::SyntaxOption,
};
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{ChangeEffect, ComparedBy, ConfigPlan, KeyChange};
use http::Method;

pub(super) async fn run(
    client: &Client,
    format: Format,
    apply: ApplyArgs,
    syntax: &SyntaxOption,
) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "configs", "plan"]).json(&changes(&apply)?);
    let plan: ConfigPlan = client.call(syntax.add_to(call)).await?;
    output::write(format, &plan, || rows(&plan));
    if format == Format::Table {
        plan.changes.iter().for_each(|change| output::message(&summary(change)));
    }
    match plan.refusal {
        None => output::require_answers(&plan.silent),
        Some(problem) => Err(Failure::of(problem)),
    }
}

fn rows(plan: &ConfigPlan) -> Rows {
    let mut rows = Rows::new(&["GROUP", "DATA ID", "KEY", "CHANGE", "BEFORE", "AFTER"]);
    for change in &plan.changes {
        for key in &change.keys {
            rows.push([
                change.group.to_string(),
                change.data_id.to_string(),
                key_name(change.compared_by, key),
                key.kind.clone(),
                key.before.clone().unwrap_or_default(),
                key.after.clone().unwrap_or_default(),
            ]);
        }
    }
    rows
}

pub(super) fn key_name(compared_by: ComparedBy, change: &KeyChange) -> String {
    match compared_by {
        ComparedBy::Lines => format!("line {}", change.key),
        ComparedBy::Keys | ComparedBy::Nothing => change.key.clone(),
    }
}

/// Describes in one sentence how many clients receive the change.
fn summary(change: &ChangeEffect) -> String {
    let data_id = &change.data_id;
    if change.before_md5 == change.after_md5 {
        return format!("{data_id}: the content stays the same");
    }
    let gray = change.gray.iter();
    let gray = gray.map(|gray| format!("; {} keep the version {}", gray.listeners, gray.name));
    let more = match (change.compared_by, change.more_keys) {
        (ComparedBy::Nothing, _) => "; the contents are too large to be compared".to_owned(),
        (_, 0) => String::new(),
        (_, more) => format!("; {more} more differences"),
    };
    let (listeners, gray) = (change.listeners, gray.collect::<String>());
    let rollout = if change.ends_rollout { "; this ends the running rollout" } else { "" };
    format!("{data_id}: {listeners} clients receive it{gray}{more}{rollout}")
}
