//! Routes under `/v1/lab/`, in `trine dev` and `trine lab serve`.

use super::simulator::Simulator;
use crate::serve::FaultControl;
use serde_json::json;
use server::{LabError, LabFuture, LabRequest, LabRoutes};
use std::sync::Arc;

/// The routes and their state. One value serves all nodes of the process.
pub(crate) struct Routes {
    /// `None` in `trine lab serve`, which has no nodes.
    faults: Option<FaultControl>,
    simulator: Simulator,
}

impl Routes {
    pub(crate) fn new(faults: Option<FaultControl>) -> Self {
        Self { faults, simulator: Simulator::default() }
    }

    /// Returns the JSON document for a request.
    async fn answer(&self, request: LabRequest) -> Result<String, LabError> {
        match (request.method.as_str(), request.path.as_str()) {
            ("GET", "faults") => Ok(json!(self.faults()?.faults()).to_string()),
            ("POST", "faults") => {
                Ok(json!(self.faults()?.change(&request.json()?).await?).to_string())
            }
            ("GET", "stories") => {
                let stories: Vec<_> = lab::STORIES.iter().map(lab::StoryFile::summary).collect();
                Ok(json!({ "stories": stories }).to_string())
            }
            ("POST", "runs") => self.simulator.run(request.json()?).await,
            ("POST", "sessions") => self.simulator.replay(request.json()?).await,
            ("POST", "comparisons") => self.simulator.compare(request.json()?).await,
            ("GET", "comparisons") => {
                Ok(json!({ "running": self.simulator.running_comparison() }).to_string())
            }
            _ => Err(request.not_found()),
        }
    }

    fn faults(&self) -> Result<&FaultControl, LabError> {
        self.faults.as_ref().ok_or_else(|| {
            let (what, why) = ("there is no cluster to break", "this lab controls no nodes");
            LabError::new(404, "not-found", what, why, "start some with `trine dev`")
        })
    }
}

impl LabRoutes for Routes {
    fn handle(self: Arc<Self>, request: LabRequest) -> LabFuture {
        Box::pin(async move { self.answer(request).await })
    }
}
