//! Reads a user from the claims of a token whose signature is valid. Pure.
//!
//! The subject of an account names the claim by which it was linked: `ISSUER ID` for `sub`, and
//! otherwise `ISSUER#CLAIM ID`. After the setting `id_claim` has changed, a token must therefore
//! still match that former claim once, and only then does the account move to the new one.

use std::borrow::Cow;

use serde_json::{Map, Value};
use xmpp_core::jid::Jid;
use xmpp_node_api::admin::Oidc;

use crate::auth::directory::escaping::escaped;
use crate::auth::directory::{Person, SharedGroup, clean};
use crate::auth::jwt::TokenError;

/// The tokens of this issuer may name it without the scheme.
pub(super) const GOOGLE: &str = "https://accounts.google.com";
/// The maximum length of an ID in bytes (OpenID Connect Core, 2).
const MAX_ID: usize = 255;
/// The maximum number of characters that the log quotes of a claim or a setting.
const MAX_QUOTED: usize = 200;

/// The claims of one token, and the rules for them.
pub(super) struct Claims<'a> {
    pub(super) settings: &'a Oidc,
    pub(super) all: &'a Map<String, Value>,
}

/// A claim whose value a user can choose, and the flag by which an issuer confirms it (OpenID
/// Connect Core, 5.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Verifiable {
    pub(super) claim: &'static str,
    pub(super) flag: &'static str,
}

impl Verifiable {
    const ALL: [Self; 2] = [
        Self {
            claim: "email",
            flag: "email_verified",
        },
        Self {
            claim: "phone_number",
            flag: "phone_number_verified",
        },
    ];

    pub(super) fn has_flag(self, claims: &Map<String, Value>) -> bool {
        !claim(claims, self.flag).is_null()
    }

    /// The flags that these claims have.
    pub(super) fn flags_in(claims: &Map<String, Value>) -> impl Iterator<Item = &'static str> {
        let all = Self::ALL.into_iter();
        all.filter(|it| it.has_flag(claims)).map(|it| it.flag)
    }

    /// Whether a flag denies the address. Entra ID has the optional `xms_edov` for `email`.
    fn is_denied(self, claims: &Map<String, Value>) -> bool {
        let denies = |flag| match claim(claims, flag) {
            Value::Null => false,
            Value::String(text) => !matches!(text.as_str(), "true" | "1"),
            other => *other != true,
        };
        denies(self.flag) || (self.claim == "email" && denies("xms_edov"))
    }

    /// Whether both name an address, and not the same one.
    fn differs(self, one: &Map<String, Value>, other: &Map<String, Value>) -> bool {
        let address = |claims| claim(claims, self.claim).as_str();
        let both = address(one).zip(address(other));
        both.is_some_and(|(one, other)| !one.eq_ignore_ascii_case(other))
    }
}

/// Why the claims do not admit a user.
#[derive(Debug)]
pub(super) struct Mismatch {
    /// The text for the client.
    pub(super) reason: String,
    /// For the administrator: the values that differ.
    pub(super) evidence: String,
}

