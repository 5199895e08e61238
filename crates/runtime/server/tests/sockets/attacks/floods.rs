//! Floods of handmade HTTP/2 frames that no library would send.

use super::{
    raw_client::{
        CONTINUATION, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PING, PREFACE, RST_STREAM,
        SETTINGS, WINDOW_UPDATE, connect, frame, head, read_frame, read_to_end,
    },
    setup::{SHORT, Target, soon},
};
use server::Limits;
use settings::limits::{ANONYMOUS_BODIES, HEADER_SIZE};
use tokio::{io::AsyncWriteExt, net::TcpStream};

const PROBE: &str = "/nacos/v1/console/health/liveness";
const CANCEL: [u8; 4] = [0, 0, 0, 8];
const REFUSED: u32 = 7;

async fn target() -> Target {
    let limits = Limits { abandoned_max: 100, close_timeout: SHORT, ..Limits::default() };
    Target::with_limits(limits).await
}

/// Sends frames and reads replies until the server closes the connection.
async fn flood_until_closed(
    what: &str,
    mut socket: TcpStream,
    mut next: impl FnMut(u32) -> Vec<u8>,
) {
    socket.write_all(PREFACE).await.expect("sent");
    let (mut reader, mut writer) = socket.split();
    let flood = async {
        for number in 0.. {
            if writer.write_all(&next(number)).await.is_err() {
                return;
            }
        }
    };
    let mut sink = tokio::io::sink();
    let drain = tokio::io::copy(&mut reader, &mut sink);
    let ended = async {
        tokio::select! {
            biased;
            () = flood => {}
            // The result does not matter.
            _ = drain => {}
        }
    };
    soon(what, ended).await;
}

