//! Outputs of a session as lines of text.

use crate::routes::grpc;
use crate::tests::*;

pub(in crate::tests) fn format_output(output: &Output) -> String {
    match output {
        Output::Http { call, response, .. } => {
            let header = |name| response.headers().get(name).map(|v| v.to_str().unwrap());
            let kind = header("content-type").unwrap_or("-");
            let body = String::from_utf8_lossy(response.body()).replace('\n', "\\n");
            let mut text = format!("http {} {} {kind}", call.0, response.status().as_u16());
            if let Some(level) = header("x-trine-consistency") {
                write!(text, " {level}@{}", header("x-trine-index").unwrap()).unwrap();
            }
            if let Some(nodes) = header("x-trine-silent") {
                write!(text, " silent={nodes}").unwrap();
            }
            if !body.is_empty() {
                write!(text, " | {body}").unwrap();
            }
            text
        }
        Output::Unary { call, payload, .. } => {
            format!("unary {} {}", call.0, format_payload(payload))
        }
        Output::Stream(payload) => format!("stream {}", format_payload(payload)),
        Output::StreamSucceeded => "stream ends with OK".to_owned(),
        Output::Request { id, request, .. } => format!("ask {id} {}", format_request(request)),
        Output::Close(why) => format!("close {why}"),
        Output::Opened { .. }
        | Output::Activity
        | Output::Moving
        | Output::Acknowledged { .. }
        | Output::SubscribeUdp(_) => format!("tell {output:?}"),
    }
}

pub(in crate::tests) fn format_request(ask: &edge::Request) -> String {
    let text = match ask {
        edge::Request::Host(ask) => format!("{ask:?}"),
        ask => format!("{ask:?}"),
    };
    text.replace(
        "Connection(ConnectionId { node: NodeId(1), boot: HybridTime(0), counter: 4 })",
        "me",
    )
}

pub(in crate::tests) fn format_payload(payload: &Payload) -> String {
    let body = &payload.body.as_ref().unwrap().value;
    format!("{} {}", grpc::kind(payload), std::str::from_utf8(body).unwrap())
}
