//! The name and the version of the software (XEP-0092).

use super::disco::NAME;
use crate::module::{Iq, Module, NoCommand, Outcome, Target};
use crate::ns;
use crate::router::{Effects, Level};
use crate::xml::element;

#[derive(Clone, Copy)]
pub(crate) struct Version;

impl Module for Version {
    const SINCE: Level = Level(0);
    const FEATURES: &[&str] = &[ns::VERSION];
    const XEPS: &[(u16, &str)] = &[(92, "Software Version")];

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        if (iq.target, iq.request) != (Target::Server, ("get", "query", ns::VERSION)) {
            return None;
        }
        // Nodes of two releases must answer alike, so the level decides, and not the build.
        let version = cx.level().software_version();
        let content = [element("name").text(NAME), element("version").text(version)];
        iq.result(&element("query").ns(ns::VERSION).children(content))
    }
}
