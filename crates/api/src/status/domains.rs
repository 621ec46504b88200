//! What follows from the status of the domains.

use super::NodeStatus;
use crate::admin::DomainStatus;

impl NodeStatus {
    /// The domains for general-purpose XMPP clients, which require SRV records and a valid
    /// certificate. Guest domains and the domains of Jitsi Meet are excluded.
    pub fn chat_domains(&self) -> impl Iterator<Item = &DomainStatus> {
        let of_jitsi = |name: &str| {
            self.jitsi.as_ref().is_some_and(|jitsi| {
                let under = name.strip_suffix(&jitsi.domain);
                under.is_some_and(|it| it.is_empty() || it.ends_with('.'))
                    || jitsi
                        .focus
                        .split_once('@')
                        .is_some_and(|(_, it)| it == name)
            })
        };
        self.domains
            .iter()
            .filter(move |it| (it.passwords || it.directory.is_some()) && !of_jitsi(&it.name))
    }
}
