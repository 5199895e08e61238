//! Runs the simulator for the page of the lab, away from the threads of the nodes.

use lab::{Comparison, Network, Progress, Session, Story, TIME_MAX};
use serde::{Deserialize, Serialize};
use server::LabError;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, oneshot, watch};

/// Maximum number of stories that play at once. Further requests wait.
const RUNS_MAX: usize = 2;
/// Maximum number of requests that wait for a run. Further ones are rejected.
const WAITING_MAX: usize = 16;
/// Maximum number of requests that wait for the running comparison to end. Further ones are
/// rejected.
const WAITING_COMPARISONS_MAX: usize = 16;
/// Real time after which a story or a sandbox session is cancelled.
const RUN_TIME_MAX: Duration = Duration::from_secs(30);

/// Body of `POST /v1/lab/runs`: the name of a story of the program, or the text of any.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RunRequest {
    story: Option<String>,
    text: Option<String>,
    seed: Option<u64>,
    then: Option<Branch>,
}

/// A step that a reader adds at a moment of the story.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Branch {
    /// In milliseconds.
    at: f64,
    line: String,
}

/// Body of `POST /v1/lab/comparisons`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(deny_unknown_fields)]
pub(super) struct CompareRequest {
    nodes: usize,
    network: Network,
}

/// The comparison that is being computed.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct RunningComparison {
    #[serde(flatten)]
    request: CompareRequest,
    #[serde(flatten)]
    progress: Progress,
}

pub(super) struct Simulator {
    runs: Arc<Semaphore>,
    waiting: Semaphore,
    waiting_comparisons: Semaphore,
    /// There are six comparisons, and each always gives the same result. The lock lets one run at a
    /// time.
    comparisons: Arc<Mutex<BTreeMap<CompareRequest, String>>>,
    running_comparison: watch::Sender<Option<RunningComparison>>,
}

impl Default for Simulator {
    fn default() -> Self {
        Self {
            runs: Arc::new(Semaphore::new(RUNS_MAX)),
            waiting: Semaphore::new(WAITING_MAX),
            waiting_comparisons: Semaphore::new(WAITING_COMPARISONS_MAX),
            comparisons: Arc::default(),
            running_comparison: watch::Sender::new(None),
        }
    }
}

impl Simulator {
    /// Waits until another run may start.
    async fn admit(&self) -> Result<OwnedSemaphorePermit, LabError> {
        let _place = self.waiting.try_acquire().map_err(|_| {
            overloaded(format!("{WAITING_MAX} runs are already waiting"), "try again later")
        })?;
        Ok(Arc::clone(&self.runs).acquire_owned().await.expect("it is never closed"))
    }

    pub(super) async fn replay(&self, session: Session) -> Result<String, LabError> {
        let permit = self.admit().await?;
        on_thread_within(RUN_TIME_MAX, move |is_wanted| {
            let _permit = permit;
            let trace = session.play_while(is_wanted).map_err(invalid)?;
            Ok(serde_json::to_string(&trace).expect("a trace has text keys"))
        })
        .await
    }

    pub(super) async fn run(&self, request: RunRequest) -> Result<String, LabError> {
        let permit = self.admit().await?;
        on_thread_within(RUN_TIME_MAX, move |is_wanted| {
            let _permit = permit;
            if let RunRequest { story: Some(name), text: None, seed: None, then: None } = &request
                && let Some(trace) = lab::recorded_trace(name)
            {
                return Ok(trace.to_string());
            }
            let trace = request.into_story(is_wanted)?.play_while(is_wanted);
            Ok(serde_json::to_string(&trace).expect("a trace has text keys"))
        })
        .await
    }

    pub(super) fn running_comparison(&self) -> Option<RunningComparison> {
        *self.running_comparison.borrow()
    }

    pub(super) async fn compare(&self, request: CompareRequest) -> Result<String, LabError> {
        let to_json = |it: Comparison| serde_json::to_string(&it).expect("it has text keys");
        if let Some(recorded) = Comparison::recorded(request.nodes, request.network) {
            return Ok(to_json(recorded));
        }
        let place = self.waiting_comparisons.try_acquire().map_err(|_| {
            let why = format!("{WAITING_COMPARISONS_MAX} comparisons are already waiting");
            overloaded(why, "try again later")
        })?;
        let mut known = Arc::clone(&self.comparisons).lock_owned().await;
        drop(place);
        if let Some(json) = known.get(&request) {
            return Ok(json.clone());
        }
        let running = self.running_comparison.clone();
        on_thread(move |_| {
            let comparison = Comparison::run(request.nodes, request.network, &|progress| {
                running.send_replace(Some(RunningComparison { request, progress }));
            });
            running.send_replace(None);
            let json = to_json(comparison.map_err(invalid)?);
            Ok(known.entry(request).or_insert(json).clone())
        })
        .await
    }
}