impl Claims<'_> {
    /// The localpart of the user, if the token is for this service and has the required claims.
    pub(super) fn user(&self, domain: &str) -> Result<String, Mismatch> {
        let Oidc {
            issuer,
            audiences,
            required_claims,
            ..
        } = self.settings;
        let is_issuer = |it: &str| it == issuer || issuer == GOOGLE && it == "accounts.google.com";
        if !self.text("iss").is_some_and(is_issuer) {
            let expected = std::slice::from_ref(issuer);
            return Err(self.mismatch(TokenError::Issuer.to_string(), "iss", expected));
        }
        if !self.has_any("aud", audiences) {
            return Err(self.mismatch(TokenError::Audience.to_string(), "aud", audiences));
        }
        if self.get("exp").is_null() {
            return Err(self.lacks("exp"));
        }
        for (name, allowed) in required_claims {
            self.require_verified(name)?;
            if !self.has_any(name, allowed) {
                let reason = format!("the token lacks the required value of the claim {name}");
                return Err(self.mismatch(reason, name, allowed));
            }
        }
        self.localpart(domain)
    }

    /// The person that has this localpart. `linked` is the subject of the account with that name.
    pub(super) fn person(&self, local: String, linked: Option<&str>) -> Result<Person, Mismatch> {
        let groups = self.groups()?;
        let chosen = self.id_claim();
        let former = linked.and_then(|it| self.claim_of(it));
        let proof = former.filter(|it| *it != chosen).map(|former| {
            self.subject(former).map_err(|mismatch| Mismatch {
                reason: format!(
                    "{}, by which the account is linked; an administrator must link it again",
                    mismatch.reason
                ),
                ..mismatch
            })
        });
        let (subject, mut aliases) = match (self.subject(chosen), proof.transpose()?) {
            (Ok(subject), proof) => (subject, Vec::from_iter(proof)),
            // A misspelled claim must not lock out the existing users.
            (Err(_), Some(proof)) => (proof, Vec::new()),
            (Err(mismatch), None) => return Err(mismatch),
        };
        // The alias by `sub` reveals a rename of an account that is still linked by `sub`.
        let by_sub = self.subject("sub").ok();
        aliases.extend(by_sub.filter(|it| *it != subject && former != Some("sub")));
        Ok(Person {
            local,
            subject,
            aliases,
            modified: None,
            password_changed: None,
            groups,
            display_name: self
                .text(&self.settings.display_claim)
                .unwrap_or_default()
                .to_owned(),
        })
    }

    /// Whether the token has the claim that identifies a person.
    pub(super) fn has_id(&self) -> bool {
        self.subject(self.id_claim()).is_ok()
    }

    /// Whether the token names this audience.
    pub(super) fn is_for(&self, client: &str) -> bool {
        self.has_any("aud", &[client.to_owned()])
    }

    /// The client ID of the app that has got the token. Beside the standard claims (OpenID Connect
    /// Core, 2; RFC 9068, 2.2), Entra has `appid` and Okta `cid`.
    pub(super) fn app(&self) -> String {
        let named = ["azp", "client_id", "appid", "cid"].into_iter();
        let audiences = self.settings.audiences.iter().map(String::as_str);
        let mut ids =
            (named.filter_map(|it| self.text(it))).chain(audiences.filter(|it| self.is_for(it)));
        clean(ids.next().unwrap_or_default(), MAX_ID)
    }

    pub(super) fn has_groups(&self) -> bool {
        !self.get(&self.settings.groups_claim).is_null()
    }

    /// Whether the token has every claim that the settings use.
    pub(super) fn is_complete(&self) -> bool {
        self.missing().is_none()
            && !self.get(&self.settings.display_claim).is_null()
            && (self.has_groups() || !self.uses_groups())
    }

    fn uses_groups(&self) -> bool {
        !(self.settings.login_groups.is_empty() && self.settings.shared_groups.is_empty())
    }

    /// The addresses that decide the login, and have no flag. `linked` is as for [`Self::person`].
    pub(super) fn without_flag(&self, linked: Option<&str>) -> Vec<Verifiable> {
        let decides = |address: Verifiable| {
            self.settings.name_claim == address.claim || self.grants_more_than_name(address, linked)
        };
        let has_flag_of_entra =
            |it: Verifiable| it.claim == "email" && !self.get("xms_edov").is_null();
        let lacks_flag = |it: Verifiable| {
            !self.get(it.claim).is_null() && !it.has_flag(self.all) && !has_flag_of_entra(it)
        };

        let all = Verifiable::ALL.into_iter();
        all.filter(|it| decides(*it) && lacks_flag(*it)).collect()
    }

    /// Whether an address identifies the person, is required, or is taken for a group.
    pub(super) fn grants_more_than_name(&self, address: Verifiable, linked: Option<&str>) -> bool {
        let name = address.claim;
        self.id_claim() == name
            || linked.and_then(|it| self.claim_of(it)) == Some(name)
            || self.settings.required_claims.contains_key(name)
            || (self.uses_groups() && self.settings.groups_claim == name)
    }

    /// Requires that the flag in UserInfo confirms the address in the token.
    pub(super) fn require_verified_by(
        &self,
        address: Verifiable,
        user_info: &Map<String, Value>,
    ) -> Result<(), Mismatch> {
        if address.differs(self.all, user_info) {
            return Err(self.unverified(address, "UserInfo has another address"));
        }
        match address.is_denied(user_info) {
            true => Err(self.unverified(address, "UserInfo denies it")),
            false => Ok(()),
        }
    }

    pub(super) fn unverified(&self, address: Verifiable, why: &str) -> Mismatch {
        let Verifiable { claim, flag } = address;
        Mismatch {
            reason: format!("the address in the token is not verified ({flag})"),
            evidence: format!("{}, and {why}", self.quoted(claim)),
        }
    }

    /// Whether these are the claims of an ID token, which UserInfo never accepts.
    pub(super) fn is_id_token(&self) -> bool {
        !self.get("nonce").is_null() || !self.get("at_hash").is_null()
    }

    /// The name by which users recognise their account at the issuer.
    pub(super) fn account(&self) -> Option<String> {
        let names = ["email", "preferred_username", &self.settings.name_claim];
        let name = names.into_iter().find_map(|it| self.text(it))?;
        Some(clean(name, MAX_QUOTED))
    }

    /// The first absent claim that a login needs, and that a mapper or a scope could add.
    pub(super) fn missing(&self) -> Option<&str> {
        let settings = self.settings;
        let needs_groups = !settings.login_groups.is_empty() && !self.has_groups_elsewhere();

        let required = settings.required_claims.keys().map(String::as_str);
        required
            .chain([settings.name_claim.as_str()])
            .chain(needs_groups.then_some(settings.groups_claim.as_str()))
            .chain([self.id_claim()])
            .find(|it| self.get(it).is_null())
    }

    /// OpenID Connect Core, 5.6.2. Entra does this for a user with too many groups.
    pub(super) fn has_groups_elsewhere(&self) -> bool {
        let claim = &self.settings.groups_claim;
        !self.get("_claim_names")[claim].is_null() || !self.get("hasgroups").is_null()
    }

    fn id_claim(&self) -> &str {
        self.settings.id_claim.as_deref().unwrap_or("sub")
    }

    fn subject(&self, name: &str) -> Result<String, Mismatch> {
        self.require_verified(name)?;
        let id = match self.get(name) {
            Value::String(id) if (1..=MAX_ID).contains(&id.len()) => id.clone(),
            Value::Number(id) if !id.is_f64() => id.to_string(),
            _ => return Err(self.lacks(name)),
        };
        let issuer = &self.settings.issuer;
        Ok(match name {
            "sub" => format!("{issuer} {id}"),
            _ => format!("{issuer}#{name} {id}"),
        })
    }

    /// The claim from which a subject was made, if it is from this issuer.
    fn claim_of<'s>(&self, subject: &'s str) -> Option<&'s str> {
        let (kind, _) = subject.split_once(' ')?;
        match kind.strip_prefix(self.settings.issuer.as_str())? {
            "" => Some("sub"),
            rest => rest.strip_prefix('#'),
        }
    }

    fn localpart(&self, domain: &str) -> Result<String, Mismatch> {
        let claim = &self.settings.name_claim;
        let name = self.text(claim).ok_or_else(|| self.lacks(claim))?;
        self.require_verified(claim)?;
        let (local, at) = name.split_once('@').unwrap_or((name, domain));
        let mut domains = vec![domain.to_owned()];
        domains.extend_from_slice(&self.settings.name_domains);
        let invalid = |expected: String| Mismatch {
            reason: format!("the claim {claim} is not a valid user name at {domain}"),
            evidence: format!("{}, {expected}", self.quoted(claim)),
        };
        if !domains.iter().any(|it| it.eq_ignore_ascii_case(at)) {
            let accepted = listed(&domains);
            return Err(invalid(format!("and the name domains are {accepted}")));
        }
        let plain = Jid::localpart(local).ok().map(Cow::into_owned);
        plain
            .or_else(|| escaped(local))
            .ok_or_else(|| invalid("which cannot be part of a JID".to_owned()))
    }

    fn require_verified(&self, name: &str) -> Result<(), Mismatch> {
        let address = Verifiable::ALL.into_iter().find(|it| it.claim == name);
        match address.filter(|it| it.is_denied(self.all)) {
            Some(address) => Err(self.unverified(address, "the issuer denies it")),
            None => Ok(()),
        }
    }

    /// Checks the login groups, and returns the shared groups. `None` leaves them unchanged.
    fn groups(&self) -> Result<Option<Vec<SharedGroup>>, Mismatch> {
        let Oidc {
            groups_claim: claim,
            login_groups,
            shared_groups,
            ..
        } = self.settings;
        if self.uses_groups() {
            self.require_verified(claim)?;
        }

        let groups: Option<Vec<&str>> = match self.get(claim) {
            Value::Array(all) => Some(all.iter().filter_map(Value::as_str).collect()),
            one => one.as_str().map(|it| vec![it]),
        };
        let is_elsewhere = groups.is_none() && self.has_groups_elsewhere();
        let is_in = |list: &[String], group: &str| list.iter().any(|it| it == group || it == "*");
        if !login_groups.is_empty() && !groups.iter().flatten().any(|it| is_in(login_groups, it)) {
            let reason = match is_elsewhere {
                true => {
                    format!("the user has more groups than the issuer lists in a token ({claim})")
                }
                false => format!("the token lists no group that is allowed to log in ({claim})"),
            };
            return Err(self.mismatch(reason, claim, login_groups));
        }
        let clears = self.settings.clear_groups_without_claim && !is_elsewhere;
        let groups = groups.or_else(|| clears.then(Vec::new));
        Ok(groups.filter(|_| !shared_groups.is_empty()).map(|groups| {
            let shared = groups.into_iter().filter(|it| is_in(shared_groups, it));
            SharedGroup::select(shared.map(SharedGroup::of_value))
        }))
    }

    /// Whether the claim, or an element of it, is one of these. Numbers and booleans count as their
    /// text.
    fn has_any(&self, name: &str, allowed: &[String]) -> bool {
        let is_allowed = |value: &Value| match value {
            Value::String(text) => allowed.contains(text),
            Value::Number(_) | Value::Bool(_) => allowed.contains(&value.to_string()),
            Value::Null | Value::Array(_) | Value::Object(_) => false,
        };
        match self.get(name) {
            Value::Array(all) => all.iter().any(is_allowed),
            one => is_allowed(one),
        }
    }

    fn get(&self, name: &str) -> &Value {
        claim(self.all, name)
    }

    fn text(&self, name: &str) -> Option<&str> {
        self.get(name).as_str().filter(|it| !it.is_empty())
    }

    fn lacks(&self, name: &str) -> Mismatch {
        let present: Vec<String> = self.all.keys().cloned().collect();
        Mismatch {
            reason: format!("the token lacks the claim {name}"),
            evidence: match self.get(name) {
                Value::Null => format!("its claims are {}", listed(&present)),
                _ => format!("{}, which is not usable", self.quoted(name)),
            },
        }
    }

    fn mismatch(&self, reason: String, name: &str, expected: &[String]) -> Mismatch {
        Mismatch {
            reason,
            evidence: format!("{}, expected {}", self.quoted(name), listed(expected)),
        }
    }

    fn quoted(&self, name: &str) -> String {
        match self.get(name) {
            Value::Null => format!("{name} is missing"),
            value => format!("{name} is {}", clean(&value.to_string(), MAX_QUOTED)),
        }
    }
}

