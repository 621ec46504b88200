//! Holds a stanza of a client back until the [approval hook](approval) of its domain has judged it.
//!
//! Nothing of the stanza is proposed or confirmed before that. So after a failure of this node, the
//! client sends it again, and the hook is asked again.
//!
//! Bound: a stream has one question at a time, and is not read meanwhile. BOSH can deliver nothing
//! until a whole request is accepted, so it asks [`MAX_AHEAD`] further questions about the messages
//! of that request. Their verdicts are taken in order.

use std::fmt;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::time::Instant;
use xmpp_core::error::StanzaCondition;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::approval::{self, Hook, Question, Requirement};
use xmpp_core::router::Router;
use xmpp_core::stanza::{Kind, RoutedStanza, Stanza};
use xmpp_core::xml::Xml;

use super::StreamContext;
use super::bound::{Bound, PendingStanza};

const MAX_AHEAD: usize = 31;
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
    /// The stanza may pass with these children in place of its own.
    Replace(Xml),
    /// The stanza is refused, with this text for its sender.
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

    /// Whether a further message may be read while another one waits.
    pub(super) fn may_judge_ahead(&self) -> bool {
        self.query.is_some()
            && self.ahead.len() < MAX_AHEAD
            && self.waits_until.is_none()
            && !self.reservation.is_pending()
    }

    /// Begins to judge a stanza. Without its `routed` form, it only waits for those before it. It
    /// holds no permits meanwhile, which other domains may need.
    pub(super) fn begin_approval(
        &mut self,
        context: &StreamContext,
        (mut stanza, routed): (Stanza, Option<RoutedStanza>),
        to: String,
        reject: Option<StanzaCondition>,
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
        let has_time = self.judges_until.is_none_or(|it| Instant::now() < it);
        let query = async move {
            if let Some(request) = earlier {
                applied.wait_for(request).await;
            }

            let approver = has_time.then_some(&*approver);
            let asking = judge(&applied.router(), approver, &sender, routed.as_ref());
            let reject = match asking.await {
                Verdict::Pass => reject,
                Verdict::Replace(children) => {
                    stanza.replace_content(&children);
                    None
                }
                Verdict::Refuse(text) => {
                    stanza.refuse(&text);
                    Some(StanzaCondition::PolicyViolation)
                }
                Verdict::Unavailable => {
                    stanza.refuse(UNAVAILABLE);
                    Some(StanzaCondition::ResourceConstraint)
                }
            };
            Box::new(PendingStanza::Verdict { stanza, to, reject })
        };

        match self.query {
            None => self.query = Some(Box::pin(query)),
            Some(_) => {
                let (task, verdict) = query.remote_handle();
                tokio::spawn(task);
                self.ahead.push_back(verdict);
            }
        }
    }
}

/// Without an approver, the hook counts as failing.
fn judge(
    router: &Router,
    approver: Option<&dyn Approver>,
    sender: &Jid,
    stanza: Option<&RoutedStanza>,
) -> BoxFuture<'static, Verdict> {
    let known = |verdict| Box::pin(std::future::ready(verdict));
    let Some(((application, hook), stanza)) = approval::hook_for(router, sender).zip(stanza) else {
        return known(Verdict::Pass);
    };

    match (approval::requirement(router, stanza), approver) {
        (Requirement::Nothing, _) => known(Verdict::Pass),
        (Requirement::Approval(question), Some(it)) => it.ask(application, hook, question),
        (Requirement::Approval(_), None) if hook.allows_on_failure => known(Verdict::Pass),
        (Requirement::Approval(_), None) => known(Verdict::Unavailable),
        (Requirement::Refusal(text), _) => known(Verdict::Refuse(text.to_owned())),
        (Requirement::Replacement(children), _) => known(Verdict::Replace(children)),
    }
}
