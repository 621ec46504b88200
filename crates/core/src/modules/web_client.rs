//! The settings of the pages for users: whether members serve the web client, and the name of the
//! organisation.

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Digest, Effects, Level, Router, checksum, levels};

#[derive(Clone, Copy)]
pub(crate) struct WebClient(());

const THIS: WebClient = WebClient(());

/// The state of the module.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Whether members serve the web client while chat is enabled.
    pub is_on: bool,
    /// The name that pages show in place of the domain.
    pub organization: Option<String>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Turns the web client on or off.
    Enable(bool),
    /// Sets or removes the name of the organisation.
    SetOrganization(Option<String>),
}

levels!(Command { Enable | SetOrganization => Level::WEB_CLIENT });

/// The settings in force.
pub fn settings(router: &Router) -> &Settings {
    router.state(THIS)
}

impl Stored for Settings {
    /// The admin API bounds the name, so it needs no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let name = self.organization.as_ref().map_or(0, checksum);
        name.wrapping_add(self.is_on.into())
    }
}

impl Module for WebClient {
    const SINCE: Level = Level::WEB_CLIENT;

    type State = Settings;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |settings| match command {
            Command::Enable(is_on) => settings.is_on = is_on,
            Command::SetOrganization(name) => settings.organization = name,
        });
        Ok(())
    }

    fn digest_configuration(settings: &Settings, digest: &mut Digest) {
        if *settings != Settings::default() {
            digest.add(settings);
        }
    }
}
