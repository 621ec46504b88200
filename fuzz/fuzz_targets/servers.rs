//! The fuzzer's way to [`xmpp_tests::fuzz::servers`].

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| xmpp_tests::fuzz::servers(data));
