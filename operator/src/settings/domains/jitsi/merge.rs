//! Combines `spec.jitsi` with the settings of Jitsi's chart.
//!
//! | The spec | The chart | In force |
//! |---|---|---|
//! | omits a field | sets it | the chart's value |
//! | sets it | does not | the spec's value |
//! | sets it | sets another value | the spec's value, and the contradiction is reported |
//!
//! Relays and the connection to a directory decide nobody's access, so the spec replaces them
//! without a report.

use std::collections::BTreeSet;

use xmpp_jitsi::feature_variable;
use xmpp_node_api::admin::{Directory, Jitsi, JitsiFeatures, JitsiLogin, Ldap, TokenKeys, Tokens};

use super::AT;
use crate::api::to_json;
use crate::crd::JitsiSpec;
use crate::keyring::jitsi_chart::Chart;
use crate::model::Problem;
use crate::settings::domains::field_of;

pub(super) struct Merged {
    pub(super) jitsi: Jitsi,
    /// The variables whose values were taken over.
    pub(super) adopted: BTreeSet<&'static str>,
    /// The first one.
    pub(super) contradiction: Option<Problem>,
}

struct Merge<'a> {
    asked: &'a JitsiSpec,
    chart: &'a Chart,
    adopted: BTreeSet<&'static str>,
    contradiction: Option<Problem>,
}

/// Completes `ours`, the settings that the spec alone gives, with `theirs`, those of the chart.
pub(super) fn merge(asked: &JitsiSpec, chart: &Chart, mut ours: Jitsi, theirs: Jitsi) -> Merged {
    let mut merge = Merge {
        asked,
        chart,
        adopted: BTreeSet::new(),
        contradiction: None,
    };

    // The chart enables guests by default, which means nothing without authentication.
    if theirs.login != JitsiLogin::Anonymous {
        merge.login(&mut ours.login, theirs.login);
        let field = ("guests", asked.guests.is_some());
        let variable = merge.first_set(&["ENABLE_GUESTS"]);
        merge.take(field, variable, &mut ours.guests, theirs.guests);
    }

    merge.features(&mut ours.features, &theirs.features);
    let variable = merge.first_set(&["PROSODY_ADMINS"]);
    merge.take_list("admins", variable, &mut ours.admins, theirs.admins);
    if ours.relays.is_empty() {
        let variable = merge.first_set(&["TURN_HOST", "TURNS_HOST", "STUN_HOST"]);
        merge.take(("relays", false), variable, &mut ours.relays, theirs.relays);
    }

    Merged {
        jitsi: ours,
        adopted: merge.adopted,
        contradiction: merge.contradiction,
    }
}

/// The problem of a field that contradicts a variable.
pub(super) fn differs(chart: &Chart, field: &str, variable: &str, fix: &str) -> Problem {
    let location = match chart.variables.get(variable).map(|it| &it.place) {
        Some(xmpp_jitsi::Location::Object(object)) => format!("{object} of "),
        _ => String::new(),
    };
    let message =
        format!("{AT}.{field}: differs from {variable} in {location}Jitsi's chart: {fix}");
    Problem::new("DiffersFromChart", message)
}

