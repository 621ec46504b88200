//! An app server that spaces the pushes of each token, and so holds answers and reorders them.

use std::collections::BTreeMap;
use std::mem::take;

use super::{DOMAIN, MINUTE, SERVER, ns};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Software {
    /// This app server confirms a request at once while it holds another, and blocks a token after
    /// an error.
    Fpush,
    /// This app server refuses a request while it holds another.
    ModPushAppserver,
}

#[derive(Default)]
struct Token {
    next_push: u64,
    blocked_until: u64,
    /// The id of a request.
    held: Option<String>,
}

pub(super) struct AppServer {
    software: Software,
    tokens: BTreeMap<String, Token>,
    apple_fails_until: u64,
    answers: Vec<String>,
}

impl AppServer {
    pub(super) const fn new(software: Software) -> Self {
        Self {
            software,
            tokens: BTreeMap::new(),
            apple_fails_until: 0,
            answers: Vec::new(),
        }
    }

    /// The held requests are never answered.
    pub(super) fn restart(&mut self) {
        self.tokens.clear();
    }

    pub(super) const fn fail_until(&mut self, time: u64) {
        self.apple_fails_until = time;
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        let holding = self.tokens.values().filter(|it| it.held.is_some());
        holding.map(|it| it.next_push).min()
    }

    pub(super) fn take(&mut self, now: u64, id: &str, token: &str) {
        let token = self.tokens.entry(token.to_owned()).or_default();
        let error = match self.software {
            _ if now < token.blocked_until => {
                token.blocked_until = now + 10 * MINUTE;
                Some(("cancel", "policy-violation"))
            }
            _ if token.held.is_none() => return token.held = Some(id.to_owned()),
            Software::Fpush => None,
            Software::ModPushAppserver => Some(("wait", "resource-constraint")),
        };
        self.answers.push(answer(id, error));
    }

    /// Returns the answers, and the tokens whose phones have got a push.
    pub(super) fn advance(&mut self, now: u64) -> (Vec<String>, Vec<String>) {
        let mut pushed = Vec::new();
        for (name, token) in &mut self.tokens {
            let Some(id) = token.held.take_if(|_| token.next_push <= now) else {
                continue;
            };
            let (spacing, block, error) = match self.software {
                Software::Fpush => (20_000, 10 * MINUTE, ("cancel", "bad-request")),
                Software::ModPushAppserver => (5000, 0, ("wait", "internal-server-error")),
            };
            token.next_push = now + spacing;

            let has_failed = now < self.apple_fails_until;
            match has_failed {
                true => token.blocked_until = now + block,
                false => pushed.push(name.clone()),
            }
            self.answers.push(answer(&id, has_failed.then_some(error)));
        }
        (take(&mut self.answers), pushed)
    }
}

fn answer(id: &str, error: Option<(&str, &str)>) -> String {
    let start = format!("<iq from='{SERVER}' to='{DOMAIN}' id='{id}'");
    match error {
        None => format!("{start} type='result'/>"),
        Some((kind, condition)) => format!(
            "{start} type='error'><error type='{kind}'><{condition} xmlns='{}'/></error></iq>",
            ns::STANZA_ERRORS
        ),
    }
}
