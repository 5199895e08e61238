//! Archives of configs. If the first byte is even, the rest is an archive. If it is odd, the rest
//! contains records (kind, length, bytes), which become the files of a valid archive.
#![no_main]
#![forbid(unsafe_code)]

use archive::{Archive, pack};
use bytes::Bytes;
use fuzz::records;
use std::sync::Arc;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((mode, data)) = data.split_first() else { return };
    if mode % 2 == 0 {
        if let Ok(archive) = Archive::inspect(Bytes::copy_from_slice(data)) {
            for number in 0..archive.names().count() {
                let _ = archive.content(number);
            }
        }
    } else {
        let files = records(data).enumerate().map(|(number, (_, content))| {
            let content = String::from_utf8_lossy(content);
            (format!("G/{number}").into(), Arc::from(&*content))
        });
        let files: Vec<(Arc<str>, Arc<str>)> = files.collect();
        // An archive that contains an archive is rejected, even a valid one.
        if files.iter().any(|(_, content)| content.starts_with("PK\x03\x04")) {
            return;
        }
        let archive = Archive::inspect(pack(&files)).expect("what we pack is taken");
        for (number, (name, content)) in files.iter().enumerate() {
            assert_eq!(archive.names().nth(number), Some(name));
            assert_eq!(archive.content(number).as_deref(), Some(&**content));
        }
    }
});
