//! Query parameters. A parameter that the route does not know, or that is malformed, is an error.

use crate::{names, problem::Problem};
use api_types::parse_rfc3339;
use base::{Consistency, Demand, NodeId};
use config::ConfigKey;
use edge::Views;
use naming::ServiceKey;
use std::{collections::BTreeMap, str::FromStr, sync::Arc};

const PAGE_ITEMS_DEFAULT: usize = 100;
const PAGE_ITEMS_MAX: usize = 1_000;
/// Default and maximum length of a page whose items contain excerpts of contents or metadata.
const SHORT_PAGE_ITEMS_MAX: usize = 100;

/// Query parameters of a request. The route takes them out one by one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Params {
    given: BTreeMap<String, String>,
    known: Vec<&'static str>,
    /// Parameters that the route requires.
    required: Vec<&'static str>,
}

impl Params {
    pub(crate) fn parse(query: &str) -> Result<Self, Problem> {
        let mut given = BTreeMap::new();
        for pair in edge::form_pairs(query.as_bytes()) {
            let (name, value) = pair.map_err(|edge::NotUtf8| {
                Problem::invalid(
                    "a parameter is not UTF-8",
                    "its percent-encoded bytes are no valid text",
                    "encode the text as UTF-8",
                )
            })?;
            if let Some(first) = given.insert(name.clone(), value.clone()) {
                return Err(Problem::invalid(
                    format!("parameter `{name}` is given twice"),
                    format!("its values are `{first}` and `{value}`"),
                    "send it once",
                ));
            }
        }
        Ok(Self { given, known: Vec::new(), required: Vec::new() })
    }

    /// Takes a parameter, if it was sent.
    pub(crate) fn take(&mut self, name: &'static str) -> Option<String> {
        self.known.push(name);
        self.given.remove(name)
    }

