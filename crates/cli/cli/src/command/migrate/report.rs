//! Output of a migration: progress, plan and result.

use super::{
    copy::{Refused, Uncopied},
    count, message, note,
    source::ReadSource,
};
use crate::{
    output::{self, Format, Rows},
    problem::{Exit, Failure},
    progress::Bar,
};
use migrate::{Difference, Gap, Inventory, Item, State};
use serde::Serialize;
use std::collections::BTreeSet;

/// Maximum number of missing items of one kind that the plan lists on the terminal. JSON contains
/// all of them.
const NAMED_MAX: usize = 10;

/// Progress bar of the current phase, with its label.
#[derive(Default)]
pub(super) struct Progress(Option<(String, Bar)>);

impl Progress {
    pub(super) fn show(&mut self, verb: &str, what: &str, done: usize, total: usize) {
        let label = format!("{verb} {what}");
        let bar = match self.0.take() {
            Some((current, bar)) if current == label => bar,
            Some(_) | None => Bar::of_items(&label),
        };
        bar.set(done, total);
        self.0 = (done < total).then_some((label, bar));
    }

    /// Removes the bar of a phase that had fewer items than announced.
    pub(super) fn clear(&mut self) {
        self.0 = None;
    }
}

/// Plan and result of a migration.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    source: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    #[serde(serialize_with = "as_texts")]
    pub(super) plan: Vec<Difference>,
    /// Data that the source does not provide.
    #[serde(serialize_with = "as_lines")]
    gaps: Vec<Gap>,
    copied: usize,
    /// Differences after the copy. Without a copy, the same as the plan.
    #[serde(serialize_with = "as_texts")]
    pub(super) differences: Vec<Difference>,
    /// Items that this cluster refused, with the reason.
    refused: Vec<Refused>,
}

#[derive(Serialize)]
struct DifferenceText {
    item: String,
    state: String,
}

fn as_texts<S: serde::Serializer>(all: &[Difference], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(all.iter().map(|Difference { item, state }| DifferenceText {
        item: item.to_string(),
        state: state.to_string(),
    }))
}

fn as_lines<S: serde::Serializer>(gaps: &[Gap], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(gaps.iter().map(ToString::to_string))
}

impl Report {
    pub(super) fn new(source: &ReadSource, plan: Vec<Difference>) -> Self {
        Self {
            source: source.name.clone(),
            version: source.version.clone(),
            differences: plan.clone(),
            plan,
            gaps: source.inventory.gaps.clone(),
            copied: 0,
            refused: Vec::new(),
        }
    }

    /// Adds the result of the copy: the remaining differences, refused items, and data that the
    /// source did not provide.
    pub(super) fn finish(
        &mut self,
        planned: &[Difference],
        differences: Vec<Difference>,
        uncopied: Uncopied,
        gaps: &[Gap],
    ) {
        let left: BTreeSet<&Item> = differences.iter().map(|difference| &difference.item).collect();
        self.copied = planned.iter().filter(|planned| !left.contains(&planned.item)).count();
        (self.differences, self.refused) = (differences, uncopied.refused);
        self.gaps = [gaps, &uncopied.gaps].concat();
    }

    /// Prints the number of items by kind, and the names of items that need attention.
    pub(super) fn print_plan(&self, format: Format, inventory: &Inventory, overwrite: bool) {
        if format == Format::Json {
            return;
        }
        if let Some(version) = &self.version {
            message(&format!("{} is Nacos {version}", self.source));
        }
        let mut rows = Rows::new(&["DATA", "IN SOURCE", "TO COPY", "DIFFERENT HERE", "BLOCKED"]);
        for (kind, total) in count(inventory).into_iter().filter(|(_, total)| *total > 0) {
            let of = |matches: fn(&State) -> bool| {
                let found = self.plan.iter().filter(|found| found.item.kind() == kind);
                found.filter(|found| matches(&found.state)).count().to_string()
            };
            rows.push([
                kind.to_owned(),
                total.to_string(),
                of(|state| matches!(state, State::Missing)),
                of(|state| matches!(state, State::Differs(_))),
                of(|state| matches!(state, State::Blocked(_))),
            ]);
        }
        output::text(&rows.text(output::Destination::stdout()));
        for gap in &self.gaps {
            note(&format!("not in the plan: {gap}"));
        }
        self.print_names(overwrite);
    }

