//! The fuzz target for [`xmpp_generator::apply`].

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    xmpp_generator::apply(data);
});
