//! Reads typed values from the variables, and remembers which were read and what was wrong with them.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

use serde::Serialize;
use xmpp_files::text::{TextFault, is_unseen};
use xmpp_node_api::admin::Secret;

use super::{lua, unused};
use crate::jitsi::env_file::{Origin, Variables};

/// What became of the variables of a file. It has no values.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Report {
    /// The variables that decide a setting.
    pub(crate) taken: Vec<String>,
    /// Those of the Prosody container that do not, and the modules and options in them.
    pub(crate) without_effect: Vec<Unused>,
    /// Those of other containers.
    pub(crate) others: Vec<String>,
    /// What is allowed, but probably not meant.
    pub(crate) doubts: Vec<String>,
}

/// Something without effect.
#[derive(Debug, Serialize)]
pub(crate) struct Unused {
    pub(crate) name: String,
    pub(crate) reason: &'static str,
}

/// See the module documentation. An empty variable counts as missing, as it does in Jitsi's images.
pub(super) struct Reader<'a> {
    variables: &'a Variables,
    read: BTreeSet<&'a str>,
    /// With their lines.
    faults: BTreeSet<(usize, String)>,
    report: Report,
}

impl<'a> Reader<'a> {
    pub(super) fn new(variables: &'a Variables) -> Self {
        Self {
            variables,
            read: BTreeSet::new(),
            faults: BTreeSet::new(),
            report: Report::default(),
        }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.variables.keys().map(String::as_str)
    }

    /// Whether a variable has a value, or may have one on Jitsi's host. This does not take it over.
    pub(super) fn is_set(&self, name: &str) -> bool {
        self.variables
            .get(name)
            .is_some_and(|it| !it.value.is_empty() || it.origin == Origin::Undefined)
    }

    pub(super) fn text(&mut self, name: &str) -> Option<&'a str> {
        let (name, variable) = self.variables.get_key_value(name)?;
        if self.is_set(name) && self.read.insert(name) {
            match variable.origin {
                Origin::File => {}
                Origin::Environment => self.doubt(name, "uses a variable from this command's environment; Compose must have the same value"),
                Origin::Undefined => self.refuse(name, UNDEFINED),
            }
            if let Some(unseen) = variable
                .value
                .chars()
                .find(|it| is_unseen(*it) && *it != '\n')
            {
                self.refuse(name, &TextFault::Unseen(unseen.into()).to_string());
            }
        }
        Some(variable.value.as_str()).filter(|it| !it.is_empty())
    }

    /// A secret that the images put between quotes into Prosody's configuration, where `\` begins an escape.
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
        let line = self.variables.get(name).map_or(usize::MAX, |it| it.line);
        self.faults
            .insert((line, format!("{}: {reason}", self.place(name))));
    }

    pub(super) fn doubt(&mut self, name: &str, doubt: &str) {
        self.report
            .doubts
            .push(format!("{} {doubt}", self.place(name)));
    }

    pub(super) fn skip(&mut self, name: String, reason: &'static str) {
        self.report.without_effect.push(Unused { name, reason });
    }

    pub(super) fn is_faultless(&self) -> bool {
        self.faults.is_empty()
    }

    /// Accounts for the variables that nobody has read.
    pub(super) fn finish(mut self) -> Result<Report, Vec<String>> {
        if !self.is_faultless() {
            return Err(self.faults.into_iter().map(|(_, fault)| fault).collect());
        }
        for name in self.names() {
            match unused::reason(name) {
                _ if self.read.contains(name) => self.report.taken.push(name.to_owned()),
                _ if !self.is_set(name) => {}
                Some(reason) => self.skip(name.to_owned(), reason),
                None => self.report.others.push(name.to_owned()),
            }
        }
        Ok(self.report)
    }

    fn place(&self, name: &str) -> String {
        match self.variables.get(name) {
            Some(variable) => format!("line {}: {name}", variable.line),
            None => name.to_owned(),
        }
    }
}

/// The name after `$` is not shown, since it may be a part of a password.
const UNDEFINED: &str = "refers to a variable that is not defined earlier in the file. Define the variable, or write the literal value; use $$ for a dollar sign";
