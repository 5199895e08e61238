//! Operations: the work that one call of a client causes. All edges write theirs in this form.
//!
//! An operation is a chain of steps. Each step reads the views, and then ends the call, or asks the
//! node something and names the step that takes the answer:
//!
//! ```text
//! fn history(key: ConfigKey) -> Next {
//!     Step::ask(ask::config::History { key, before: None, limit: 20 }, |_, rows| respond(&rows))
//! }
//! ```
//!
//! The type of the request determines the type of the answer (see [`crate::ask`]). Steps are not
//! futures, because they borrow the views only while they run. Before the first step,
//! [`Requirement::admit`] decides whether and when it may run. The [`Cost`] of its route decides
//! on which thread.

mod admission;
mod external_login;
mod heavy;
mod password_check;

pub use admission::{Admission, BelowFloor, Caller, NotAdmitted, Requirement, Right, Source};
pub use heavy::{BoxedStep, Cost, Detach, HeavyStep};
pub use password_check::{PasswordCheck, PasswordRefusal, PasswordStep, VerifiedUser};

use crate::{
    Reply, Request, Views,
    ask::{Ask, Failure},
};
use std::fmt;

/// The types that the operations of one edge share.
pub trait Edge: Sized + 'static {
    /// What a step can read: the views, the time, the client.
    type Context<'a>;
    /// The end of an operation that has succeeded.
    type Response;
    /// The end of an operation that has failed.
    type Error;

    /// The views of a context.
    fn views<'a>(cx: &Self::Context<'a>) -> &'a dyn Views;

    /// Words a failed request in the protocol of the edge.
    fn error(cx: &Self::Context<'_>, failure: Failure) -> Self::Error;
}

/// Result of a step.
pub type Next<E> = Result<Step<E>, <E as Edge>::Error>;

/// A step that takes a value of the previous one.
pub trait Then<E: Edge, T>: FnOnce(&mut E::Context<'_>, T) -> Next<E> + Send + 'static {}

impl<E: Edge, T, F> Then<E, T> for F where
    F: FnOnce(&mut E::Context<'_>, T) -> Next<E> + Send + 'static
{
}

/// What the session must do for an operation.
#[expect(clippy::large_enum_variant, reason = "a step is returned, never stored")]
pub enum Step<E: Edge> {
    /// Send the request, and resume the operation with its reply.
    Ask(Request, Suspended<E>),
    /// End the operation.
    Done(E::Response),
}

impl<E: Edge> Step<E> {
    /// Sends a request, and continues with its answer. If the request fails, the operation fails.
    ///
    /// # Errors
    /// Never: the result has the type of a step, so that a step can end with this call.
    pub fn ask<A: Ask>(request: A, then: impl Then<E, A::Answer>) -> Next<E> {
        Self::try_ask(request, |cx, answer| match answer {
            Ok(answer) => then(cx, answer),
            Err(failure) => Err(E::error(cx, failure)),
        })
    }

    /// Like [`Self::ask`], but also continues if the request fails.
    ///
    /// # Errors
    /// Never.
    pub fn try_ask<A: Ask>(request: A, then: impl Then<E, Result<A::Answer, Failure>>) -> Next<E> {
        Ok(Self::send(request.into_request(), |cx, reply| then(cx, A::answer(reply))))
    }

    fn send(request: Request, then: impl Then<E, Reply>) -> Self {
        Self::Ask(request, Suspended(Box::new(then)))
    }
}

/// An operation that waits for a reply.
pub struct Suspended<E: Edge>(Box<dyn Then<E, Reply>>);

impl<E: Edge> Suspended<E> {
    /// Runs the next step.
    ///
    /// # Errors
    /// If the operation fails.
    pub fn resume(self, cx: &mut E::Context<'_>, reply: Reply) -> Next<E> {
        (self.0)(cx, reply)
    }
}

impl<E: Edge> fmt::Debug for Suspended<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Suspended")
    }
}
