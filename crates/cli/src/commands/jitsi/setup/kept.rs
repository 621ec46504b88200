//! The risky settings that `xmpp jitsi setup` keeps although no option names them.

use xmpp_node_api::admin::{Jitsi, JitsiFeatures, JitsiLogin};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use super::Setup;
use super::options::is_required;
use crate::commands::jitsi::switches;
use crate::kept::Kept;

impl Setup {
    /// The risky values that the omitted options have kept in the resulting settings.
    pub(super) fn kept(&self, jitsi: &Jitsi) -> Vec<Kept> {
        let mut kept = self.kept_login(&jitsi.login);
        if jitsi.guests && !self.guests {
            kept.push(Kept::new("guests are still admitted", "--no-guests"));
        }

        if !jitsi.admins.is_empty() {
            let effect = format!("all rooms are still owned by {}", jitsi.admins.join(", "));
            kept.push(Kept::new(effect, "--clear admins"));
        }

        let optional = jitsi.accounts.iter().filter(|it| !is_required(it));
        let optional: Vec<_> = optional.map(|it| it.program.user()).collect();
        if !optional.is_empty() {
            let effect = format!("{} can still log in", optional.join(", "));
            kept.push(Kept::new(effect, "--clear accounts"));
        }

        kept.extend(self.kept_features(switches(&jitsi.features)));
        kept
    }

    /// Password login beside a directory. The node keeps it, and only `xmpp domain set` changes it.
    pub(super) fn kept_passwords(&self, before: &NodeStatus) -> Option<Kept> {
        let mut domains = before.domains.iter();
        let domain = domains.find(|it| Some(&it.name) == self.domain.as_ref())?;
        let option = format!("`xmpp domain set {} --passwords=false`", word(&domain.name));
        (self.directory.is_named() && domain.passwords && domain.directory.is_some())
            .then(|| Kept::new("users can still log in with stored passwords", option))
    }

    /// Without any option for the login, the default would be to admit everybody.
    fn kept_login(&self, login: &JitsiLogin) -> Vec<Kept> {
        match login {
            JitsiLogin::Tokens {
                tokens,
                allow_empty,
            } => {
                let effect = "participants can still log in without a token";
                let empty = (*allow_empty && self.tokens.is_named())
                    .then(|| Kept::new(effect, "--clear empty-token"));
                empty.into_iter().chain(self.tokens.kept(tokens)).collect()
            }
            JitsiLogin::Directory(directory) => self.directory.kept(directory),
            JitsiLogin::Anonymous | JitsiLogin::Passwords => Vec::new(),
        }
    }

    /// The risky values among the kept `features` that are not from the file.
    pub(super) fn kept_beside_file(
        &self,
        features: &JitsiFeatures,
        of_file: &JitsiFeatures,
    ) -> Vec<Kept> {
        let of_file = switches(of_file);
        let mut all = switches(features);
        all.retain(|it| !of_file.contains(it));
        self.kept_features(all)
    }

    fn kept_features(&self, features: Vec<(String, bool)>) -> Vec<Kept> {
        let all = features.into_iter();
        all.filter(|(name, is_on)| RISKY.contains(&(name, *is_on)) && !self.names(name))
            .map(|(name, is_on)| match is_on {
                true => Kept::new(format!("{name} is still on"), format!("--without {name}")),
                false => Kept::new(format!("{name} is still off"), format!("--with {name}")),
            })
            .collect()
    }
}

/// The features that allow participants more than their defaults do, each with that value.
const RISKY: [(&str, bool); 10] = [
    ("all-moderators", true),
    ("av-moderation", false),
    ("file-sharing", true),
    ("lobby", false),
    ("presence-identity", true),
    ("store-messages", true),
    ("token-affiliation", true),
    ("token-lobby-bypass", true),
    ("token-lobby-on-demand", true),
    ("validate-nicks", false),
];
