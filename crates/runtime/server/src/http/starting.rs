//! Answers probes while the data directory is verified, before a node exists that could. With
//! gigabytes of history, a supervisor would otherwise kill the process during every start.

use super::{listener::HttpListener, response_body::ResponseBody};
use crate::{net::accept::ACCEPT_BACKOFF, tasks::spawn::spawn_in};
use http::{HeaderValue, Request, Response, StatusCode, header};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use std::{collections::VecDeque, convert::Infallible, time::Duration};
use tokio::{net::TcpStream, task::JoinSet, time::sleep};

/// Most starts are over by then, and their clients do better to wait in the socket's backlog.
const DELAY: Duration = Duration::from_millis(500);
/// Maximum number of connections. A further one displaces the oldest.
const CONNECTIONS_MAX: usize = 32;

/// Runs blocking work on another thread. Meanwhile, plaintext HTTP/1 clients of the listener get
/// 200 for `/livez`, and 503 for everything else.
pub(crate) async fn answer_probes_during<T: Send + 'static>(
    listener: Option<&HttpListener>,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    tokio::select! {
        biased;
        result = tokio::task::spawn_blocking(work) => {
            result.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
        }
        never = accept(listener) => match never {},
    }
}

async fn accept(listener: Option<&HttpListener>) -> Infallible {
    let Some(listener) = listener else { return std::future::pending().await };
    sleep(DELAY).await;
    let mut tasks = JoinSet::new();
    let mut newest = VecDeque::new();
    loop {
        match listener.socket.accept().await {
            Ok((socket, _)) => newest.push_back(spawn_in(&mut tasks, serve(socket))),
            Err(_) => sleep(ACCEPT_BACKOFF).await,
        }
        while tasks.try_join_next().is_some() {}
        newest.retain(|task| !task.is_finished());
        if newest.len() > CONNECTIONS_MAX {
            newest.pop_front().expect("it is not empty").abort();
        }
    }
}

async fn serve(socket: TcpStream) {
    let mut builder = http1::Builder::new();
    builder.keep_alive(false).half_close(true);
    // A client that fails here tries again, as it does after a 503.
    let _ = builder.serve_connection(TokioIo::new(socket), service_fn(respond)).await;
}

async fn respond(request: Request<Incoming>) -> Result<Response<ResponseBody>, Infallible> {
    let (status, body) = match request.uri().path() {
        "/livez" => (StatusCode::OK, r#"{"state":"alive"}"#),
        _ => (
            StatusCode::SERVICE_UNAVAILABLE,
            r#"{"state":"starting","reason":"the data directory is being verified"}"#,
        ),
    };
    let mut response = Response::new(ResponseBody::Full(Some(body.into())));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{Write, read_to_string};

    #[tokio::test]
    async fn slow_start_is_alive_but_not_ready_despite_silent_clients() {
        let listener = HttpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = listener.address;
        let connect = move || std::net::TcpStream::connect(address).unwrap();
        let start = move || {
            let silent: Vec<_> = (0..CONNECTIONS_MAX).map(|_| connect()).collect();
            for (path, status) in [("/livez", "HTTP/1.1 200"), ("/readyz", "HTTP/1.1 503")] {
                let mut probe = connect();
                write!(probe, "GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").unwrap();
                let response = read_to_string(probe).unwrap();
                assert!(response.starts_with(status), "{response}");
            }
            drop(silent);
        };
        answer_probes_during(Some(&listener), start).await;
    }
}
