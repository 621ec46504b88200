//! The fuzz target for [`xmpp_generator::parsers::bosh`].

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    xmpp_generator::parsers::bosh(data);
});