/// Adds the claims of UserInfo that an ID token of the same user lacks.
pub(super) fn merge(token: &mut Map<String, Value>, mut user_info: Map<String, Value>) {
    // Only the signature makes a token valid.
    user_info.retain(|name, _| !matches!(name.as_str(), "iss" | "aud" | "exp"));
    token.retain(|_, value| !value.is_null());

    // A flag is about the address beside it, and a denial counts wherever it stands.
    for address in Verifiable::ALL {
        let takes_address =
            !token.contains_key(address.claim) && user_info.contains_key(address.claim);
        if address.differs(token, &user_info) {
            user_info.remove(address.flag);
        } else if (takes_address && !address.is_denied(token))
            || (address.has_flag(&user_info) && address.is_denied(&user_info))
        {
            token.remove(address.flag);
        }
    }

    for (name, value) in user_info {
        token.entry(name).or_insert(value);
    }
}

fn listed(values: &[String]) -> String {
    clean(&values.join(", "), MAX_QUOTED)
}

/// The name of a claim may be a URL, so it is first taken as a whole.
fn claim<'a>(claims: &'a Map<String, Value>, name: &str) -> &'a Value {
    let nested = || {
        let (first, rest) = name.split_once('.')?;
        Some(claim(claims.get(first)?.as_object()?, rest))
    };
    claims.get(name).or_else(nested).unwrap_or(&Value::Null)
}

#[cfg(test)]
mod tests;
