//! Heavy operations: those whose work grows with the stored data, such as lists and searches.
//!
//! The threads that step sessions also carry the heartbeats of consensus. So each step of a heavy
//! operation runs on a worker thread, with a copy of its context. The session stays unlocked, and
//! serves its other calls meanwhile.
//!
//! # Invariants
//!
//! * The full queue rejects only the first step. No operation fails halfway because of that limit.
//! * Until an operation has sent a request to a plane, each step first checks the client's token
//!   and right again.
//! * A step that waits does not run if its session has dropped the operation. A running step ends
//!   normally, but no further one follows.

use super::{Edge, Next, Step};
use crate::{
    HostReply, HostRequest, QuotaOwner, Reply, Request, RequestKind, Unavailable, Views,
    ask::{Failure, unavailable},
};
use base::Now;
use std::{
    fmt,
    sync::{Arc, Mutex, PoisonError, Weak},
};

/// How the work of a route grows. Every route must declare it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    /// It depends on the request and on single objects. The steps run on the session's thread.
    /// If only some requests scan a table, the operation calls [`Step::heavy`] for those.
    Light,
    /// It grows with the number of services, instances, configs, users, clients or past versions.
    /// The steps run on a worker thread.
    Heavy,
}

/// An edge whose steps can run outside of their session.
pub trait Detach: Edge<Response: Send, Error: Send> {
    /// A copy of the context, without the views and the time.
    type Detached: Send;

    /// The client whose queue the steps wait in.
    fn owner(cx: &Self::Context<'_>) -> QuotaOwner;

    /// Copies a context.
    fn detach(cx: &Self::Context<'_>) -> Self::Detached;

    /// Repeats the admission with [`crate::Requirement::readmit`].
    ///
    /// # Errors
    /// If the client has lost its access.
    fn readmit(copy: &mut Self::Detached, now: Now, views: &dyn Views) -> Result<(), Self::Error>;

    /// Runs a step with the copy as its context.
    ///
    /// # Errors
    /// If the step fails.
    fn enter(
        copy: &mut Self::Detached,
        now: Now,
        views: &dyn Views,
        step: BoxedStep<Self>,
    ) -> Next<Self>;

    /// Takes over what the step has changed in the copy.
    fn attach(cx: &mut Self::Context<'_>, copy: Self::Detached);
}

/// A step that takes nothing but its context.
pub type BoxedStep<E> = Box<dyn FnOnce(&mut <E as Edge>::Context<'_>) -> Next<E> + Send>;

/// Progress of an operation before a step.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    New,
    Reading,
    /// It has sent a request to a plane. A rejection would claim that nothing was changed.
    MayHaveWritten,
}

impl<E: Detach> Step<E> {
    /// Runs an admitted operation on a worker thread.
    ///
    /// # Errors
    /// Never: the result has the type of a step, so that a step can end with this call.
    pub fn heavy(cx: &E::Context<'_>, start: BoxedStep<E>) -> Next<E> {
        Ok(Self::on_worker(cx, Progress::New, start))
    }

    fn on_worker(cx: &E::Context<'_>, progress: Progress, step: BoxedStep<E>) -> Self {
        let state = Mutex::new(State::Waiting(E::detach(cx), step));
        let handoff = Arc::new(Handoff::<E> { progress, state });
        let request = HostRequest::HeavyStep(HeavyStep {
            owner: E::owner(cx),
            is_first: progress == Progress::New,
            handoff: Arc::downgrade(&handoff) as Weak<Handoff<E>>,
        });
        Self::send(request.into(), move |cx, reply| {
            if !matches!(reply, Reply::Host(HostReply::Stepped)) {
                return Err(E::error(cx, unavailable(reply)));
            }
            match handoff.replace(State::Running) {
                State::Done(copy, next) => {
                    E::attach(cx, copy);
                    (*next).map(|step| step.continued_on_worker(progress))
                }
                State::Waiting(..) => {
                    Err(E::error(cx, Failure::Unavailable(Unavailable::Overloaded)))
                }
                State::Running => panic!("the step has panicked on its worker thread"),
            }
        })
    }

    fn continued_on_worker(self, progress: Progress) -> Self {
        let Self::Ask(request, suspended) = self else { return self };
        let is_read = matches!(
            request.kind(),
            RequestKind::Read | RequestKind::Diagnostic | RequestKind::Host
        );
        let progress = if is_read && progress != Progress::MayHaveWritten {
            Progress::Reading
        } else {
            Progress::MayHaveWritten
        };
        Self::send(request, move |cx, reply| {
            Ok(Self::on_worker(cx, progress, Box::new(move |cx| suspended.resume(cx, reply))))
        })
    }
}

/// Passes a step to a worker, and its result back. The session holds the only strong reference.
struct Handoff<E: Detach> {
    progress: Progress,
    state: Mutex<State<E>>,
}

enum State<E: Detach> {
    Waiting(E::Detached, BoxedStep<E>),
    Running,
    Done(E::Detached, Box<Next<E>>),
}

impl<E: Detach> Handoff<E> {
    fn replace(&self, state: State<E>) -> State<E> {
        std::mem::replace(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner), state)
    }

    fn step(
        &self,
        copy: &mut E::Detached,
        now: Now,
        views: &dyn Views,
        step: BoxedStep<E>,
    ) -> Next<E> {
        if self.progress != Progress::MayHaveWritten {
            E::readmit(copy, now, views)?;
        }
        let mut next = E::enter(copy, now, views, step);
        // A computation would only wait for another worker, and delay the syntax checks there.
        while let Ok(Step::Ask(Request::Host(HostRequest::Compute(job)), suspended)) = next {
            let reply = job.run(views).into();
            next = E::enter(copy, now, views, Box::new(move |cx| suspended.resume(cx, reply)));
        }
        next
    }
}

trait Run: Send + Sync {
    fn run(&self, now: Now, views: &dyn Views);
}

impl<E: Detach> Run for Handoff<E> {
    fn run(&self, now: Now, views: &dyn Views) {
        let State::Waiting(mut copy, step) = self.replace(State::Running) else {
            panic!("a step runs only once");
        };
        let next = self.step(&mut copy, now, views, step);
        self.replace(State::Done(copy, Box::new(next)));
    }
}

/// One step of a heavy operation, as it passes through queues. It equals only its clones.
///
/// The reply is [`HostReply::Stepped`]. If the host replies without running the step, the operation
/// fails as overloaded.
#[derive(Clone)]
pub struct HeavyStep {
    /// The client of the operation.
    pub owner: QuotaOwner,
    /// Whether the operation begins with this step. Later steps must not be rejected.
    pub is_first: bool,
    handoff: Weak<dyn Run>,
}

impl HeavyStep {
    /// Runs the step, unless its session has dropped the operation.
    pub fn run(&self, now: Now, views: &dyn Views) {
        if let Some(handoff) = self.handoff.upgrade() {
            handoff.run(now, views);
        }
    }
}

impl PartialEq for HeavyStep {
    fn eq(&self, other: &Self) -> bool {
        Weak::ptr_eq(&self.handoff, &other.handoff)
    }
}

impl fmt::Debug for HeavyStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HeavyStep")
    }
}
