//! History of a config: `GET /v1/cs/history` with `search=accurate` or with `nid=`, and
//! `/v1/cs/history/previous`. In v2 and v3 the list has a path of its own.
//!
//! In Nacos, the history row of an update shows the content before the update, so publishing that
//! content reverts the update. Trine's rows store the content after the change. To respond like
//! Nacos, this module takes the content from the preceding row. A change of the formal version uses
//! the preceding formal row; a change of a gray version uses the preceding row with the same gray
//! name.

use super::{
    fields::{key_of_form, resource, tenant_of_form},
    history_format::{V3Change, V3ChangeDetail, gray_name, history_detail, history_info},
};
use crate::{
    operation::{Guard, Next, Operation, Step, respond},
    wire::{api::Api, error::ApiError, form::Form, paging::Paging, response::Response},
};
use base::{Consistency, Revision};
use config::{ConfigKey, HistoryRow};
use edge::ask;
use std::sync::Arc;

const PAGE_SIZE_DEFAULT: usize = 100;
/// Number of history rows to fetch at a time while searching for the content before a change. The
/// search may have to skip rows, because the formal version and the gray versions of a config share
/// one history.
const SEARCH_ROWS: usize = 4;

pub(crate) fn list(form: &Form) -> Result<Operation, ApiError> {
    let paging = form.paging(PAGE_SIZE_DEFAULT)?;
    let tenant = tenant_of_form(form).unwrap_or_default().to_owned();
    let key = key_of_form(form)?;
    Ok(Operation::new(Guard::read(resource(&key), Consistency::Linearizable), move |_| {
        let request = ask::config::HistoryPage { key, offset: paging.offset(), limit: paging.size };
        Step::ask(request, move |context, (count, rows)| {
            let page = HistoryPage { paging, tenant, count, rows: Vec::new() };
            page.add(rows, context.transport.api())
        })
    }))
}

/// A page of changes. If their contents are large, the plane returns them in several replies.
struct HistoryPage {
    paging: Paging,
    tenant: String,
    /// Number of changes on all pages.
    count: usize,
    /// The rows so far, without their contents, which a list does not show.
    rows: Vec<HistoryRow>,
}

impl HistoryPage {
    /// Adds the rows of one reply. Then reads the rest of the page, or responds.
    fn add(mut self, rows: Vec<HistoryRow>, api: Api) -> Next {
        let oldest = rows.last().map(|row| (row.entry.key.clone(), row.revision));
        for mut row in rows {
            row.entry.content = Arc::default();
            self.rows.push(row);
        }
        let missing = self.paging.of(0..self.count).count().saturating_sub(self.rows.len());
        if let Some((key, revision)) = oldest
            && missing > 0
        {
            let request = ask::config::History { key, before: Some(revision), limit: missing };
            return Step::ask(request, move |_, rows| self.add(rows, api));
        }
        respond(if api.is_v3() {
            Response::json(&self.paging.page(self.count, self.rows.iter().map(V3Change::of)))
        } else {
            let items = self.rows.iter().map(|row| history_info(row, &self.tenant, None));
            Response::json_utf8(&self.paging.page(self.count, items))
        })
    }
}

/// Query for one change, with the content that it replaced.
#[derive(Debug)]
struct ShowHistoryRow {
    key: ConfigKey,
    tenant: String,
    selector: RowSelector,
    /// Whether to show the contents before and after the change.
    with_both_contents: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RowSelector {
    /// The change with this revision, which Nacos calls `nid`.
    Change(Revision),
    /// The newest change of a config. The value is the config's numeric id, which is the revision
    /// that created the config.
    NewestOf(Revision),
}

pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
    if form.non_blank("search").is_some() {
        return list(form);
    }
    from_http_v2(form)
}

pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowHistoryRow::read(form, "nid", RowSelector::Change)?.into_operation())
}

pub(crate) fn previous(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowHistoryRow::read(form, "id", RowSelector::NewestOf)?.into_operation())
}

