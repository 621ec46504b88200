//! Finds the keys of the configuration file that settings of the cluster override, for the log, the
//! status and a reload.
//!
//! A key is reported if the file has it and it has no effect. A default that the cluster overrides
//! is no surprise, so it is not reported.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use xmpp_base::runtime::managed;
use xmpp_base::runtime::ticks;
use xmpp_core::router::Limits;
use xmpp_files::bounded;
use xmpp_node_api::admin::{DomainStatus, Reloaded};
use xmpp_node_api::config::Config;
use xmpp_node_api::shell::word;
use xmpp_node_api::status::OverriddenKey;

use super::Node;
use super::parts::differing_limits;

/// How often the file is compared with the cluster, for the log.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// A configuration file, and the keys that it has.
#[derive(Debug)]
pub(crate) struct FileKeys {
    config: Config,
    named: BTreeSet<String>,
}

impl Node {
    /// The overridden keys of the file with which this node has started.
    pub(crate) fn overridden_keys(&self) -> Vec<OverriddenKey> {
        let file = self
            .file_keys
            .get_or_init(|| FileKeys::parse(&self.settings.file.1));
        file.as_ref()
            .map_or_else(Vec::new, |it| self.overridden_in(it))
    }

    /// Adds the overridden keys of the file as it is now, and logs them. A key that was removed
    /// since the start counts too.
    pub(crate) fn with_overridden_keys(&self, mut reloaded: Reloaded) -> Reloaded {
        let text = bounded::read(&self.settings.file.0, bounded::MAX_BYTES).ok();
        let text = text.and_then(|it| xmpp_files::text::decode(&it).ok());
        if let Some(mut file) = text.and_then(|it| FileKeys::parse(&it)) {
            file.named.extend(reloaded.need_restart.iter().cloned());
            reloaded.overridden = self.overridden_in(&file);
            reloaded.overridden.iter().for_each(log);
        }
        reloaded
    }

    /// Logs each key when it is found to be overridden.
    pub(crate) async fn log_overridden_keys(self: Arc<Self>) {
        let applied = &self.streams.applied;
        let mut index = applied.index();
        // The sender lives as long as this does.
        let _ = index
            .wait_for(|_| !applied.router().cluster().is_empty())
            .await;
        // `compare` logs the limits that differ at the start.
        let mut logged = self.overridden_keys();
        logged.retain(|it| it.key.starts_with("limits."));
        loop {
            let found = self.overridden_keys();
            found.iter().filter(|it| !logged.contains(it)).for_each(log);
            logged = found;
            ticks::next(CHECK_INTERVAL).await;
        }
    }

    fn overridden_in(&self, file: &FileKeys) -> Vec<OverriddenKey> {
        let limits = {
            let router = self.streams.applied.router();
            (!router.cluster().is_empty()).then(|| router.limits())
        };
        limits.map_or_else(Vec::new, |it| file.overridden(it, &self.list_domains()))
    }
}

fn log(it: &OverriddenKey) {
    tracing::warn!(key = it.key, file = %it.file, cluster = %it.cluster, fix = it.fix, "a cluster-wide setting overrides a key in the configuration file");
}

impl FileKeys {
    fn parse(text: &str) -> Option<Self> {
        let mut named = BTreeSet::new();
        for (section, keys) in toml::from_str::<toml::Table>(text).ok()? {
            let keys = keys.as_table().into_iter().flat_map(toml::Table::keys);
            named.extend(keys.map(|key| format!("{section}.{key}")));
            named.insert(section);
        }
        let config = toml::from_str(text).ok()?;
        Some(Self { config, named })
    }