    /// Whether a parameter was sent, and has not been taken yet.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.given.contains_key(name)
    }

    /// Takes and parses a parameter, if it was sent. `form` describes a valid value.
    pub(crate) fn take_as<T: FromStr>(
        &mut self,
        name: &'static str,
        form: &str,
    ) -> Result<Option<T>, Problem> {
        let Some(text) = self.take(name) else { return Ok(None) };
        text.parse().map(Some).map_err(|_| {
            Problem::invalid(
                format!("parameter `{name}` is `{text}`"),
                format!("it must be {form}"),
                "correct it or leave it out",
            )
        })
    }

    /// Takes `node`: the node whose state the client wants to see.
    pub(crate) fn node(&mut self, views: &dyn Views) -> Result<Option<NodeId>, Problem> {
        self.take("node").map(|text| names::member(&text, views)).transpose()
    }

    /// Whether the query asks for a watch.
    pub(crate) fn is_watch(&self) -> bool {
        self.given.get("watch").is_some_and(|watch| watch != "false")
    }

    /// Fails if the query asks for a watch, because nodes do not forward streams.
    pub(crate) fn refuse_watch(&self) -> Result<(), Problem> {
        if !self.is_watch() {
            return Ok(());
        }
        Err(Problem::invalid(
            "another node cannot be watched through this one",
            "`node` and `watch` exclude each other",
            "leave out one of them, or watch that node at its own address",
        ))
    }

    /// The remaining parameters, encoded as a query string.
    pub(crate) fn encode(&self) -> String {
        form_urlencoded::Serializer::new(String::new()).extend_pairs(&self.given).finish()
    }

    /// A path with the remaining parameters.
    pub(crate) fn with_path(&self, path: &str) -> String {
        if self.given.is_empty() { path.to_owned() } else { format!("{path}?{}", self.encode()) }
    }

    /// The values of the remaining parameters.
    pub(crate) fn values(&self) -> impl Iterator<Item = &String> {
        self.given.values()
    }

    /// Adds or replaces a parameter, for a request to another node.
    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.given.insert(name.to_owned(), value.to_owned());
    }

    /// Takes a parameter that must be sent. `form` describes a valid value.
    pub(crate) fn required(&mut self, name: &'static str, form: &str) -> Result<String, Problem> {
        self.required.push(name);
        self.take(name).filter(|text| !text.is_empty()).ok_or_else(|| {
            let what = format!("parameter `{name}` is missing");
            Problem::invalid(what, format!("it must be {form}"), "add it")
        })
    }

    /// Parameters that the route has read, each with whether it is required.
    #[cfg(test)]
    pub(crate) fn known(&self) -> impl Iterator<Item = (&'static str, bool)> {
        self.known.iter().map(|name| (*name, self.required.contains(name)))
    }

    /// Fails if the route has not taken all parameters, so that a misspelt parameter is not
    /// silently ignored.
    pub(crate) fn finish(&self) -> Result<(), Problem> {
        let Some(name) = self.given.keys().next() else { return Ok(()) };
        if name == "at" {
            return Err(Problem::new(
                400,
                "no-time-travel",
                "this route only returns the current state",
                "its past states are not stored",
                "leave out `at`; the OpenAPI document shows which routes accept it",
            ));
        }
        let known = if self.known.is_empty() {
            "this route has no parameters".to_owned()
        } else {
            format!("the parameters of this route are {}", self.known.join(", "))
        };
        Err(Problem::invalid(
            format!("unknown parameter `{name}`"),
            known,
            "correct it or leave it out",
        ))
    }

    /// Takes an RFC 3339 time, if it was sent. Returns Unix milliseconds.
    pub(crate) fn time(&mut self, name: &'static str) -> Result<Option<u64>, Problem> {
        let Some(text) = self.take(name) else { return Ok(None) };
        parse_rfc3339(&text).map(Some).ok_or_else(|| {
            Problem::invalid(
                format!("parameter `{name}` is `{text}`"),
                "it must be a time in UTC, such as 2026-11-21T03:44:55Z (RFC 3339)",
                "correct it or leave it out",
            )
        })
    }

    /// Takes `namespace`. The default is `public`.
    pub(crate) fn namespace(&mut self) -> Result<Arc<str>, Problem> {
        let given = self.take("namespace").filter(|text| !text.is_empty());
        names::namespace(&given.unwrap_or_else(|| access::PUBLIC_NAMESPACE.to_owned()))
    }

    /// Takes `namespace`, or returns `None` for `all_namespaces=true`.
    pub(crate) fn namespace_or_all(&mut self) -> Result<Option<Arc<str>>, Problem> {
        let is_all = self.take_as("all_namespaces", "`true` or `false`")?.unwrap_or(false);
        if is_all { Ok(None) } else { self.namespace().map(Some) }
    }

    /// Takes `group`. The default is `DEFAULT_GROUP`.
    fn group(&mut self) -> Result<Arc<str>, Problem> {
        names::group(&self.take("group").unwrap_or_else(|| names::DEFAULT_GROUP.to_owned()))
    }

    /// Service with the given name, and `namespace` and `group` from the query.
    pub(crate) fn service(&mut self, name: &str) -> Result<ServiceKey, Problem> {
        Ok(ServiceKey {
            namespace: self.namespace()?,
            group: self.group()?,
            name: names::service(name)?,
        })
    }

    /// Config with the given data id, and `namespace` and `group` from the query.
    pub(crate) fn config(&mut self, data_id: &str) -> Result<ConfigKey, Problem> {
        Ok(ConfigKey {
            namespace: self.namespace()?,
            group: self.group()?,
            data_id: names::data_id(data_id)?,
        })
    }

    /// Takes `note`, unless it is blank.
    pub(crate) fn note(&mut self) -> Option<Arc<str>> {
        self.take("note").filter(|note| !note.trim().is_empty()).map(Arc::from)
    }

    /// Takes the filter of a list: `group` and `contains`.
    pub(crate) fn filter(&mut self) -> Result<crate::filter::Filter, Problem> {
        let group = self.take("group").map(|group| names::group(&group)).transpose()?;
        Ok(crate::filter::Filter { group, contains: self.contains() })
    }

    /// Takes `contains`, a part of a name. People paste it, so white space around it is dropped.
    pub(crate) fn contains(&mut self) -> crate::search::Needle {
        crate::search::Needle::new(self.take("contains").unwrap_or_default().trim())
    }

    /// Takes the page of a list: `offset` and `limit`.
    pub(crate) fn page(&mut self) -> Result<(usize, usize), Problem> {
        Ok((self.offset()?, self.limit(PAGE_ITEMS_DEFAULT, PAGE_ITEMS_MAX)?))
    }

    /// Like [`Self::page`], for a list of large items.
    pub(crate) fn short_page(&mut self) -> Result<(usize, usize), Problem> {
        Ok((self.offset()?, self.limit(SHORT_PAGE_ITEMS_MAX, SHORT_PAGE_ITEMS_MAX)?))
    }

    fn offset(&mut self) -> Result<usize, Problem> {
        Ok(self.take_as("offset", "a number, 0 for the first item")?.unwrap_or(0))
    }

    /// Takes `limit`, a number from 1 to `max`.
    pub(crate) fn limit(&mut self, default: usize, max: usize) -> Result<usize, Problem> {
        let form = format!("a number from 1 to {max}");
        let limit = self.take_as("limit", &form)?.unwrap_or(default);
        if (1..=max).contains(&limit) {
            return Ok(limit);
        }
        Err(Problem::invalid(
            format!("parameter `limit` is {limit}"),
            format!("it must be {form}"),
            "send several requests for more items",
        ))
    }

    /// Takes `consistency`. A level in the request is a floor; the default is not.
    pub(crate) fn consistency(&mut self, default: Consistency) -> Result<Demand, Problem> {
        Ok(self.take_as("consistency", Demand::FORMS)?.unwrap_or(Demand::Prefer(default)))
    }
}