/// Shows a change with the contents before and after it.
pub(crate) fn detail(form: &Form) -> Result<Operation, ApiError> {
    Ok(ShowHistoryRow {
        with_both_contents: true,
        ..ShowHistoryRow::read(form, "nid", RowSelector::Change)?
    }
    .into_operation())
}

impl ShowHistoryRow {
    fn into_operation(self) -> Operation {
        let guard = Guard::read(resource(&self.key), Consistency::Linearizable);
        Operation::new(guard, move |_| self.run())
    }

    fn run(self) -> Next {
        let before = match self.selector {
            RowSelector::Change(revision) => Some(Revision(revision.0.saturating_add(1))),
            RowSelector::NewestOf(_) => None,
        };
        self.read_rows(before, None)
    }

    /// `selected` is the row of the selected change, if it was among the newer rows.
    fn read_rows(self, before: Option<Revision>, selected: Option<HistoryRow>) -> Next {
        let request = ask::config::History { key: self.key.clone(), before, limit: SEARCH_ROWS };
        Step::ask(request, |context, rows| self.search(&rows, selected, context.transport.api()))
    }

    /// Parses the request. `parameter` is the HTTP parameter that holds a revision. `selector`
    /// turns it into a `RowSelector`.
    fn read(
        form: &Form,
        parameter: &str,
        selector: fn(Revision) -> RowSelector,
    ) -> Result<Self, ApiError> {
        let key = key_of_form(form)?;
        let text =
            form.non_blank(parameter).ok_or_else(|| ApiError::missing_of(parameter, "Long"))?;
        let number = text.parse().map_err(|_| {
            ApiError::caused(format!(
                "invalid {parameter} : {text}: a number that a list shows is taken"
            ))
        })?;
        let tenant = tenant_of_form(form).unwrap_or_default().to_owned();
        let selector = selector(Revision(number));
        Ok(Self { key, tenant, selector, with_both_contents: false })
    }

    fn not_found(&self) -> Next {
        let text = match self.selector {
            RowSelector::Change(nid) => {
                format!("certain config history for nid = {} not exist", nid.0)
            }
            RowSelector::NewestOf(id) => {
                format!("previous config history for id = {} not exist", id.0)
            }
        };
        Err(ApiError::not_found(text))
    }

    /// Encodes a change. `before` is the row with the previous content; for an insert or a removal
    /// it is `row` itself.
    fn response(&self, row: &HistoryRow, before: &HistoryRow, api: Api) -> Response {
        if api.is_v3() {
            Response::json(&V3ChangeDetail::of(row, before))
        } else if self.with_both_contents {
            Response::json_utf8(&history_detail(row, before, &self.tenant))
        } else {
            Response::json_utf8(&history_info(row, &self.tenant, Some(before)))
        }
    }

    fn is_selected(&self, row: &HistoryRow) -> bool {
        match self.selector {
            RowSelector::Change(revision) => row.revision == revision,
            RowSelector::NewestOf(created) => row.entry.created == created,
        }
    }

    /// Searches `rows`, newest first, for the selected change and for the row with the content that
    /// it replaced. Requests older rows if necessary.
    fn search(self, rows: &[HistoryRow], mut selected: Option<HistoryRow>, api: Api) -> Next {
        let Some(last) = rows.last() else { return self.not_found() };
        for row in rows {
            match &selected {
                None if self.is_selected(row) => {
                    if matches!(
                        row.operation,
                        config::Operation::Insert | config::Operation::Delete
                    ) {
                        return respond(self.response(row, row, api));
                    }
                    selected = Some(row.clone());
                }
                None => {
                    if matches!(self.selector, RowSelector::Change(_)) {
                        return self.not_found();
                    }
                }
                Some(found) if gray_name(found) == gray_name(row) => {
                    return respond(self.response(found, row, api));
                }
                Some(_) => {}
            }
        }
        self.read_rows(Some(last.revision), selected)
    }
}
