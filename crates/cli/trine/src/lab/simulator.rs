//! Runs the simulator for the page of the lab, away from the threads of the nodes.

use lab::{Network, Story, TIME_MAX};
use serde::Deserialize;
use server::LabError;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::sync::{Mutex, Semaphore, oneshot};

/// Maximum number of stories that play at once. Further requests wait.
const RUNS_MAX: usize = 2;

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
#[derive(Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(deny_unknown_fields)]
pub(super) struct CompareRequest {
    nodes: usize,
    network: Network,
}

pub(super) struct Simulator {
    runs: Arc<Semaphore>,
    /// There are six comparisons, and each always gives the same result. The lock lets one run at a time.
    comparisons: Arc<Mutex<BTreeMap<CompareRequest, String>>>,
}

impl Default for Simulator {
    fn default() -> Self {
        Self { runs: Arc::new(Semaphore::new(RUNS_MAX)), comparisons: Arc::default() }
    }
}

impl Simulator {
    pub(super) async fn run(&self, request: RunRequest) -> Result<String, LabError> {
        let permit = Arc::clone(&self.runs).acquire_owned().await.expect("it is never closed");
        on_thread(move |is_wanted| {
            let trace = request.into_story(is_wanted)?.play_while(is_wanted);
            drop(permit);
            Ok(serde_json::to_string(&trace).expect("a trace has text keys"))
        })
        .await
    }

    pub(super) async fn compare(&self, request: CompareRequest) -> Result<String, LabError> {
        let mut known = Arc::clone(&self.comparisons).lock_owned().await;
        if let Some(json) = known.get(&request) {
            return Ok(json.clone());
        }
        on_thread(move |_| {
            let comparison = lab::compare(request.nodes, request.network).map_err(invalid)?;
            let json = serde_json::to_string(&comparison).expect("a comparison has text keys");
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

fn invalid(why: impl ToString) -> LabError {
    LabError::new(
        400,
        "invalid",
        "nothing was played",
        why.to_string(),
        "correct it, and send it again",
    )
}

/// A blocking task of tokio would delay the end of the process until the run has ended. A thread does not. `work`
/// can ask whether the client still waits.
async fn on_thread(
    work: impl FnOnce(&dyn Fn() -> bool) -> Result<String, LabError> + Send + 'static,
) -> Result<String, LabError> {
    let (sender, receiver) = oneshot::channel();
    // If the thread does not start or panics, the sender is dropped. If the client has left, nobody receives.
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
