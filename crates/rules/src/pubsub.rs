//! Where the publish-subscribe service of a domain is.

/// The address of the service of a domain.
pub fn address(domain: &str) -> String {
    [PREFIX, domain].concat()
}

/// What the address of a service has before its domain.
pub const PREFIX: &str = "pubsub.";
