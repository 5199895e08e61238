//! Messages and disk records of ZAB, see `fuzz::play_engine`.
#![no_main]
#![forbid(unsafe_code)]

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzz::play_engine(base::Engine::Zab, data));
