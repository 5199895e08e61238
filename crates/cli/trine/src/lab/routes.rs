//! Routes under `/v1/lab/`, in `trine dev` and `trine lab serve`.

use server::{LabError, LabFuture, LabRequest, LabRoutes};
use std::sync::Arc;

/// The routes and their state. One value serves all nodes of the process.
pub(crate) struct Routes;

impl Routes {
    /// Returns the JSON document for a request. It runs on the threads of the nodes, so long work needs `spawn_blocking`.
    async fn answer(&self, request: LabRequest) -> Result<String, LabError> {
        match (request.method.as_str(), request.path.as_str()) {
            ("GET", "faults") => {
                let (what, why) = ("there is no cluster to break", "this lab controls no nodes");
                Err(LabError::new(404, "not-found", what, why, "start some with `trine dev`"))
            }
            _ => Err(request.not_found()),
        }
    }
}

impl LabRoutes for Routes {
    fn handle(self: Arc<Self>, request: LabRequest) -> LabFuture {
        Box::pin(async move { self.answer(request).await })
    }
}
