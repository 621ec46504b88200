//! The address records through which a CA reaches the members for the names of ACME.

use std::net::IpAddr;

use xmpp_node_api::admin::AcmeStatus;

use super::{Member, Records, TTL, for_browsers};

impl Records {
    /// Adds the names that have no address record yet. A domain may belong to a web server, so its
    /// records are only suggested.
    pub(super) fn with_acme(
        mut self,
        acme: Option<&AcmeStatus>,
        domains: &[&str],
        members: &[Member<'_>],
    ) -> Self {
        let names = acme
            .iter()
            .flat_map(|it| &it.names)
            .map(|it| it.name.as_str());
        for name in names {
            let owner = format!("{name}.");
            if self
                .records
                .iter()
                .any(|it| it.split_whitespace().next() == Some(&owner))
            {
                continue;
            }
            if domains.contains(&name) {
                self.records.push(format!(
                    "; for ACME, {owner} needs the addresses of the members, or a redirect on its web server"
                ));
                continue;
            }
            let width = domains.first().map_or(0, |it| it.len()) + "_xmpp-component._tcp..".len();
            for Member { host, .. } in for_browsers(members, false) {
                let record = match host.parse() {
                    Ok(IpAddr::V4(_)) => format!("{owner:width$} {TTL} IN A {host}"),
                    Ok(IpAddr::V6(_)) => format!("{owner:width$} {TTL} IN AAAA {host}"),
                    Err(_) => format!("; {owner} also needs an address record for {host}"),
                };
                if !self.records.contains(&record) {
                    self.records.push(record);
                }
            }
        }
        self
    }
}
