//! Requests whose type determines the type of their answer.
//!
//! [`Request`] and [`Reply`] are enums, because they pass through queues. This module pairs their
//! variants, one row for each request, so that no operation has to handle a reply that cannot come.
//! Each type here stands for the variant of the same name, which has the documentation.

/// Defines requests: `Name { fields } -> Answer { reply => answer, … }`. An expression in brackets
/// after the fields builds the variant, if its shape is another.
///
/// The module must name its enums `Request` and `Reply`, and define `wrap`, `read` and `Answer`.
macro_rules! requests {
    ($(
        $(#[$doc:meta])*
        $name:ident { $($field:ident: $type:ty),* $(,)? } $([$variant:expr])? -> $answer:ty
        { $($reply:pat => $value:expr),* $(,)? }
    )*) => {$(
        #[doc = concat!("The request `", stringify!($name), "`.")]
        $(#[$doc])*
        #[derive(Clone, Debug)]
        #[allow(missing_docs)]
        pub struct $name { $(pub $field: $type),* }

        impl $crate::ask::Ask for $name {
            type Answer = Answer<$answer>;

            fn into_request(self) -> $crate::Request {
                let Self { $($field),* } = self;
                wrap(requests!(@variant $name { $($field),* } $($variant)?))
            }

            fn answer(reply: $crate::Reply) -> Result<Self::Answer, $crate::ask::Failure> {
                read(reply, |reply| match reply {
                    $($reply => $value,)*
                    other => $crate::ask::wrong_reply(&other),
                })
            }
        }
    )*};
    (@variant $name:ident { $($field:ident),* }) => { Request::$name { $($field),* } };
    (@variant $name:ident $fields:tt $variant:expr) => { $variant };
}

pub mod access;
pub mod cache;
pub mod cluster;
pub mod config;
pub mod host;
pub mod identity;
pub mod lock;
pub mod naming;
mod node;
pub mod shards;

pub use node::*;

use crate::{Reply, Request, Unavailable};
use std::fmt::Debug;

/// A request with a type of its own.
pub trait Ask: 'static {
    /// Content of the reply, if the request succeeds.
    type Answer;

    /// The request as the node receives it.
    fn into_request(self) -> Request;

    /// Reads the reply to this request.
    ///
    /// # Errors
    /// If the node or the plane has refused the request.
    ///
    /// # Panics
    /// If the reply belongs to another request, which is a bug of the node.
    fn answer(reply: Reply) -> Result<Self::Answer, Failure>;
}

/// Reason why a request has no answer.
#[derive(Clone, Debug, PartialEq)]
pub enum Failure {
    /// The node could not process it.
    Unavailable(Unavailable),
    /// The registry has refused it.
    Naming(::naming::Refusal),
    /// The config center has refused it.
    Config(::config::Refusal),
    /// A change of accounts or namespaces is malformed, for this reason.
    Access(String),
    /// The cluster has refused it.
    Cluster(membership::Refusal),
    /// A request about a lock has failed.
    Lock(lock::LockFailure),
}

/// The failure in a reply that is not from the asked plane.
pub(crate) fn unavailable(reply: Reply) -> Failure {
    match reply {
        Reply::Unavailable(why) => Failure::Unavailable(why),
        other => wrong_reply(&other),
    }
}

fn wrong_reply(reply: &dyn Debug) -> ! {
    panic!("this reply does not belong to its request: {reply:?}");
}
