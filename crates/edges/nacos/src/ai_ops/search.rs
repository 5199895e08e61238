//! Search by name in the lists of the AI registry.

use crate::{
    operation::filter::Filter,
    wire::{
        error::ApiError,
        form::{self, Form},
        paging::{self, Paging},
        response::{JSON, Response},
    },
};
use serde::Serialize;
use std::sync::Arc;

#[derive(Debug)]
pub(super) struct Search {
    pub(super) namespace: Arc<str>,
    name: Filter,
    paging: Paging,
}

impl Search {
    /// Parses a search request. `name` is the HTTP parameter that holds the search text. The HTTP
    /// parameter `search` chooses between exact and substring matching. If it is absent, the
    /// function `default` builds the filter.
    pub(super) fn from_http(
        form: &Form,
        name: &str,
        default: fn(&str) -> Filter,
    ) -> Result<Self, ApiError> {
        let filter = match form.non_blank("search") {
            None => default,
            Some("blur") => Filter::containing,
            Some("accurate") => Filter::accurate,
            Some(_) => {
                let text = "Param 'search' is illegal, it should be blur or accurate.";
                return Err(ApiError::plain(text));
            }
        };
        Ok(Self {
            namespace: form::canonical(form.get("namespaceId")),
            name: filter(form.non_blank(name).unwrap_or_default()),
            paging: form.paging(form::V3_PAGE_SIZE_DEFAULT)?,
        })
    }

    /// The requested page of the matching entries, ordered by name.
    pub(super) fn page<T, I: Serialize>(
        &self,
        mut entries: Vec<T>,
        name: fn(&T) -> &String,
        item: impl Fn(&T) -> I,
    ) -> Result<Response, ApiError> {
        entries.retain(|entry| self.name.matches(name(entry)));
        entries.sort_by(|a, b| name(a).cmp(name(b)));
        let page = self.paging.page(entries.len(), self.paging.of(&entries).map(item));
        paging::encode(JSON, &page)
    }
}