impl Merge<'_> {
    fn first_set(&self, names: &[&'static str]) -> Option<&'static str> {
        names.iter().copied().find(|it| self.chart.has(it))
    }

    /// Applies the table above to one field. Without a `variable`, the chart says nothing of it.
    fn take<T: PartialEq>(
        &mut self,
        (field, is_explicit): (&str, bool),
        variable: Option<&'static str>,
        ours: &mut T,
        theirs: T,
    ) {
        match variable.filter(|_| *ours != theirs) {
            Some(variable) if is_explicit => self.contradict(field, variable),
            Some(variable) => {
                *ours = theirs;
                self.adopted.insert(variable);
            }
            None => {}
        }
    }

    /// Like [`Self::take`], for a list whose order does not matter, and which the spec omits by
    /// leaving it empty.
    fn take_list(
        &mut self,
        field: &str,
        variable: Option<&'static str>,
        ours: &mut Vec<String>,
        theirs: Vec<String>,
    ) {
        let is_same = BTreeSet::from_iter(ours.iter()) == BTreeSet::from_iter(theirs.iter());
        if !is_same && !theirs.is_empty() {
            self.take((field, !ours.is_empty()), variable, ours, theirs);
        }
    }

    fn contradict(&mut self, field: &str, variable: &str) {
        let fix = "make both agree, or remove the setting from one of them; until then, the value in spec.jitsi applies";
        if self.contradiction.is_none() {
            self.contradiction = Some(differs(self.chart, field, variable, fix));
        }
    }

    fn login(&mut self, ours: &mut JitsiLogin, theirs: JitsiLogin) {
        let allows_empty = self.asked.allow_empty_token;
        if *ours == JitsiLogin::Anonymous {
            ours.clone_from(&theirs);
            self.adopted.insert("ENABLE_AUTH");
            if let JitsiLogin::Tokens { allow_empty, .. } = ours {
                *allow_empty = allows_empty.unwrap_or(*allow_empty);
            }
        }

        match (ours, theirs) {
            (
                JitsiLogin::Tokens {
                    tokens,
                    allow_empty,
                },
                JitsiLogin::Tokens {
                    tokens: their_tokens,
                    allow_empty: theirs,
                },
            ) => {
                self.tokens(tokens, their_tokens);
                let field = ("allowEmptyToken", allows_empty.is_some());
                self.take(
                    field,
                    self.first_set(&["JWT_ALLOW_EMPTY"]),
                    allow_empty,
                    theirs,
                );
            }
            (
                JitsiLogin::Directory(Directory::Ldap(ours)),
                JitsiLogin::Directory(Directory::Ldap(theirs)),
            ) => self.ldap(ours, &theirs),
            (JitsiLogin::Passwords, JitsiLogin::Passwords) => {}
            _ => {
                if let Some(variable) = self.first_set(&["PROSODY_AUTH_TYPE", "AUTH_TYPE"]) {
                    self.contradict("login", variable);
                }
            }
        }
    }

    fn tokens(&mut self, ours: &mut Tokens, theirs: Tokens) {
        let variable = match &theirs.keys {
            TokenKeys::Key(key) if key.expose().is_empty() => None,
            TokenKeys::Key(_) | TokenKeys::Jwks(_) => Some("JWT_APP_SECRET"),
            TokenKeys::KeyServer(_) => Some("JWT_ASAP_KEYSERVER"),
            TokenKeys::JwksUrl(_) => self.first_set(&["XMPP_CONFIGURATION", "GLOBAL_CONFIG"]),
        };
        self.take(("tokens", true), variable, &mut ours.keys, theirs.keys);

        let field = ("tokens.algorithm", ours.algorithm.is_some());
        let variable = self.first_set(&["JWT_SIGN_TYPE"]);
        self.take(field, variable, &mut ours.algorithm, theirs.algorithm);

        let restricts = |list: &[String]| !list.iter().any(|it| it == "*");
        let variable = self.first_set(&["JWT_ACCEPTED_ISSUERS", "JWT_APP_ID"]);
        let variable = variable.filter(|_| restricts(&theirs.issuers));
        self.take_list(
            "tokens.issuers",
            variable,
            &mut ours.issuers,
            theirs.issuers,
        );
        let variable = self.first_set(&["JWT_ACCEPTED_AUDIENCES"]);
        let variable = variable.filter(|_| restricts(&theirs.audiences));
        self.take_list(
            "tokens.audiences",
            variable,
            &mut ours.audiences,
            theirs.audiences,
        );

        // The spec cannot tell an omitted `roomOptional` from `false`.
        let variable = self.first_set(&["XMPP_CONFIGURATION", "GLOBAL_CONFIG"]);
        let variable = variable.filter(|_| theirs.room_optional);
        self.take(
            ("tokens.roomOptional", true),
            variable,
            &mut ours.room_optional,
            true,
        );
    }

    fn ldap(&mut self, ours: &mut Ldap, theirs: &Ldap) {
        let is_same = ours.base.eq_ignore_ascii_case(&theirs.base);
        if let Some(variable) = self.first_set(&["LDAP_BASE"]).filter(|_| !is_same) {
            self.contradict("directory.ldap.base", variable);
        }
        let asked = self
            .asked
            .directory
            .as_ref()
            .and_then(|it| it.ldap.as_ref());
        let is_explicit = asked.is_some_and(|it| it.filter.is_some() || it.active_directory);
        let is_same = ours.filter == format!("({})", theirs.filter);
        let variable = self.first_set(&["LDAP_FILTER"]).filter(|_| !is_same);
        let field = ("directory.ldap.filter", is_explicit);
        self.take(field, variable, &mut ours.filter, theirs.filter.clone());
    }

    fn features(&mut self, ours: &mut JitsiFeatures, theirs: &JitsiFeatures) {
        let asked = to_json(&self.asked.features);
        for (name, is_on) in theirs.switches() {
            let key = field_of(name);
            let field = (&*format!("features.{key}"), !asked[&key].is_null());
            let variable = feature_variable(&self.chart.variables, name, is_on);
            if let Some(ours) = ours.switch_mut(name) {
                self.take(field, variable, ours, is_on);
            }
        }

        for (name, is_on) in theirs.options() {
            let key = field_of(name);
            let field = (&*format!("features.{key}"), !asked[&key].is_null());
            let variable = feature_variable(&self.chart.variables, name, is_on);
            if let Some(ours) = ours.option_mut(name) {
                self.take(field, variable, ours, Some(is_on));
            }
        }

        let field = ("features.maxParticipants", ours.max_participants.is_some());
        let variable = self.first_set(&[
            "MAX_PARTICIPANTS",
            "XMPP_MUC_CONFIGURATION",
            "GLOBAL_CONFIG",
        ]);
        let variable = variable.filter(|_| theirs.max_participants.is_some());
        self.take(
            field,
            variable,
            &mut ours.max_participants,
            theirs.max_participants,
        );
    }
}
