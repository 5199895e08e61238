//! A route, and its description for the OpenAPI document.

use crate::{
    operation::{ARCHIVE, BINARY, EVENTS, HttpRequest, Plan},
    problem::Problem,
    review::ReviewOptions,
};
use edge::Cost;
use http::Method;
#[cfg(test)]
use schemars::{JsonSchema as HasSchema, Schema, SchemaGenerator};

/// Stand-in for `JsonSchema` outside of tests. Only tests derive schemas, because deriving them
/// doubles the compile time of this crate.
#[cfg(not(test))]
pub(crate) trait HasSchema {}
#[cfg(not(test))]
impl<T> HasSchema for T {}

/// Route of the API.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) method: Method,
    /// Path pattern. `{}` matches one segment of any text.
    pub(crate) path: &'static str,
    pub(crate) cost: Cost,
    /// Parses the request into a plan.
    parse: Parse,
    /// Whether the route is served before the node is ready.
    pub(crate) probe: bool,
    pub(crate) token: TokenRule,
    /// See [`Route::side_effect`].
    pub(crate) has_side_effect: bool,
    pub(crate) review: ReviewOptions,
    pub(crate) description: Description,
}

/// Schema of a type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SchemaOf {
    /// Adds the schema to the OpenAPI document.
    #[cfg(test)]
    pub(crate) add_to: fn(&mut SchemaGenerator) -> Schema,
}

impl SchemaOf {
    const fn new<T: HasSchema>() -> Self {
        Self {
            #[cfg(test)]
            add_to: SchemaGenerator::subschema_for::<T>,
        }
    }
}

/// Description of a route in the OpenAPI document. Parameters and permission are not in it, because
/// they are taken from the parser.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(test), allow(dead_code, reason = "only a test writes the document"))]
pub(crate) struct Description {
    pub(crate) summary: &'static str,
    /// Query of the example request.
    pub(crate) query: &'static str,
    /// Header that the route reads, and its meaning.
    pub(crate) header: Option<(&'static str, &'static str)>,
    /// What must not exist for a request with `If-None-Match: *`.
    pub(crate) creates: Option<&'static str>,
    pub(crate) body: Option<Body>,
    /// Type of the response. `None` if the route only streams events or a file.
    pub(crate) response: Option<SchemaOf>,
    pub(crate) response_media_type: &'static str,
    /// Type of the streamed data: the payload of server-sent events, or a downloaded file.
    pub(crate) events: Option<SchemaOf>,
    pub(crate) stream_media_type: &'static str,
}

/// Request body.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(test), allow(dead_code, reason = "only a test writes the document"))]
pub(crate) struct Body {
    pub(crate) media_type: &'static str,
    /// Type of the JSON. `None` for other media types.
    pub(crate) schema: Option<SchemaOf>,
    pub(crate) example: &'static str,
}

/// Rule for how a route treats the login token of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TokenRule {
    /// Without a valid token, the request is refused, unless the listener requires no login.
    Required,
    /// The token may be missing. An invalid token is refused, unless the listener requires no
    /// login.
    Optional,
    /// The token is not read.
    Ignored,
}

type Parse = fn(&mut HttpRequest) -> Result<Plan, Problem>;

/// A route with [`Cost::Light`].
pub(super) const fn light(method: Method, path: &'static str, parse: Parse) -> Route {
    route(method, path, Cost::Light, parse)
}

/// A route with [`Cost::Heavy`].
pub(super) const fn heavy(method: Method, path: &'static str, parse: Parse) -> Route {
    route(method, path, Cost::Heavy, parse)
}

const fn route(method: Method, path: &'static str, cost: Cost, parse: Parse) -> Route {
    let description = Description {
        summary: "",
        query: "",
        header: None,
        creates: None,
        body: None,
        response: None,
        response_media_type: "application/json",
        events: None,
        stream_media_type: EVENTS,
    };
    Route {
        method,
        path,
        cost,
        parse,
        probe: false,
        token: TokenRule::Required,
        has_side_effect: false,
        review: ReviewOptions::None,
        description,
    }
}

