//! Text from users acts neither on a terminal nor in a suggested command.

use crate::harness::{Home, Server};

const NOT_FOUND: i32 = 3;

fn open_server() -> Server {
    Server::start(&Home::new(), "server --memory --auth off --listen-api 127.0.0.1:0")
}

#[test]
fn control_characters_of_an_author_reach_no_output() {
    let server = open_server();
    let author = "a\u{1b}[2J\u{9b}\u{202e}b";
    let form = "dataId=app&group=DEFAULT_GROUP&content=a%1B&src_user=a%1B%5B2J%C2%9B%E2%80%AEb";
    assert_eq!(server.request("POST", "/nacos/v1/cs/configs", form).body, "true");
    let watched = server.spawn_command("config watch app").output_line();
    assert!(watched.contains("by a\u{fffd}[2J\u{fffd}\u{fffd}b,"), "{watched:?}");
    let controls = ['\u{1b}', '\u{9b}', '\u{202e}'];
    for command in ["config list", "config history app", "config changes", "explain config app"] {
        for format in ["table", "json"] {
            let output = server.run(&format!("{command} -o {format}"));
            assert!(output.contains("[2J") && !output.contains(controls), "{command}: {output:?}");
        }
    }
    assert_eq!(server.json("config get app")["modified_by"], author);
    assert_eq!(server.run("config get app"), "a\u{1b}", "a pipe gets the exact content");
}

#[test]
fn suggested_commands_quote_names() {
    let server = open_server();
    server.run("service put a;b");
    let errors = server.fails(NOT_FOUND, "instance get a;b [::1]:81");
    assert!(errors.contains(" explain instance 'a;b' '[::1]:81'`"), "{errors}");
    let errors = server.fails(NOT_FOUND, "service get a;c");
    assert!(errors.contains("did you mean `'a;b'`?"), "{errors}");
}
