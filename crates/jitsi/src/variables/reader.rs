//! Reads typed values from the variables, and remembers which were read and what was wrong with
//! them.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

use serde::Serialize;
use xmpp_files::text::{TextError, is_unseen};
use xmpp_node_api::admin::Secret;

use super::{lua, unused};
use crate::environment::{self, Location, Origin, Refusal, Variables};

/// What became of the variables. It has no values.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The variables that decide a setting.
    pub taken: Vec<String>,
    /// The variables of the Prosody container that decide no setting, and the modules and options
    /// in them.
    pub without_effect: Vec<Unused>,
    /// The variables of other containers.
    pub others: Vec<String>,
    /// What is allowed, but probably not meant.
    pub doubts: Vec<String>,
    /// A module for filtering requests to the focus, and the variable that names it.
    #[serde(skip)]
    filter: Option<String>,
}

impl Report {
    /// Why a cluster at this level would not enforce the variables, and the fix.
    pub fn validate_level(&self, level: u16) -> Option<String> {
        let filter = self.filter.as_ref().filter(|_| level < 7)?;
        Some(format!(
            "{filter} requires cluster level 7 (release 0.5.0), but the cluster is at level {level}: upgrade all members, \
             then wait for the level to rise"
        ))
    }
}

/// Something without effect.
#[derive(Debug, Serialize)]
pub struct Unused {
    /// The variable, or a module or option in one.
    pub name: String,
    /// Why it has no effect.
    pub reason: &'static str,
}

/// See the module documentation. An empty variable counts as missing, as it does in Jitsi's images.
pub(super) struct Reader<'a> {
    variables: &'a Variables,
    read: BTreeSet<&'a str>,
    refusals: BTreeSet<Refusal>,
    report: Report,
}

impl<'a> Reader<'a> {
    pub(super) fn new(variables: &'a Variables) -> Self {
        Self {
            variables,
            read: BTreeSet::new(),
            refusals: BTreeSet::new(),
            report: Report::default(),
        }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.variables.keys().map(String::as_str)
    }

    /// Whether a variable has a value, or may have one on Jitsi's host. This does not take it over.
    pub(super) fn is_set(&self, name: &str) -> bool {
        environment::is_set(self.variables, name)
    }

