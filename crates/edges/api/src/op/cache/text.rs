//! Keys and databases in requests, and the bytes of the stores in responses.

use crate::{
    operation::{Context, HttpRequest},
    params::Params,
    problem::Problem,
};
use api_types::{key_text, text_bytes};
use bytes::Bytes;
use edge::{DATABASES, Database, Excerpt, MissingKey};

/// Parameter without an effect, for requests with a quoted key or value. A node of 0.4.0 rejects
/// it. That node would otherwise take the quotes literally, and read or write another key.
pub(super) const QUOTED: &str = "quoted";

/// The key in the path of a request, and its database.
#[derive(Clone, Debug)]
pub(super) struct KeyName {
    pub(super) key: Bytes,
    /// `None` if the request names none.
    pub(super) named_database: Option<Database>,
}

impl KeyName {
    pub(super) fn take(request: &mut HttpRequest) -> Result<Self, Problem> {
        let key = text_bytes(request.segment(0)).into();
        Ok(Self { key, named_database: take_database(&mut request.params)? })
    }

    pub(super) fn database(&self) -> Database {
        self.named_database.unwrap_or_default()
    }

    pub(super) fn not_found(&self, MissingKey { elsewhere }: &MissingKey) -> Problem {
        let what = format!("there is no key {}", key_text(&self.key));
        let why = format!("database {} has no key of this name", self.database());
        let others: Vec<String> = elsewhere.iter().map(Database::to_string).collect();
        let Some(first) = others.first() else {
            let next = "it may have expired; `trine cache scan` lists keys";
            return Problem::new(404, "not-found", what, why, next);
        };
        let why = format!("{why}, but database {} has one", others.join(" and "));
        Problem::new(404, "not-found", what, why, format!("add `--db {first}` (`db={first}`)"))
    }
}

pub(super) fn take_database(params: &mut Params) -> Result<Option<Database>, Problem> {
    let parse = |text: String| {
        Database::parse(text.as_bytes()).ok_or_else(|| {
            let why = format!("it must be a number from 0 to {}", DATABASES - 1);
            Problem::invalid(format!("parameter `db` is `{text:.80}`"), why, "correct it")
        })
    };
    params.take("db").map(parse).transpose()
}

/// Fails if the chosen cache has no such database.
pub(super) fn check_database(cx: &Context<'_>, database: Database) -> Result<(), Problem> {
    if cx.cache.is_none_or(|cache| database.index() < cache.databases()) {
        return Ok(());
    }
    let (why, next) = ("a sharded cache has only database 0", "leave out `--db` (`db`)");
    Err(Problem::invalid(format!("there is no database {database}"), why, next))
}

/// The beginning of a text, as `show` writes it. It ends with `…` if it is cut off.
pub(super) fn beginning(excerpt: &Excerpt, show: fn(&[u8]) -> String) -> String {
    show(&excerpt.bytes) + if excerpt.rest.is_some() { "…" } else { "" }
}
