//! `trine config plan FILE…`: shows the effects of `trine config apply FILE…`.

use super::{
    apply::{ApplyArgs, changes},
    diff::{audience, key_name, remarks, syntax_warning, visible},
    options::SyntaxOption,
    secrets::{SecretsOption, mask_diff},
};
use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{ChangeEffect, ConfigPlan};
use http::Method;

pub(super) async fn run(
    client: &Client,
    format: Format,
    apply: ApplyArgs,
    syntax: &SyntaxOption,
    secrets: &SecretsOption,
) -> Result<(), Failure> {
    let call =
        Call::new(Method::POST, &["v1", "configs", "plan"]).json(&changes(client, &apply).await?);
    let mut plan: ConfigPlan = client.call(syntax.add_to(call)).await?;
    if !secrets.show_secrets {
        plan.changes.iter_mut().for_each(|change| mask_diff(&mut change.diff));
    }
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
        for key in &change.diff.keys {
            rows.push([
                change.group.to_string(),
                change.data_id.to_string(),
                visible(&key_name(&change.diff, key)),
                key.kind.clone(),
                visible(key.before.as_deref().unwrap_or_default()),
                visible(key.after.as_deref().unwrap_or_default()),
            ]);
        }
    }
    rows
}

/// Describes in one line what the table does not show.
fn summary(change: &ChangeEffect) -> String {
    let mut clauses = vec![audience(change)];
    clauses.extend(remarks(&change.diff));
    clauses.extend(change.syntax.as_ref().map(syntax_warning));
    format!("{}: {}", change.data_id, clauses.join("; "))
}
