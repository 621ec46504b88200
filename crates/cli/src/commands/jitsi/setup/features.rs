//! The features that result from a setup.

use xmpp_admin::connection::ClientError;
use xmpp_admin::nearest::instead;
use xmpp_node_api::admin::JitsiFeatures;

use super::Setup;
use crate::Failure;
use crate::commands::jitsi::{details, switches};
use crate::target::Target;

impl Setup {
    /// The features of the installation, if there is one. A dry run needs no node.
    pub(super) async fn features_in_force(
        &self,
        target: &Target,
    ) -> Result<Option<JitsiFeatures>, Failure> {
        let shown = async { details(&target.client()?.with_current_reads(!self.dry_run)).await };
        match shown.await {
            Ok(details) => Ok(details.status.map(|_| details.features)),
            Err(Failure::Client(ClientError::Unreachable { .. })) if self.dry_run => Ok(None),
            Err(failure) => Err(failure),
        }
    }

    /// Gives a value to the features that neither the file nor the current settings have decided.
    pub(super) fn complete_features(
        &self,
        features: &mut JitsiFeatures,
        before: Option<&JitsiFeatures>,
    ) {
        match before {
            Some(before) if self.replace => features.reset_options(before),
            Some(before) => {
                // Jitsi has no variable for this switch.
                features.file_sharing = before.file_sharing;
                features.complete_options(Some(before));
            }
            None if self.dry_run => features.complete_options(None),
            // The node knows whether its level has the options.
            None => {}
        }
    }

    /// A note for each feature of the installation that the file switches.
    pub(super) fn switched_by_file(
        &self,
        before: &JitsiFeatures,
        after: &JitsiFeatures,
    ) -> Vec<String> {
        let before = switches(before);
        let switched = switches(after).into_iter();
        let switched = switched.filter(|(name, is_on)| before.contains(&(name.clone(), !is_on)));
        switched
            .filter(|(name, _)| !self.names(name))
            .map(|(name, is_on)| match is_on {
                true => format!("this setup switches {name} on; --without {name} prevents that"),
                false => format!("this setup switches {name} off; --with {name} prevents that"),
            })
            .collect()
    }

    /// Whether `--with` or `--without` has this feature.
    pub(super) fn names(&self, feature: &str) -> bool {
        let mut named = self.with.iter().chain(&self.without);
        named.any(|it| it.replace('_', "-") == feature.replace('_', "-"))
    }
}

/// Switches features by the names that they have in the admin API.
pub(super) fn switched(
    features: &JitsiFeatures,
    on: &[String],
    off: &[String],
) -> Result<JitsiFeatures, Failure> {
    let mut changed = features.clone();
    for (names, value) in [(on, true), (off, false)] {
        for name in names {
            if on.contains(name) && off.contains(name) {
                return Err(Failure::Usage(format!(
                    "{name} is in both --with and --without"
                )));
            }
            if let Some(option) = changed.option_mut(&name.replace('-', "_")) {
                *option = Some(value);
                continue;
            }
            let Some(field) = changed.switch_mut(&name.replace('-', "_")) else {
                let mut all = features.clone();
                all.complete_options(None);
                let known = switches(&all);
                let fix = instead(
                    name,
                    known.iter().map(|(name, _)| &**name),
                    "xmpp jitsi setup --dry-run",
                );
                return Err(Failure::Usage(format!("unknown feature {name}: {fix}")));
            };
            *field = value;
        }
    }
    Ok(changed)
}
