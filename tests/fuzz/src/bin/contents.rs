//! Contents of configs, for the syntax checks of all formats.
#![no_main]
#![forbid(unsafe_code)]

use syntax::Format::{Json, Properties, Toml, Xml, Yaml};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let text = String::from_utf8_lossy(data);
    for format in [Yaml, Json, Toml, Xml, Properties] {
        let _ = format.check(&text);
    }
});