impl RunRequest {
    fn into_story(self, is_wanted: &dyn Fn() -> bool) -> Result<Story, LabError> {
        let story = match (&self.story, &self.text) {
            (name, Some(text)) => {
                Story::parse(name.as_deref().unwrap_or("story"), text).map_err(invalid)?
            }
            (Some(name), None) => lab::find_story(name).map_err(|unknown| {
                LabError::new(
                    404,
                    "not-found",
                    "nothing was played",
                    unknown.to_string(),
                    "see GET /v1/lab/stories",
                )
            })?,
            (None, None) => return Err(invalid("the body has neither `story` nor `text`")),
        };
        let story = match self.seed {
            Some(seed) => story.with_seed(seed),
            None => story,
        };
        let Some(Branch { at, line }) = self.then else { return Ok(story) };
        let at = Duration::try_from_secs_f64(at / 1000.0).ok().filter(|at| *at <= TIME_MAX);
        let at = at.ok_or_else(|| {
            invalid(format!("`at` must be from 0 to {} ms", TIME_MAX.as_millis()))
        })?;
        story.branch(at, &line, is_wanted).map_err(invalid)
    }
}

fn overloaded(why: String, next: &'static str) -> LabError {
    LabError::new(503, "overloaded", "nothing was played", why, next)
}

fn invalid(why: impl ToString) -> LabError {
    LabError::new(
        400,
        "invalid",
        "nothing was played",
        why.to_string(),
        "correct it, and send it again",
    )
}

/// A blocking task of tokio would delay the end of the process until the run has ended. A thread
/// does not. `work` can ask whether the client still waits.
async fn on_thread(
    work: impl FnOnce(&dyn Fn() -> bool) -> Result<String, LabError> + Send + 'static,
) -> Result<String, LabError> {
    let (sender, receiver) = oneshot::channel();
    // If the thread does not start or panics, the sender is dropped. If the client has left, nobody
    // receives.
    let _ = std::thread::Builder::new().name("lab".to_owned()).spawn(move || {
        let result = work(&|| !sender.is_closed());
        sender.send(result).is_ok()
    });
    receiver.await.unwrap_or_else(|_| {
        let (why, next) = (
            "its thread has ended early; the log says why",
            "report this as a bug, with the story",
        );
        Err(LabError::new(500, "story-failed", "the simulation has failed", why, next))
    })
}

/// Like [`on_thread`], but cancels the work after this much real time.
async fn on_thread_within(
    time: Duration,
    work: impl FnOnce(&dyn Fn() -> bool) -> Result<String, LabError> + Send + 'static,
) -> Result<String, LabError> {
    // The timeout drops the receiver, which ends the run.
    tokio::time::timeout(time, on_thread(work)).await.unwrap_or_else(|_| {
        let why = format!("the run took more than {time:?}");
        Err(overloaded(why, "shorten the story, start a new session, or use a release build"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::task::{Context, Poll, Waker};

    #[tokio::test]
    async fn endless_run_is_cancelled() {
        let (sender, ended) = oneshot::channel();
        let run = on_thread_within(Duration::from_millis(1), move |is_wanted| {
            while is_wanted() {
                std::thread::yield_now();
            }
            sender.send(()).unwrap();
            Ok(String::new())
        });
        assert!(run.await.is_err());
        ended.await.unwrap();
    }

    #[tokio::test]
    async fn longest_story_opens_in_the_debug_build() {
        let request = serde_json::from_str(r#"{"story":"hot-shard"}"#).unwrap();
        let trace = Simulator::default().run(request).await;
        assert!(trace.is_ok_and(|trace| trace.contains(r#""failures":[]"#)));
    }

    #[test]
    fn full_queue_rejects_comparisons_until_a_client_leaves() {
        let simulator = Simulator::default();
        let mut context = Context::from_waker(Waker::noop());
        let _running = simulator.comparisons.try_lock().unwrap();
        let unrecorded = CompareRequest { nodes: 4, network: Network::Lan };
        let mut waiting: Vec<_> =
            (0..WAITING_COMPARISONS_MAX).map(|_| Box::pin(simulator.compare(unrecorded))).collect();
        for request in &mut waiting {
            assert!(request.as_mut().poll(&mut context).is_pending());
        }
        let mut ask = || Box::pin(simulator.compare(unrecorded)).as_mut().poll(&mut context);
        assert!(matches!(ask(), Poll::Ready(Err(_))));
        waiting.pop();
        assert!(ask().is_pending());
    }

    #[test]
    fn full_queue_rejects_runs_until_a_client_leaves() {
        let simulator = Simulator::default();
        let mut context = Context::from_waker(Waker::noop());
        let _running = simulator.runs.try_acquire_many(RUNS_MAX as u32).unwrap();
        let mut waiting: Vec<_> = (0..WAITING_MAX).map(|_| Box::pin(simulator.admit())).collect();
        for request in &mut waiting {
            assert!(request.as_mut().poll(&mut context).is_pending());
        }
        let mut ask = || Box::pin(simulator.admit()).as_mut().poll(&mut context);
        assert!(matches!(ask(), Poll::Ready(Err(_))));
        waiting.pop();
        assert!(ask().is_pending());
    }
}
