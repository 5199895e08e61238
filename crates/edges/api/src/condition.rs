//! The headers `If-Match` and `If-None-Match` of writes.
//!
//! A route's parser names the object that a header refers to. The session adds the conditions to
//! the write of that call, and answers if one does not hold, so the operation knows nothing else
//! about them. A header that no parser has taken is refused.

use crate::{
    operation::{HttpRequest, Step},
    problem::Problem,
};
use edge::{CONDITIONS_PROTOCOL, Condition, Object, Request, Unmet, Version, Views};
use http::header::{IF_MATCH, IF_NONE_MATCH, IF_UNMODIFIED_SINCE};
use std::sync::Arc;

const NOTHING: &str = "nothing was changed";

impl HttpRequest {
    /// Takes `If-Match` as the version that this object must have.
    pub(crate) fn if_match(&mut self, object: Object) -> Result<(), Problem> {
        if !self.headers.contains_key(IF_MATCH) {
            return Ok(());
        }
        let version = self.entity_tag().and_then(|tag| tag.parse().ok()).ok_or_else(|| {
            Problem::invalid(
                "the header If-Match is invalid",
                format!("it must be one version of {object}, in double quotes"),
                format!("read it, and send its field `{}`", version_field(&object)),
            )
        })?;
        self.headers.remove(IF_MATCH);
        self.conditions.push(Condition { object, version });
        Ok(())
    }

    /// Takes `If-Match` if it is the md5 of a content, which the config plane checks itself.
    /// Otherwise like [`Self::if_match`].
    pub(crate) fn if_match_or_md5(&mut self, object: Object) -> Result<Option<Arc<str>>, Problem> {
        let is_md5 = |tag: &&str| tag.len() == 32 && tag.bytes().all(|it| it.is_ascii_hexdigit());
        let Some(md5) = self.entity_tag().filter(is_md5).map(str::to_ascii_lowercase) else {
            return self.if_match(object).map(|()| None);
        };
        self.headers.remove(IF_MATCH);
        Ok(Some(md5.into()))
    }

    /// Takes `If-Match` as the digest of a string in the cache, which its store checks.
    pub(crate) fn if_match_digest(&mut self) -> Result<Option<Box<str>>, Problem> {
        if !self.headers.contains_key(IF_MATCH) {
            return Ok(None);
        }
        let is_digest =
            |tag: &&str| tag.len() == 16 && tag.bytes().all(|it| it.is_ascii_hexdigit());
        let digest = self.entity_tag().filter(is_digest).map(Box::from).ok_or_else(|| {
            Problem::invalid(
                "the header If-Match is invalid",
                "it must be one version of the string, in double quotes",
                "read the key, and send its field `etag`",
            )
        })?;
        self.headers.remove(IF_MATCH);
        Ok(Some(digest))
    }

    /// Takes `If-None-Match: *` as the condition that this object does not exist.
    pub(crate) fn if_none_match(&mut self, object: Object) -> Result<(), Problem> {
        if self.creates_only()? {
            self.conditions.push(Condition { object, version: Version::ABSENT });
        }
        Ok(())
    }

    /// Takes `If-None-Match: *`, for a route that has a command of its own for creations.
    pub(crate) fn creates_only(&mut self) -> Result<bool, Problem> {
        if self.headers.get_all(IF_NONE_MATCH).iter().any(|value| value != "*") {
            return Err(Problem::invalid(
                "the header If-None-Match is invalid",
                "a write supports only `*`, which refuses to replace anything",
                "correct it or leave it out",
            ));
        }
        Ok(self.headers.remove(IF_NONE_MATCH).is_some())
    }

    /// Takes `gray_revision` as the version that this object must have. It is a parameter, because
    /// the headers of its routes refer to the formal version.
    pub(crate) fn gray_revision(&mut self, object: Object) -> Result<(), Problem> {
        let version = self.params.take_as("gray_revision", "the revision of a gray version")?;
        self.conditions.extend(version.map(|version| Condition { object, version }));
        Ok(())
    }

    /// Fails if a write has a condition that its parser has not taken, so that no client relies on
    /// a condition that is ignored.
    pub(crate) fn refuse_other_conditions(&self) -> Result<(), Problem> {
        let names = [IF_MATCH, IF_NONE_MATCH, IF_UNMODIFIED_SINCE];
        match names.iter().find(|name| self.headers.contains_key(*name)) {
            None => Ok(()),
            Some(name) => Err(Problem::invalid(
                format!("the condition {name} is not supported here"),
                "this route would ignore it",
                "leave it out",
            )),
        }
    }

    /// The only value of `If-Match`, without its quotes.
    fn entity_tag(&self) -> Option<&str> {
        let mut values = self.headers.get_all(IF_MATCH).iter();
        let (Some(value), None) = (values.next(), values.next()) else { return None };
        value.to_str().ok()?.strip_prefix('"')?.strip_suffix('"')
    }
}

/// The field in which a read returns the version of an object.
fn version_field(object: &Object) -> &'static str {
    match object {
        Object::Config(_) | Object::Gray(..) | Object::Grays(_) => "revision",
        Object::Lock(_) => "token",
        Object::User(_)
        | Object::Role(_)
        | Object::ApiToken(_)
        | Object::Namespace(_)
        | Object::Service(_) => "etag",
    }
}

/// Whether log entries can have conditions. Until then this node checks them against its own state.
pub(crate) fn are_logged(views: &dyn Views) -> bool {
    views.cluster().is_some_and(|cluster| cluster.protocol >= CONDITIONS_PROTOCOL)
}

/// Moves the conditions of a call to a step, if that is a write.
pub(crate) fn add_to(step: Step, conditions: &mut Vec<Condition>) -> Step {
    match step {
        Step::Ask(
            write @ (Request::Config(config::Request::Write(_))
            | Request::Access(access::Request::Change(_))
            | Request::Naming(_)
            | Request::Lock(_)),
            then,
        ) if !conditions.is_empty() => {
            let conditions = std::mem::take(conditions);
            Step::Ask(Request::Conditional { conditions, write: Box::new(write) }, then)
        }
        step => step,
    }
}

pub(crate) fn problem(Unmet { condition, current }: &Unmet) -> Problem {
    match (&condition.object, condition.version, *current) {
        (object @ Object::Grays(_), ..) => conflict(format!("{object} has changed")),
        (object, Version::ABSENT, _) => already_exists(object),
        (object, _, Version::ABSENT) => no_longer_exists(object),
        (object, ..) => conflict(format!("{object} has changed")),
    }
}

pub(crate) fn no_longer_exists(object: &Object) -> Problem {
    conflict(format!("{object} no longer exists"))
}

pub(crate) fn conflict(why: String) -> Problem {
    let next = "read it again, and repeat the change if it is still right";
    Problem::new(412, "cas-conflict", NOTHING, why, next)
}

pub(crate) fn already_exists(object: &impl std::fmt::Display) -> Problem {
    let why = format!("{object} already exists");
    let next = "choose another name, or change the existing one";
    Problem::new(412, "already-exists", "nothing was created", why, next)
}