    fn print_names(&self, overwrite: bool) {
        let mut named = ("", 0);
        for Difference { item, state } in &self.plan {
            if named.0 != item.kind() {
                named = (item.kind(), 0);
            }
            if *state == State::Missing {
                named.1 += 1;
                match named.1 {
                    ..=NAMED_MAX => message(&format!("copy     {item}")),
                    n if n == NAMED_MAX + 1 => {
                        message(&format!("copy     more {}; -o json names all", item.kind()));
                    }
                    _ => {}
                }
                continue;
            }
            let verb = match state {
                State::Blocked(_) => "blocked ",
                _ if overwrite => "replace ",
                _ => "keep    ",
            };
            message(&format!("{verb} {item}: {state}"));
        }
    }

    /// Prints the result. Fails if there are differences, or if data is missing that the source
    /// should have provided.
    pub(super) fn print_result(&self, format: Format, dry_run: bool) -> Result<(), Failure> {
        if format == Format::Json {
            output::json(self);
        }
        if dry_run {
            message("nothing was changed");
            let Some(why) = self.first_obstacle() else { return Ok(()) };
            let (what, next) = ("not all data can be copied", "see the notes above");
            return Err(Failure::new(Exit::Conflict, "differences", what, why, next));
        }
        if format == Format::Table {
            self.print_problems();
        }
        let problems = self.problems();
        let copied = self.copied;
        if let Some(first) = problems.first() {
            return Err(Failure::new(
                Exit::Conflict,
                "differences",
                format!("{copied} items copied; {} are missing or different", problems.len()),
                first.clone(),
                "use --overwrite for the state of the source, set missing passwords with `trine user put`, and run the command again",
            ));
        }
        let unknown: Vec<&str> = self.gaps.iter().map(|gap| &*gap.data).collect();
        if unknown.is_empty() {
            message(&format!("{copied} items copied; this cluster has all data"));
        } else {
            let unknown = unknown.join(", ");
            message(&format!("{copied} items copied; no differences, but not compared: {unknown}"));
        }
        Ok(())
    }

    /// Describes everything that keeps the copy from being complete.
    pub(super) fn problems(&self) -> Vec<String> {
        let refused = self.refused.iter().map(|one| format!("{}: {}", one.item, one.reason));
        // A refused item also appears in `differences`. It is listed only once, with the reason for
        // the refusal.
        let names: BTreeSet<&str> = self.refused.iter().map(|one| &*one.item).collect();
        let others = self.differences.iter().map(|one| (one.item.to_string(), &one.state));
        let others = others.filter(|(item, _)| !names.contains(&**item));
        let differences = others.map(|(item, state)| format!("{item}: {state}"));
        let gaps = self.gaps.iter().filter(|gap| !gap.is_normal).map(ToString::to_string);
        refused.chain(differences).chain(gaps).collect()
    }

    /// The first reason why a copy would be incomplete.
    fn first_obstacle(&self) -> Option<String> {
        let gap = self.gaps.iter().find(|gap| !gap.is_normal).map(ToString::to_string);
        let blocked = self.plan.iter().find(|found| matches!(found.state, State::Blocked(_)));
        gap.or(blocked.map(|Difference { item, state }| format!("{item}: {state}")))
    }

    fn print_problems(&self) {
        for Refused { item, reason } in &self.refused {
            message(&format!("refused  {item}: {reason}"));
        }
        for gap in &self.gaps {
            message(&format!("missing  {gap}"));
        }
        for Difference { item, state } in &self.differences {
            output::line(&output::replace_control_characters(&format!("{item}: {state}")));
        }
    }
}
