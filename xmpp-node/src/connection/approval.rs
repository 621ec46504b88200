//! Holds a stanza of a client back until the [approval hook](approval) of its domain has judged it.
//!
//! Nothing of the stanza is proposed or confirmed before that. So after a failure of this node, the
//! client sends it again, and the hook is asked again.
//!
//! Bound: a stream has one question at a time. It is not read meanwhile, so its stanzas stay in
//! order.

use std::fmt;
use std::sync::Arc;

use futures::future::BoxFuture;
use xmpp_core::error::StanzaCondition;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::approval::{self, Hook, Question, Requirement};
use xmpp_core::router::Router;
use xmpp_core::stanza::{Kind, RoutedStanza, Stanza};

use super::StreamContext;
use super::bound::{Awaited, Bound};

const UNAVAILABLE: &str = "The server cannot check messages at the moment. Try again later.";

/// Asks the hooks of applications.
pub(crate) trait Approver: fmt::Debug + Send + Sync {
    /// Returns within a few seconds.
    fn ask(
        &self,
        application: &str,
        hook: &Hook,
        question: Question,
    ) -> BoxFuture<'static, Verdict>;
}

/// The result of a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The stanza may pass.
    Pass,
    /// It is refused, with this text for its sender.
    Refuse(String),
    /// The hook has not answered, so the stanza is refused for now.
    Unavailable,
}

impl Bound {
    /// The stanza as its hook would see it, if it concerns one.
    pub(super) fn for_approval(&self, router: &Router, stanza: &Stanza) -> Option<RoutedStanza> {
        approval::hook_for(router, &self.name).filter(|_| stanza.kind != Kind::Presence)?;
        Some(stanza.to_routed()).filter(approval::concerns)
    }

    /// Begins to judge a stanza. It holds no permits meanwhile, which other domains may need.
    pub(super) fn begin_approval(
        &mut self,
        context: &StreamContext,
        (mut stanza, routed): (Stanza, RoutedStanza),
        to: String,
    ) {
        // A refusal removes the content, which would then count as overhead and stall the stream.
        self.overhead.refund(stanza.sent_len());

        self.submit(&context.proposals);
        let earlier = self
            .window
            .last_request()
            .filter(|_| stanza.kind == Kind::Iq);

        let applied = Arc::clone(&context.applied);
        let approver = Arc::clone(&context.approver);
        let sender = self.name.clone();
        self.query = Some(Box::pin(async move {
            if let Some(request) = earlier {
                applied.wait_for(request).await;
            }

            let asking = judge(&applied.router(), &*approver, &sender, &routed);
            let reject = match asking.await {
                Verdict::Pass => None,
                Verdict::Refuse(text) => {
                    stanza.refuse(&text);
                    Some(StanzaCondition::PolicyViolation)
                }
                Verdict::Unavailable => {
                    stanza.refuse(UNAVAILABLE);
                    Some(StanzaCondition::ResourceConstraint)
                }
            };
            Box::new(Awaited::Verdict { stanza, to, reject })
        }));
    }
}

fn judge(
    router: &Router,
    approver: &dyn Approver,
    sender: &Jid,
    stanza: &RoutedStanza,
) -> BoxFuture<'static, Verdict> {
    let known = |verdict| Box::pin(std::future::ready(verdict));
    let Some((application, hook)) = approval::hook_for(router, sender) else {
        return known(Verdict::Pass);
    };

    match approval::requirement(router, stanza) {
        Requirement::Nothing => known(Verdict::Pass),
        Requirement::Approval(question) => approver.ask(application, hook, question),
        Requirement::Refusal(text) => known(Verdict::Refuse(text.to_owned())),
    }
}