#[tokio::test]
async fn rapid_resets_end_connection() {
    let target = target().await;
    for address in target.addresses() {
        flood_until_closed("GOAWAY for rapid resets", connect(address).await, |number| {
            let stream = number * 2 + 1;
            let open = frame(HEADERS, END_HEADERS | END_STREAM, stream, &head(false, PROBE));
            [open, frame(RST_STREAM, 0, stream, &CANCEL)].concat()
        })
        .await;
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn many_abandoned_requests_end_connection() {
    let target = target().await;
    let mut socket = connect(target.api).await;
    socket.write_all(PREFACE).await.expect("sent");
    let mut stream = 1;
    let mut told_to_go_at = None;
    let ended = async {
        loop {
            // A ping is sent between the request and its reset. The reply to the ping shows that
            // the request was processed.
            let open = frame(HEADERS, END_HEADERS, stream, &head(true, PROBE));
            let ping = frame(PING, 0, 0, &u64::from(stream).to_be_bytes());
            if socket.write_all(&[open, ping].concat()).await.is_err() {
                return;
            }
            loop {
                match read_frame(&mut socket).await {
                    None => return,
                    Some(frame) if frame.kind == PING => break,
                    Some(frame) if frame.kind == GOAWAY => {
                        told_to_go_at.get_or_insert(stream);
                    }
                    Some(_) => {}
                }
            }
            if socket.write_all(&frame(RST_STREAM, 0, stream, &CANCEL)).await.is_err() {
                return;
            }
            stream += 2;
        }
    };
    soon("the connection ends", ended).await;
    // The number of requests between `GOAWAY` and the end depends on the speed of the machine.
    let stream = told_to_go_at.expect("GOAWAY comes first");
    assert!(stream > 200, "a client may give up some requests: {stream}");
    assert!(stream < 20_000, "and not any number: {stream}");
    drop(socket);
    assert!(target.rejected(settings::limits::ABANDONED_REQUESTS).await >= 1);
    target.check_and_stop().await;
}

#[tokio::test]
async fn endless_http2_headers_end_connection() {
    let target = target().await;
    for address in target.addresses() {
        flood_until_closed(
            "GOAWAY for continuations",
            connect(address).await,
            |number| match number {
                0 => frame(HEADERS, 0, 1, &head(false, PROBE)),
                _ => frame(CONTINUATION, 0, 1, &[&[0x00, 1, b'x', 100][..], &[b'a'; 100]].concat()),
            },
        )
        .await;
        flood_until_closed("GOAWAY for empty continuations", connect(address).await, |number| {
            match number {
                0 => frame(HEADERS, 0, 1, &head(false, PROBE)),
                _ => frame(CONTINUATION, 0, 1, &[]).repeat(100),
            }
        })
        .await;
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn empty_data_frames_end_connection() {
    let target = target().await;
    for address in target.addresses() {
        flood_until_closed(
            "GOAWAY for empty data",
            connect(address).await,
            |number| match number {
                0 => frame(HEADERS, END_HEADERS, 1, &head(true, PROBE)),
                _ => frame(DATA, 0, 1, &[]).repeat(100),
            },
        )
        .await;
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn many_http2_stream_errors_end_connection() {
    let target = target().await;
    // Overflowing the flow-control window is a stream error, which forces the server to reset the
    // stream (the "MadeYouReset" attack).
    let more = 0x7fff_ffff_u32.to_be_bytes();
    for address in target.addresses() {
        flood_until_closed("GOAWAY for mistakes", connect(address).await, |number| {
            let stream = number * 2 + 1;
            let open = frame(HEADERS, END_HEADERS, stream, &head(true, PROBE));
            [open, frame(WINDOW_UPDATE, 0, stream, &more)].concat()
        })
        .await;
    }
    target.check_and_stop().await;
}

#[tokio::test]
async fn settings_and_ping_floods_affect_no_other_client() {
    let target = target().await;
    let mut socket = connect(target.api).await;
    socket.write_all(PREFACE).await.expect("sent");
    let (mut reader, mut writer) = socket.split();
    let mut sink = tokio::io::sink();
    let drain = tokio::io::copy(&mut reader, &mut sink);
    let flood = [frame(SETTINGS, 0, 0, &[]), frame(PING, 0, 0, &[0; 8])].concat().repeat(100);
    let attack = async { while writer.write_all(&flood).await.is_ok() {} };
    tokio::select! {
        biased;
        _ = drain => {}
        () = attack => {}
        () = target.check_normal_client() => {}
    }
    drop(socket);
    target.check_and_stop().await;
}

#[tokio::test]
async fn hpack_bomb_is_refused() {
    let target = target().await;
    let mut socket = connect(target.api).await;
    // One header of 4 KB is stored in the HPACK table, then referenced ten thousand times.
    let mut block = head(false, PROBE);
    let name_and_value = [&[0x40, 1, b'x', 0x7f, 0x81, 0x1e][..], &[b'a'; 4_000]].concat();
    block.extend(name_and_value);
    block.extend([0xbe; 10_000]);
    let request = frame(HEADERS, END_HEADERS | END_STREAM, 1, &block);
    socket.write_all(&[PREFACE.to_vec(), request].concat()).await.expect("sent");
    let answer = async {
        loop {
            match read_frame(&mut socket).await {
                None => return "closed",
                Some(frame) if frame.kind == GOAWAY => return "closed",
                Some(frame) if frame.stream == 1 && frame.kind == RST_STREAM => return "reset",
                // Status 431 is not in the static HPACK table, so it is sent as a literal. The byte
                // 0x88 would mean status 200.
                Some(frame) if frame.stream == 1 => {
                    let refused = frame.payload.windows(3).any(|text| text == b"431")
                        || frame.payload.first() != Some(&0x88);
                    return if refused { "refused" } else { "served" };
                }
                Some(_) => {}
            }
        }
    };
    assert_ne!(soon("an answer", answer).await, "served");
    drop(socket);
    target.check_and_stop().await;
}

#[tokio::test]
async fn surplus_http2_streams_are_refused() {
    let target = target().await;
    let mut socket = connect(target.api).await;
    let mut bytes = PREFACE.to_vec();
    for number in 0..300 {
        bytes.extend(frame(HEADERS, END_HEADERS, number * 2 + 1, &head(true, PROBE)));
    }
    socket.write_all(&bytes).await.expect("sent");
    let refused = async {
        let mut refused = 0;
        while refused < 44 {
            let frame = read_frame(&mut socket).await.expect("the connection lives");
            if frame.kind == RST_STREAM {
                assert_eq!(frame.payload, REFUSED.to_be_bytes());
                assert!(frame.stream > 2 * 256, "not one of the first 256");
                refused += 1;
            }
        }
    };
    soon("44 refusals", refused).await;
    target.check_normal_client().await;
    drop(socket);
    target.check_and_stop().await;
}

#[tokio::test]
async fn http2_preface_without_request_times_out() {
    let limits = Limits { head_timeout: SHORT, close_timeout: SHORT, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let mut socket = connect(target.grpc).await;
    socket.write_all(PREFACE).await.expect("sent");
    read_to_end(&mut socket).await;
    assert!(target.rejected(settings::limits::HEAD_TIMEOUT).await >= 1);
    target.check_and_stop().await;
}

#[tokio::test]
async fn heads_of_stalled_streams_count_as_bodies() {
    let limits = Limits { anonymous_body_bytes_max: 1 << 20, ..Limits::default() };
    let target = Target::with_limits(limits).await;
    let mut socket = connect(target.api).await;
    let stalled = |stream: u32, fields: usize| {
        let block = [head(true, "/nacos/v1/cs/configs"), b"\0\x01a\x01b".repeat(fields)].concat();
        frame(HEADERS, END_HEADERS, 2 * stream + 1, &block)
    };
    let frames = (0..100).flat_map(|stream| stalled(stream, if stream == 0 { 101 } else { 90 }));
    socket.write_all(&[PREFACE.to_vec(), frames.collect()].concat()).await.expect("sent");
    soon("most are dropped", async { while target.rejected(ANONYMOUS_BODIES).await < 60 {} }).await;
    assert_eq!(target.rejected(HEADER_SIZE).await, 1);
    drop(socket);
    target.check_and_stop().await;
}
