//! The fuzz target for [`xmpp_generator::parsers::xep0227`].

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    xmpp_generator::parsers::xep0227(data);
});