pub(super) const fn probe(path: &'static str, parse: Parse) -> Route {
    let mut route = light(Method::GET, path, parse).token(TokenRule::Ignored);
    route.probe = true;
    route
}

impl Route {
    /// Whether the client can choose the node that answers, with `node=`. Not for streams, because
    /// nodes do not forward them.
    pub(crate) fn can_ask_node(&self) -> bool {
        self.method == Method::GET
            && self.token == TokenRule::Required
            && self.description.response.is_some()
    }

    /// Parses a request for this route.
    pub(crate) fn plan(&self, request: &mut HttpRequest) -> Result<Plan, Problem> {
        let mut plan = (self.parse)(request)?;
        if !self.method.is_safe() {
            request.refuse_other_conditions()?;
        }
        plan.conditions = std::mem::take(&mut request.conditions);
        Ok(match self.review.take(&mut request.params)? {
            None => plan,
            review => Plan { review, ..plan }.with_consistency(crate::review::CONSISTENCY),
        })
    }

    /// Marks a write of configs that can become a change request. Its operation must send all
    /// changes in one request.
    pub(super) const fn reviewable(mut self) -> Self {
        self.review = ReviewOptions::RequestOrBypass;
        self
    }

    /// Marks a write of configs that no change request can contain.
    pub(super) const fn bypassable(mut self) -> Self {
        self.review = ReviewOptions::Bypass;
        self
    }

    pub(super) const fn token(mut self, rule: TokenRule) -> Self {
        self.token = rule;
        self
    }

    /// Marks a `GET` that changes something or takes a scarce resource, such as a snapshot. Foreign
    /// web pages cannot call it.
    pub(super) const fn side_effect(mut self) -> Self {
        self.has_side_effect = true;
        self
    }

    /// Describes the route in a few words, in the imperative.
    pub(super) const fn summary(mut self, text: &'static str) -> Self {
        self.description.summary = text;
        self
    }

    /// Sets the query of the example request. It must have all required parameters.
    pub(super) const fn query(mut self, example: &'static str) -> Self {
        self.description.query = example;
        self
    }

    /// Describes a header that the route reads.
    pub(super) const fn header(mut self, name: &'static str, text: &'static str) -> Self {
        self.description.header = Some((name, text));
        self
    }

    /// Describes the version that the route accepts in `If-Match`.
    pub(super) const fn if_match(self, text: &'static str) -> Self {
        self.header("If-Match", text)
    }

    /// Names the object that must not exist if a request has `If-None-Match: *`.
    pub(super) const fn creates(mut self, object: &'static str) -> Self {
        self.description.creates = Some(object);
        self
    }

    /// Sets the type of the request body, with an example.
    pub(super) const fn body<T: HasSchema>(mut self, example: &'static str) -> Self {
        let (media_type, schema) = ("application/json", Some(SchemaOf::new::<T>()));
        self.description.body = Some(Body { media_type, schema, example });
        self
    }

    /// The request body is text.
    pub(super) const fn text_body(mut self, example: &'static str) -> Self {
        self.description.body = Some(Body { media_type: "text/plain", schema: None, example });
        self
    }

    /// The request body is a zip archive.
    pub(super) const fn archive_body(mut self) -> Self {
        self.description.body = Some(Body { media_type: ARCHIVE, schema: None, example: "" });
        self
    }

    /// Sets the type of the response.
    pub(super) const fn returns<T: HasSchema>(mut self) -> Self {
        self.description.response = Some(SchemaOf::new::<T>());
        self
    }

    /// The response is a zip archive.
    pub(super) const fn returns_archive(self) -> Self {
        let mut route = self.returns::<String>();
        route.description.response_media_type = ARCHIVE;
        route
    }

    /// Declares that the response is a file that is streamed, and so can have any size.
    pub(super) const fn sends_file(self) -> Self {
        let mut route = self.streams::<String>();
        route.description.stream_media_type = BINARY;
        route
    }

    /// Sets the type of the data in the server-sent events of the route.
    pub(super) const fn streams<T: HasSchema>(mut self) -> Self {
        self.description.events = Some(SchemaOf::new::<T>());
        self
    }
}
