//! Posts events to the receivers of webhooks. The `webhook` plane decides what is sent, and when.

mod response;

use crate::{
    StartError,
    machine::clock::Clock,
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use bytes::Bytes;
use host::Host;
use http::{Request, Response, header};
use http_client::{Connection, Incoming};
use settings::webhooks::WebhookSettings;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tls::TlsClient;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, timeout_at},
};
use tracing::Instrument;
use url::Position;
use webhook::{Delivery, Event, Failure};

/// Maximum time of one attempt, from resolving the host name to the end of the response.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(15);

/// The receivers of this node's webhooks, by name.
pub(crate) struct Receivers(BTreeMap<Arc<str>, Arc<Receiver>>);

struct Receiver {
    settings: WebhookSettings,
    tls: Option<TlsClient>,
}

impl Receivers {
    pub(crate) fn load(webhooks: &[WebhookSettings]) -> Result<Self, StartError> {
        let mut receivers = BTreeMap::new();
        for settings in webhooks.iter().cloned() {
            let name = Arc::clone(&settings.name);
            let is_https = settings.url.scheme() == "https";
            let tls = is_https.then(|| TlsClient::new(settings.authority.as_deref(), None));
            let tls =
                tls.transpose().map_err(|why| StartError::WebhookTls(name.to_string(), why))?;
            receivers.insert(name, Arc::new(Receiver { settings, tls }));
        }
        Ok(Self(receivers))
    }

    /// Makes the deliveries that the host requests, until the server stops.
    pub(crate) async fn run(
        self,
        host: Arc<Host>,
        clock: Clock,
        mut phase: watch::Receiver<Phase>,
    ) {
        let (signal, waker) = waker::notify_one();
        host.deliveries.signal.listen(waker);
        let mut attempts = JoinSet::new();
        loop {
            for Delivery { webhook, event } in host.deliveries.take() {
                let attempt =
                    Arc::clone(&self.0[&webhook]).deliver(Arc::clone(&host), clock, event);
                spawn_in(&mut attempts, attempt.in_current_span());
            }
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                () = signal.notified() => {}
                Some(_) = attempts.join_next() => {}
            }
        }
    }
}

impl Receiver {
    async fn deliver(self: Arc<Self>, host: Arc<Host>, clock: Clock, event: Arc<Event>) {
        let result = Box::pin(self.attempt(&event, clock)).await;
        let name = &self.settings.name;
        if let Err(failure) = &result {
            tracing::warn!(
                webhook = &**name,
                problem = &*failure.reason,
                "webhook delivery failed, and will be retried"
            );
        }
        host.delivered(clock.now(), Arc::clone(name), result);
    }

    async fn attempt(&self, event: &Event, clock: Clock) -> Result<(), Failure> {
        let deadline = Instant::now() + ATTEMPT_TIMEOUT;
        let late = |_| Err(format!("no response within {} s", ATTEMPT_TIMEOUT.as_secs()));
        let post = self.post(event, clock.now().unix_ms / 1000);
        let posted = timeout_at(deadline, post).await.unwrap_or_else(late);
        let (head, body) = posted
            .map_err(|reason| Failure { reason: reason.into(), retry_after: Duration::ZERO })?
            .into_parts();
        response::check(&self.settings.url, &head, body, deadline).await.map_err(|reason| Failure {
            reason: reason.into(),
            retry_after: response::retry_after(&head.headers, clock.now().unix_ms),
        })
    }

    async fn post(&self, event: &Event, unix_s: u64) -> Result<Response<Incoming>, String> {
        let request = self.request(event, unix_s).map_err(|error| error.to_string())?;
        let url = &self.settings.url;
        let host = base::bare_host(url.host_str().expect("an HTTP URL has a host"));
        let port = url.port_or_known_default().expect("HTTP has a default port");
        let exchange =
            async { Connection::open(host, port, self.tls.as_ref()).await?.send(request).await };
        exchange.await.map_err(|error| error.to_string())
    }

    fn request(&self, event: &Event, unix_s: u64) -> http::Result<Request<Bytes>> {
        let WebhookSettings { url, key, template, .. } = &self.settings;
        let body = template
            .as_ref()
            .map_or_else(|| settings::webhooks::body::standard(event), |it| it.render(event));
        let id = event.id();
        Request::post(&url[Position::BeforePath..Position::AfterQuery])
            .header(header::HOST, url.authority())
            .header(header::CONNECTION, "close")
            .header(header::USER_AGENT, "trine")
            .header(header::CONTENT_TYPE, "application/json")
            .header("webhook-signature", key.sign(&id, unix_s, &body))
            .header("webhook-id", id)
            .header("webhook-timestamp", unix_s)
            .body(body.into())
    }
}
