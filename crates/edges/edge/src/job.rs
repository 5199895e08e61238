//! Long computations of a light operation, such as the syntax check of a publish. They run on a
//! worker thread, so they delay neither the node nor the other connections of the session's thread.
//! A heavy operation runs them at once, because it is on a worker thread already.

use crate::{
    HostReply, HostRequest, Reply, Request, Views,
    ask::{Ask, Failure, unavailable},
};
use std::{any::Any, fmt, marker::PhantomData, sync::Arc};

/// The request to compute a `T` on a worker thread.
#[derive(Debug)]
pub struct Compute<T> {
    job: Job,
    answer: PhantomData<T>,
}

impl<T: Send + Sync + 'static> Compute<T> {
    /// The computation must have no effects. Its views are at least as fresh as those of the step
    /// that asks.
    pub fn new(compute: impl Fn(&dyn Views) -> T + Send + Sync + 'static) -> Self {
        let job = Job(Arc::new(move |views| JobResult(Arc::new(compute(views)))));
        Self { job, answer: PhantomData }
    }
}

impl<T: Clone + Send + Sync + 'static> Ask for Compute<T> {
    type Answer = T;

    fn into_request(self) -> Request {
        HostRequest::Compute(self.job).into()
    }

    fn answer(reply: Reply) -> Result<T, Failure> {
        let Reply::Host(HostReply::Computed(result)) = reply else {
            return Err(unavailable(reply));
        };
        Ok(Arc::unwrap_or_clone(result.0.downcast().expect("the reply belongs to this request")))
    }
}

type Computation = dyn Fn(&dyn Views) -> JobResult + Send + Sync;

/// A [`Compute`] without its type, as it passes through queues. It equals only its clones.
#[derive(Clone)]
pub struct Job(Arc<Computation>);

impl Job {
    /// Runs the computation, and returns the reply for the session.
    #[must_use]
    pub fn run(&self, views: &dyn Views) -> HostReply {
        HostReply::Computed((self.0)(views))
    }
}

impl PartialEq for Job {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Job")
    }
}

/// The value that a [`Job`] has computed. It equals only its clones.
#[derive(Clone, Debug)]
pub struct JobResult(Arc<dyn Any + Send + Sync>);

impl PartialEq for JobResult {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}
