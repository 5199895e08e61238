//! History of a config: `GET /v1/cs/history` with `search=accurate` or with `nid=`, and `/v1/cs/history/previous`.
//! In v2 and v3 the list has a path of its own.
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
    operation::{Context, Event, Operate, Operation, Requirement, Step, fail},
    wire::{api::Api, error::ApiError, form::Form, paging::Paging, response::Response},
};
use base::{Consistency, Revision};
use config::{ConfigKey, HISTORY_ROWS_MAX, HistoryRow, Reply, Request};

const PAGE_SIZE_DEFAULT: usize = 100;
/// Number of history rows to fetch at a time while searching for the content before a change. The
/// search may have to skip rows, because the formal version and the gray versions of a config share
/// one history.
const SEARCH_ROWS: usize = 4;

/// Query for one page of a config's changes.
#[derive(Debug)]
pub(crate) struct ListHistory {
    key: ConfigKey,
    /// Namespace as the client wrote it.
    tenant: String,
    paging: Paging,
}

impl ListHistory {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        let paging = form.paging(PAGE_SIZE_DEFAULT, HISTORY_ROWS_MAX)?;
        let tenant = tenant_of_form(form).unwrap_or_default().to_owned();
        Ok(Self { key: key_of_form(form)?, tenant, paging }.into())
    }
}

impl Operate for ListHistory {
    fn requirement(&self) -> Requirement {
        Requirement::read(resource(&self.key), Consistency::Linearizable)
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        let (key, limit) = (self.key.clone(), self.paging.size);
        let offset = self.paging.offset();
        Step::Request(edge::Request::Config(Request::HistoryPage { key, offset, limit }))
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Config(Reply::HistoryPage { count, rows })) => {
                Step::Respond(if context.transport.api().is_v3() {
                    Response::json(&self.paging.page(count, rows.iter().map(V3Change::of)))
                } else {
                    let items = rows.iter().map(|row| history_info(row, &self.tenant, None));
                    Response::json_utf8(&self.paging.page(count, items))
                })
            }
            event => fail(event),
        }
    }
}

/// Query for one change, with the content that it replaced.
#[derive(Debug)]
pub(crate) struct ShowHistoryRow {
    key: ConfigKey,
    tenant: String,
    selector: RowSelector,
    /// Whether to show the contents before and after the change.
    with_both_contents: bool,
    /// History row of the selected change; `None` until the search finds it.
    row: Option<HistoryRow>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RowSelector {
    /// The change with this revision, which Nacos calls `nid`.
    Change(Revision),
    /// The newest change of a config. The value is the config's numeric id, which is the revision that created the config.
    NewestOf(Revision),
}

impl ShowHistoryRow {
    pub(crate) fn from_http(form: &Form) -> Result<Operation, ApiError> {
        if form.non_blank("search").is_some() {
            return ListHistory::from_http(form);
        }
        Self::from_http_v2(form)
    }

    pub(crate) fn from_http_v2(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self::read(form, "nid", RowSelector::Change)?.into())
    }

    pub(crate) fn previous(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self::read(form, "id", RowSelector::NewestOf)?.into())
    }

    /// Shows a change with the contents before and after it.
    pub(crate) fn detail(form: &Form) -> Result<Operation, ApiError> {
        Ok(Self { with_both_contents: true, ..Self::read(form, "nid", RowSelector::Change)? }
            .into())
    }

    /// Parses the request. `parameter` is the HTTP parameter that holds a revision. `selector` turns it into a `RowSelector`.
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
        Ok(Self { key, tenant, selector, with_both_contents: false, row: None })
    }

    fn request_rows(&self, before: Option<Revision>) -> Step {
        let (key, limit) = (self.key.clone(), SEARCH_ROWS);
        Step::Request(edge::Request::Config(Request::History { key, before, limit }))
    }

    fn not_found(&self) -> Step {
        let text = match self.selector {
            RowSelector::Change(nid) => {
                format!("certain config history for nid = {} not exist", nid.0)
            }
            RowSelector::NewestOf(id) => {
                format!("previous config history for id = {} not exist", id.0)
            }
        };
        Step::Fail(ApiError::not_found(text))
    }

    /// Encodes a change. `before` is the row with the previous content; for an insert or a removal it is `row`
    /// itself.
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
    fn search(&mut self, rows: &[HistoryRow], api: Api) -> Step {
        let Some(last) = rows.last() else { return self.not_found() };
        for row in rows {
            match &self.row {
                None if self.is_selected(row) => {
                    if matches!(
                        row.operation,
                        config::Operation::Insert | config::Operation::Delete
                    ) {
                        return Step::Respond(self.response(row, row, api));
                    }
                    self.row = Some(row.clone());
                }
                None => {
                    if matches!(self.selector, RowSelector::Change(_)) {
                        return self.not_found();
                    }
                }
                Some(found) if gray_name(found) == gray_name(row) => {
                    return Step::Respond(self.response(found, row, api));
                }
                Some(_) => {}
            }
        }
        self.request_rows(Some(last.revision))
    }
}

impl Operate for ShowHistoryRow {
    fn requirement(&self) -> Requirement {
        Requirement::read(resource(&self.key), Consistency::Linearizable)
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        match self.selector {
            RowSelector::Change(revision) => {
                self.request_rows(Some(Revision(revision.0.saturating_add(1))))
            }
            RowSelector::NewestOf(_) => self.request_rows(None),
        }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Config(Reply::History(rows))) => {
                self.search(&rows, context.transport.api())
            }
            event => fail(event),
        }
    }
}
