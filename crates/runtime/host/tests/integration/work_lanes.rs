//! Jobs of different kinds do not wait for each other.

use crate::server::{Call, Server};
use host::WorkLane;

#[test]
fn login_does_not_wait_for_a_syntax_check() {
    let mut server = Server::start();
    server.log_in();
    let check = server.send(Call::http("PUT /v1/configs/app.json", "x".repeat(100_000)));
    let login =
        server.send(Call::http("POST /v1/login", r#"{"username":"nacos","password":"wrong"}"#));
    let job = server.take_work(WorkLane::Contents);
    server.settle();
    server.response(login).expect_err("the password is wrong");
    server.finish_work(job);
    assert!(server.response(check).expect_err("not JSON").contains("invalid-syntax"));
}
