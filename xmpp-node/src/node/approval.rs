//! Asks the approval hooks of applications. Every member asks for its own clients.
//!
//! Bounds: the hook's timeout for a question, including its wait for a turn, and
//! [`MAX_CONCURRENT_REQUESTS`] requests for each hook. Hooks share nothing, so a slow one costs
//! only its own domains.

mod history;

use std::collections::BTreeMap;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::{Instant, timeout};
use tracing::warn;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::applications::approval::{self, Hook, Question};
use xmpp_core::router::Router;
use xmpp_node_api::admin::ApprovalStatus;
use xmpp_observability::metrics::approvals::{ApprovalMetrics, Outcome};
use xmpp_replication::applied_state::AppliedState;

use self::history::{Failure, History};
use super::webhooks::receiver::{Post, Receiver};
use crate::connection::approval::{Approver, Verdict};
use crate::connection::stream_id;
use crate::gate;

const MAX_CONCURRENT_REQUESTS: usize = 256;
const DEFAULT_TEXT: &str = "This message is not allowed here.";

/// The connections of this node to the hooks.
#[derive(Debug)]
pub(crate) struct Approvals {
    applied: Arc<AppliedState>,
    sealing: Arc<ArcSwapOption<SealingKey>>,
    metrics: ApprovalMetrics,
    by_application: Mutex<BTreeMap<String, Arc<HookClient>>>,
}

/// Asks one hook, until its settings change.
#[derive(Debug)]
struct HookClient {
    application: String,
    hook: Hook,
    applied: Arc<AppliedState>,
    sealing: Arc<ArcSwapOption<SealingKey>>,
    metrics: ApprovalMetrics,
    receiver: OnceCell<Receiver>,
    turns: Semaphore,
    history: Mutex<History>,
}

/// The body of a hook's response.
enum Answer {
    Yes,
    No { text: Option<String> },
}

impl Answer {
    /// An invalid text does not void a refusal, because a failure may let the message pass.
    fn parse(body: &[u8]) -> Result<Self, Failure> {
        #[derive(Deserialize)]
        struct Decision {
            result: String,
        }

        #[derive(Deserialize)]
        struct Reason {
            text: String,
        }

        // An error of the parser could quote the message.
        let decision: Decision = serde_json::from_slice(body).map_err(|_| Failure::Malformed)?;
        match decision.result.as_str() {
            "yes" => Ok(Self::Yes),
            "no" => {
                let reason = serde_json::from_slice::<Reason>(body).ok();
                let text = reason.map(|it| it.text);
                Ok(Self::No { text })
            }
            _ => Err(Failure::Malformed),
        }
    }
}

impl Approvals {
    pub(super) fn new(
        applied: Arc<AppliedState>,
        sealing: Arc<ArcSwapOption<SealingKey>>,
        metrics: ApprovalMetrics,
    ) -> Self {
        Self {
            applied,
            sealing,
            metrics,
            by_application: Mutex::default(),
        }
    }

    /// The status of each hook. Removed hooks are forgotten.
    pub(super) fn statuses(&self, router: &Router) -> Vec<ApprovalStatus> {
        let hooks = approval::hooks(router);
        let mut clients = self.by_application.lock();
        clients.retain(|name, it| hooks.get(name) == Some(&it.hook));

        let status = |(name, hook): (&String, &Hook)| {
            let recent = clients
                .get(name)
                .map(|it| it.history.lock().status(Instant::now()));
            ApprovalStatus {
                application: name.clone(),
                allows_on_failure: hook.allows_on_failure,
                ..recent.unwrap_or_default()
            }
        };
        hooks.iter().map(status).collect()
    }

    fn client(&self, application: &str, hook: &Hook) -> Arc<HookClient> {
        let mut clients = self.by_application.lock();
        if let Some(known) = clients.get(application).filter(|it| it.hook == *hook) {
            return Arc::clone(known);
        }

        let new = Arc::new(HookClient {
            application: application.to_owned(),
            hook: hook.clone(),
            applied: Arc::clone(&self.applied),
            sealing: Arc::clone(&self.sealing),
            metrics: self.metrics.clone(),
            receiver: OnceCell::new(),
            turns: Semaphore::new(MAX_CONCURRENT_REQUESTS),
            history: Mutex::default(),
        });
        clients.insert(application.to_owned(), Arc::clone(&new));
        new
    }
}

impl Approver for Approvals {
    fn ask(
        &self,
        application: &str,
        hook: &Hook,
        question: Question,
    ) -> BoxFuture<'static, Verdict> {
        let client = self.client(application, hook);
        Box::pin(async move { client.judge(&question).await })
    }
}

impl HookClient {
    async fn judge(&self, question: &Question) -> Verdict {
        let began = Instant::now();
        let may_ask = self.history.lock().may_ask(began);
        let answer = match may_ask {
            true => timeout(self.hook.timeout(), self.ask(question)).await,
            false => Ok(Err(Failure::Skipped)),
        };
        let answer = answer.unwrap_or(Err(Failure::Timeout));

        let took = began.elapsed();
        let result = answer.as_ref().map(|_| took).map_err(Failure::clone);
        let is_news = self.history.lock().add(result, Instant::now());
        if let Some(cause) = answer.as_ref().err().filter(|_| is_news) {
            warn!(application = self.application, %cause, "an approval hook fails");
        }

        let (outcome, verdict) = match answer {
            Ok(Answer::Yes) => (Outcome::Yes, Verdict::Pass),
            Ok(Answer::No { text }) => {
                let text = text.filter(|it| !it.trim().is_empty());
                let text = text.unwrap_or_else(|| DEFAULT_TEXT.to_owned());
                (Outcome::No, Verdict::Refuse(text))
            }
            Err(_) if self.hook.allows_on_failure => (Outcome::Failed, Verdict::Pass),
            Err(_) => (Outcome::Failed, Verdict::Unavailable),
        };
        self.metrics.count(&self.application, outcome, took);
        verdict
    }

    async fn ask(&self, question: &Question) -> Result<Answer, Failure> {
        let pass = gate::pass(&self.applied.router())?;
        let open = || Receiver::open(pass, &self.sealing, &self.application, &self.hook.receiver);
        let receiver = self.receiver.get_or_try_init(open).await?;
        let post = Post {
            id: stream_id().map_err(|it| it.to_string())?,
            path: None,
            body: serde_json::to_string(question).map_err(|it| it.to_string())?,
        };

        let _turn = self.turns.acquire().await;
        let (status, body) = match receiver.exchange(&post).await {
            Ok(response) => response,
            // The server may have closed an idle connection at this very moment.
            Err(_) => receiver.exchange(&post).await?,
        };
        if !status.is_success() {
            return Err(format!("status {status}").into());
        }

        let body = body?;
        Answer::parse(&body)
    }
}
