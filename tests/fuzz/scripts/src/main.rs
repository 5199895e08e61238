//! Scripts of the cache. No script crashes the interpreter, survives a kill, or changes the result
//! of the next one.
//!
//! An input that begins with `--` is the text of a script. Any other input chooses the parts of a
//! valid script. Each script runs twice, the second time with a heap that is soon full.
#![no_main]
#![forbid(unsafe_code)]

mod grammar;

use base::{Duration, Instant};
use keyspace::{OwnedArguments, Protocol};
use lua::{Input, Interpreter, Invocation, MEMORY_BYTES_MIN, Output, ScriptId};
use std::{cell::Cell, rc::Rc};

/// Number of pauses and commands after which a script is killed.
const OUTPUTS_MAX: usize = 20;
/// Maximum memory of the second run.
const SMALL_HEAP_BYTES: usize = 4096;
/// Reads state that an earlier script must not be able to change.
const NEXT_SCRIPT: &str =
    "return {cjson.encode({1.25}), ('a'):upper(), next(redis) or next(_G) or #KEYS - 1}";
const NEXT_REPLY: &[u8] = b"*3\r\n$6\r\n[1.25]\r\n$1\r\nA\r\n:0\r\n";

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let code = if data.starts_with(b"--") { data.to_vec() } else { grammar::script(data).into() };
    // Each reading advances the clock, so that slow instructions lead to a pause and the run stays
    // repeatable.
    let now = Cell::new(Instant::START);
    let clock = move || now.replace(now.get().after(Duration::from_micros(50)));
    let mut interpreter = Interpreter::new(1, Rc::new(clock));
    let reply = run(&mut interpreter, &code, MEMORY_BYTES_MIN);
    let is_syntax_error = reply.starts_with(b"user_script:");
    assert!(code == data || !is_syntax_error, "invalid grammar: {}", reply.escape_ascii());
    run(
        &mut interpreter,
        &code,
        1 + data.iter().copied().map(usize::from).sum::<usize>() % SMALL_HEAP_BYTES,
    );
    assert_eq!(run(&mut interpreter, NEXT_SCRIPT.as_bytes(), MEMORY_BYTES_MIN), NEXT_REPLY);
});

fn run(interpreter: &mut Interpreter, code: &[u8], memory_bytes: usize) -> Vec<u8> {
    let script = ScriptId::of(code);
    let mut input = Input::Define(script, code.to_vec());
    for outputs in 0.. {
        let is_killed = matches!(input, Input::Kill);
        input = match interpreter.resume(input) {
            Output::Result(reply) => return reply,
            Output::Invalid(reason) => return reason.into(),
            Output::Failed => panic!("the interpreter has failed"),
            other if is_killed => panic!("a killed script has gone on: {other:?}"),
            Output::Defined(_) => {
                interpreter.allow_memory(memory_bytes);
                let keys = OwnedArguments::from_iter([&b"key"[..]]);
                let arguments = OwnedArguments::from_iter([&b"12"[..], b""]);
                Input::Run(Invocation { script, keys, arguments, protocol: Protocol::V3 })
            }
            _ if outputs >= OUTPUTS_MAX => Input::Kill,
            Output::Call { .. } => Input::Reply(b"*2\r\n$1\r\na\r\n%1\r\n+b\r\n,1.5\r\n".to_vec()),
            Output::CheckRights(_) => Input::Reply(b":1\r\n".to_vec()),
            _ => Input::Continue,
        };
    }
    unreachable!("a script is killed long before")
}
