//! The settings and the progress of ACME, as the admin API shows them.

use std::net::IpAddr;

use xmpp_base::system;
use xmpp_core::modules::acme::{self, Failure};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{Acme, AcmeFailure, AcmeName, AcmeState, AcmeStatus};
use xmpp_node_api::shell::word;
use xmpp_node_api::time::Timestamp;

use super::{plan, public_hosts};
use crate::node::Node;

impl Node {
    pub(crate) fn acme_state(&self) -> AcmeState {
        let router = self.streams.applied.router();
        let state = acme::state(&router);
        let stored = state.settings.clone();
        let settings = match state.generation {
            0 => Acme {
                generation: Some(0),
                ..Acme::default()
            },
            generation => Acme {
                enabled: stored.enabled,
                directory: stored.directory,
                terms_accepted: stored.terms_accepted,
                email: stored.email,
                ca: stored.ca,
                port: stored.port,
                skip_check: stored.skip_check,
                exclude: stored.exclude,
                generation: Some(generation),
            },
        };
        let status = self.acme_status_of(&router).unwrap_or_default();
        AcmeState { settings, status }
    }

    /// `None` while ACME is disabled.
    pub(crate) fn acme_status(&self) -> Option<AcmeStatus> {
        self.acme_status_of(&self.streams.applied.router())
    }

    fn acme_status_of(&self, router: &Router) -> Option<AcmeStatus> {
        let settings = Some(&acme::state(router).settings).filter(|it| it.enabled)?;
        let public = public_hosts(router).find(|it| !router.is_local(it));
        let mut status = AcmeStatus {
            names: Vec::new(),
            redirect_host: public.unwrap_or_else(|| self.host_in_dns()),
            port_errors: self.acme_port_errors.of(settings.port),
        };
        let names = self.acme_names(router).into_iter();
        let names = names.map(|it| self.acme_name(router, it, &status));
        status.names = names.collect();
        Some(status)
    }

    /// The name that `xmpp cluster dns` gives this member.
    fn host_in_dns(&self) -> String {
        let host = self.settings.advertise.host();
        let suffix = format!(".{}", self.settings.domain);
        match host.parse::<IpAddr>() {
            Ok(_) => format!("{}{suffix}", self.settings.name.trim_end_matches(&suffix)),
            Err(_) => host.to_owned(),
        }
    }

    fn acme_name(&self, router: &Router, name: String, status: &AcmeStatus) -> AcmeName {
        let state = acme::state(router);
        let now = system::now();
        let record = state.names.get(&name);
        let current = record.filter(|it| it.generation == state.generation && it.is_wanted);
        // An attempt is counted before its order is stored.
        let resting =
            current.filter(|it| !it.is_ordering && (it.attempts == 0 || it.failure.is_some()));
        let next_attempt = resting.map(|it| plan::next_attempt(it, &state.settings.directory));
        let served = self.streams.domains.get(router, &name);
        let own = served.and_then(|it| Some(it.certificate.as_ref()?.1));
        let failure = current.and_then(|it| it.failure.as_ref());
        let issued = record.and_then(|it| it.certificate.as_ref());
        AcmeName {
            expires: issued.map(|it| Timestamp::from_unix_ms(it.not_after)),
            lifetime_seconds: issued.map(|it| it.not_after.saturating_sub(it.not_before) / 1000),
            next_attempt: next_attempt
                .map(Timestamp::from_unix_ms)
                .filter(|it| *it > now),
            overridden: own.is_some_and(|expires| now < expires),
            failure: failure.map(|it| AcmeFailure {
                since: Timestamp::from_unix_ms(it.since),
                cause: it.cause.clone(),
                fix: fix(&name, it, status, state.settings.port),
            }),
            name,
        }
    }
}

fn fix(name: &str, failure: &Failure, status: &AcmeStatus, port: u16) -> String {
    let mut lines = Vec::new();
    if failure.is_unreachable {
        let way = match port {
            80 => "and open their TCP port 80".to_owned(),
            _ => format!("and forward port 80 to their port {port}"),
        };
        lines.push(format!(
            "point the A and AAAA records of {name} at running members, {way}"
        ));
        if name != status.redirect_host {
            lines.push(format!(
                "if {name} belongs to another web server, {}",
                status.redirect(name)
            ));
        }
        lines.push("if only the members cannot reach their public address, run `xmpp acme enable --skip-check`".to_owned());
    } else {
        lines.push("check that all members can reach the CA, and that the CA issues certificates for this name".to_owned());
    }
    lines.push(format!(
        "then run `xmpp acme retry`; if {name} needs no public certificate, run `xmpp acme enable --exclude {name}`", name = word(name)
    ));
    lines.join("\n")
}