    pub(super) fn text(&mut self, name: &str) -> Option<&'a str> {
        let (name, variable) = self.variables.get_key_value(name)?;
        if self.is_set(name) && self.read.insert(name) {
            match (variable.origin, &variable.place) {
                (Origin::Literal, _) => {}
                (Origin::Environment, _) => self.doubt(name, "uses a variable from this command's environment; Compose must have the same value"),
                (Origin::Undefined, Location::Object(_)) => self.refuse(name, UNREADABLE),
                (Origin::Undefined, _) => self.refuse(name, UNDEFINED),
            }
            if let Some(unseen) = variable
                .value
                .chars()
                .find(|it| is_unseen(*it) && *it != '\n')
            {
                self.refuse(name, &TextError::Unseen(unseen.into()).to_string());
            }
        }
        Some(variable.value.as_str()).filter(|it| !it.is_empty())
    }

    /// A secret that the images put between quotes into Prosody's configuration, where `\` begins
    /// an escape.
    pub(super) fn lua_secret(&mut self, name: &str) -> Option<Secret> {
        let secret = lua::unescaped(self.text(name)?, '"');
        if secret.is_none() {
            self.refuse(name, "contains a quote or backslash that Prosody would interpret: escape them as \\\" and \\\\");
        }
        Some(Secret::new(secret.unwrap_or_default()))
    }

    /// Values with commas between them.
    pub(super) fn list(&mut self, name: &str) -> Vec<String> {
        let values = self
            .text(name)
            .unwrap_or_default()
            .split(',')
            .map(str::trim);
        values
            .filter(|it| !it.is_empty())
            .map(str::to_owned)
            .collect()
    }

    pub(super) fn switch(&mut self, name: &str, default: bool) -> bool {
        match self
            .text(name)
            .map(|it| it.replace(['"', '\''], ""))
            .as_deref()
        {
            None => default,
            Some("0" | "f" | "F" | "false" | "False" | "FALSE") => false,
            Some(word)
                if ["1", "t", "true", "yes", "on"].contains(&word.to_lowercase().as_str()) =>
            {
                true
            }
            Some(_) => {
                self.refuse(
                    name,
                    "must be 1 or 0: Jitsi's images treat unknown words as 1, including `no` and `off`",
                );
                default
            }
        }
    }

    /// A switch as the images read it, if it has a known value. This does not take it over.
    pub(super) fn peek(&self, name: &str) -> Option<bool> {
        let variable = self.variables.get(name)?;
        let word = variable.value.replace(['"', '\''], "");
        let is_off = matches!(&*word, "0" | "f" | "F" | "false" | "False" | "FALSE");
        (variable.origin != Origin::Undefined && !word.is_empty()).then_some(!is_off)
    }

    /// A switch of which no value is refused, because existing setups may have any.
    pub(super) fn lenient_switch(&mut self, name: &'a str) -> Option<bool> {
        let value = self.peek(name);
        if self.is_set(name) {
            self.read.insert(name);
            let word = self.variables.get(name).map(|it| it.value.to_lowercase());
            if value.is_none() {
                self.doubt(
                    name,
                    "has a value that cannot be read here, so the default applies",
                );
            } else if matches!(word.as_deref(), Some("no" | "off")) {
                self.doubt(
                    name,
                    "is on, because Jitsi's images treat `no` and `off` as 1",
                );
            }
        }
        value
    }

    pub(super) fn number<T: FromStr + PartialOrd + Display>(
        &mut self,
        name: &str,
        range: RangeInclusive<T>,
    ) -> Option<T> {
        let number = self
            .text(name)?
            .trim()
            .parse()
            .ok()
            .filter(|it| range.contains(it));
        if number.is_none() {
            self.refuse(
                name,
                &format!("must be a number from {} to {}", range.start(), range.end()),
            );
        }
        number
    }

    /// A value that must be one of these.
    pub(super) fn only(&mut self, name: &str, supported: &[&str]) -> Option<&'a str> {
        let value = self.text(name)?;
        if !supported.contains(&value) {
            self.refuse(
                name,
                &format!(
                    "must be {}: other values are not supported",
                    supported.join(" or ")
                ),
            );
        }
        Some(value)
    }

    pub(super) fn refuse(&mut self, name: &str, reason: &str) {
        self.refusals
            .insert(Refusal::new(self.variables, name, reason));
    }

    pub(super) fn doubt(&mut self, name: &str, doubt: &str) {
        let location = Location::of(self.variables, name).before(name);
        self.report.doubts.push(format!("{location} {doubt}"));
    }

    pub(super) fn skip(&mut self, name: String, reason: &'static str) {
        self.report.without_effect.push(Unused { name, reason });
    }

    /// Notes a module whose work the server does only from a certain level on.
    pub(super) fn note_filter(&mut self, name: &str, module: &str) {
        self.report.filter = Some(format!("{module} in {name}"));
    }

    /// Accounts for the variables that nobody has read.
    pub(super) fn finish(mut self) -> (Report, Vec<Refusal>) {
        for name in self.names() {
            match unused::reason(name) {
                _ if self.read.contains(name) => self.report.taken.push(name.to_owned()),
                _ if !self.is_set(name) => {}
                _ if unused::is_unknown(name) => {
                    self.skip(name.to_owned(), "unknown to this release");
                    self.doubt(name, UNKNOWN);
                }
                Some(reason) => self.skip(name.to_owned(), reason),
                None => self.report.others.push(name.to_owned()),
            }
        }
        (self.report, self.refusals.into_iter().collect())
    }
}

const UNKNOWN: &str = "is unknown to this release: if it changes Jitsi's Prosody, participants will not get that behaviour";
const UNREADABLE: &str =
    "has a value that cannot be read outside the pod: use literal text, a ConfigMap or a Secret";
/// The name after `$` is not shown, since it may be a part of a password.
const UNDEFINED: &str = "refers to a variable that is not defined earlier in the file. Define the variable, or write the literal value; use $$ for a dollar sign";