    fn overridden(&self, limits: Limits, domains: &[DomainStatus]) -> Vec<OverriddenKey> {
        let mut found = Vec::new();
        let mut add = |key: &str, file: &dyn ToString, cluster: &dyn ToString, fix: String| {
            found.extend(self.named.contains(key).then(|| OverriddenKey {
                key: key.to_owned(),
                file: file.to_string(),
                cluster: cluster.to_string(),
                fix,
            }));
        };
        for (key, file, cluster) in differing_limits(&self.config.limits, limits) {
            let option = key.trim_start_matches("limits.").replace('_', "-");
            add(
                key,
                &file,
                &cluster,
                format!("xmpp cluster limits --{option} {file}", file = word(file)),
            );
        }
        let Some(first) = domains.iter().find(|it| it.first) else {
            return found;
        };
        let clients = self.config.clients.clone().unwrap_or_default();
        let set = format!("xmpp domain set {}", word(&first.name));
        if !first.anonymous_from_file {
            let has_token = clients.anonymous && clients.token.is_some();
            if !has_token && clients.anonymous != first.anonymous {
                let fix = format!("{set} --anonymous={}", clients.anonymous);
                add(
                    "clients.anonymous",
                    &clients.anonymous,
                    &first.anonymous,
                    fix,
                );
            }
            if has_token {
                let cluster = match (&first.tokens, first.anonymous) {
                    (_, true) => "anonymous login without a token",
                    (Some(_), false) => "the domain's token settings",
                    (None, false) => "token login disabled",
                };
                add(
                    "clients.token",
                    &"token settings",
                    &cluster,
                    format!("{set} --token-key-file FILE"),
                );
            }
        }
        // These two are defaults for all domains, so they have an effect while one domain has no
        // value of its own.
        if let Some(resources) = first.resources
            && domains
                .iter()
                .all(|it| it.resources.is_some_and(|it| it != clients.resources))
        {
            add(
                "clients.resources",
                &clients.resources,
                &resources,
                format!("{set} --resources 0"),
            );
        }
        if !self.config.relays.is_empty() && domains.iter().all(|it| it.relays > 0) {
            let fix = managed::either(
                "xmpp jitsi setup without relay options (or the admin request put_domain without \
                 relays)",
                "remove spec.jitsi.relays from XmppCluster <cluster>",
            );
            add("relay", &"relays", &"per-domain relays", fix);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_reported_if_the_file_has_it_and_it_has_no_effect() {
        let first = |anonymous, anonymous_from_file, resources| DomainStatus {
            first: true,
            anonymous,
            anonymous_from_file,
            resources,
            ..DomainStatus::default()
        };
        let token = "[clients]\nanonymous = true\n[clients.token]\nkey = 'k'";
        for (text, domains, keys) in [
            (
                "[clients]\nanonymous = false",
                vec![first(true, false, None)],
                "clients.anonymous",
            ),
            (
                "[clients]\nanonymous = true",
                vec![first(false, false, None)],
                "clients.anonymous",
            ),
            (
                "[clients]\nanonymous = false",
                vec![first(false, false, None)],
                "",
            ),
            (
                "[clients]\nanonymous = false",
                vec![first(true, true, None)],
                "",
            ),
            ("", vec![first(true, false, Some(5))], ""),
            (token, vec![first(false, false, None)], "clients.token"),
            (token, vec![first(false, true, None)], ""),
            (
                "[clients]\nresources = 3",
                vec![first(false, true, Some(5))],
                "clients.resources",
            ),
            (
                "[clients]\nresources = 3",
                vec![first(false, true, Some(5)), DomainStatus::default()],
                "",
            ),
            (
                "[limits]\nsession_queue_stanzas = 7",
                vec![],
                "limits.session_queue_stanzas",
            ),
        ] {
            let file = FileKeys::parse(&format!("{REQUIRED}{text}")).expect(text);
            let found = file.overridden(Limits::default(), &domains);
            let found: Vec<&str> = found.iter().map(|it| it.key.as_str()).collect();
            assert_eq!(found.join(" "), keys, "{text}");
        }
    }

    const REQUIRED: &str = "[node]\nname = 'a'\ndir = 'd'\n[xmpp]\ndomain = 'a.test'\n[component]\ncertificate = 'c'\nkey = 'k'\n\
        [peer]\nadvertise = 'a.test:7222'\ncertificate = 'c'\nkey = 'k'\nca = 'c'\n";
}
