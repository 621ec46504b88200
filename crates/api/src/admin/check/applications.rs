//! Checks of the requests that change applications.

use super::{count, domains, events, field, validate_address};
use crate::admin::{Application, Secret};
use crate::config::{ValidationError, validate_name};

const MAX_DOMAINS: usize = 64;

impl Application {
    /// The first invalid field, with the rule that it violates.
    #[must_use]
    pub fn validation_error(&self) -> Option<ValidationError> {
        let address = |key, value: &Option<String>| field(key, validate_address(value.as_ref()?));
        let domain = |it: &String| domains::name("domains", it).err();
        let rate = self
            .requests_per_second
            .filter(|it| !(1..=100_000).contains(it));
        let exposed = (self.post_to.is_some() && !self.scopes.is_empty()).then_some(
            "must be empty for an incoming hook, because its token is part of a URL, which \
             proxies log; add a second application for the scopes",
        );

        let approve = self.approve.as_ref().and_then(events::approval_hook);

        name(&self.name)
            .or_else(|| field("scopes", exposed))
            .or_else(|| count("domains", self.domains.len(), 0..=MAX_DOMAINS))
            .or_else(|| self.domains.iter().find_map(domain))
            .or_else(|| address("user", &self.user.clone().filter(|it| !it.is_empty())))
            .or_else(|| address("post_to", &self.post_to))
            .or_else(|| events::settings(&self.events, self.webhook.as_ref()))
            .or(approve)
            .or_else(|| field("requests_per_second", rate.map(|_| "must be 1 to 100000")))
    }
}

pub(in crate::admin) fn name(name: &str) -> Option<ValidationError> {
    let is_bad = name.contains('.') || validate_name(name).is_some();
    let rule = "must have 1 to 63 lower-case letters, digits and '-', with no '-' at either end";
    field("name", is_bad.then_some(rule))
}

/// A token is stored with a fast hash function, so it must be too long to guess.
pub(in crate::admin) fn tokens(tokens: Option<&[Secret]>) -> Option<ValidationError> {
    let tokens = tokens?;
    let is_allowed = |it: u8| it.is_ascii_alphanumeric() || b"-_".contains(&it);
    let is_good = |it: &str| (32..=256).contains(&it.len()) && it.bytes().all(is_allowed);
    let are_good = tokens.iter().map(Secret::expose).all(is_good);

    let rule = "each must have 32 to 256 random letters, digits, '-' and '_'";
    count("tokens", tokens.len(), 1..=2).or_else(|| field("tokens", (!are_good).then_some(rule)))
}
