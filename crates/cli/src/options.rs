//! Reads and checks values that several commands take.

use std::convert::Infallible;

use xmpp_node_api::dns_name;

use crate::Failure;

/// Reads a domain or the name of a bridge, in which capitals make no difference.
pub(crate) fn typed_name(text: &str) -> Result<String, Infallible> {
    Ok(dns_name::normal(text))
}

/// Rejects an entry that two opposite `options` both name.
pub(crate) fn disjoint<T: PartialEq + std::fmt::Display>(
    options: &str,
    on: &[T],
    off: &[T],
) -> Result<(), Failure> {
    match on.iter().find(|it| off.contains(it)) {
        Some(both) => Err(Failure::Usage(format!("{options} both name {both}"))),
        None => Ok(()),
    }
}
