//! The seeds of the generated tests that do not use proptest. Each crate with such tests includes
//! this file as its module `seeds`.
//!
//! `make seeds` recognises a generated test by the panic of [`chosen`], so take the seeds from
//! here.

use std::ops::Range;

/// The seeds in `XMPP_SEEDS`, such as `100..150`, or else the usual ones.
pub(crate) fn chosen(usual: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("XMPP_SEEDS") else {
        return usual;
    };
    let (start, end) = text.split_once("..").unwrap_or_default();
    let seeds = start.parse().and_then(|start| Ok(start..end.parse()?));
    seeds.expect("XMPP_SEEDS must be a range such as 100..150")
}
