//! Tests a remote domain in both directions, on a link that carries nothing but one ping. It takes
//! at most 45 s.

use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout, timeout_at};
use xmpp_core::router::{Command, RouteStep, Session, SessionId, trial_ping_id};
use xmpp_core::stream::confirmation::Mode;
use xmpp_core::stream::server::outgoing::Step;
use xmpp_node_api::admin::{TrialResult, TrialStep};

use super::Links;
use super::dialer::Dialled;
use super::discovery::Discovered;
use super::failure::Failure;
use super::negotiation::{Pair, Stream};

impl Links {
    /// The result of each step after the policy, up to the first that fails. The caller must have
    /// checked the policy.
    pub(crate) async fn trial(&self, local: &str, remote: &str) -> Vec<TrialResult> {
        let mut details = Vec::new();
        let failure = self
            .try_steps(Pair { local, remote }, &mut details)
            .await
            .err();
        let failed = failure.as_ref().map(|it| it.step);
        let passed = STEPS.into_iter().take_while(|step| Some(*step) != failed);
        let details = details
            .into_iter()
            .chain(std::iter::repeat_with(String::new));
        let result = |step, ok, detail| TrialResult { step, ok, detail };
        passed
            .zip(details)
            .map(|(step, detail)| result(step, true, detail))
            .chain(failure.map(|it| result(it.step, false, it.detail)))
            .collect()
    }

    /// Appends what each of [`STEPS`] has shown, as far as that is known.
    async fn try_steps(&self, pair: Pair<'_>, details: &mut Vec<String>) -> Result<(), Failure> {
        let deadline = Instant::now() + CONNECT_TIMEOUT;

        // A domain that federates only for push accepts streams only from domains to which it has a
        // route. Dialback needs one too.
        let route = SessionId::of_route(pair.local, pair.remote);
        let step = RouteStep::Trial {
            local: pair.local.to_owned(),
            remote: pair.remote.to_owned(),
        };
        self.proposals.propose(&Command::Route { route, step });

        let discovered = self.discover(pair.remote).await?;
        let count = discovered.candidates.len();
        details.extend([describe(&discovered), format!("{count} allowed")]);

        let Dialled {
            mut stream,
            negotiated,
            candidate,
        } = self
            .dial(pair, &discovered, deadline, &Notify::new())
            .await?;

        let tls = if candidate.direct_tls {
            "direct TLS"
        } else {
            "STARTTLS"
        };
        let method = if negotiated.by_dialback {
            "dialback"
        } else {
            "SASL EXTERNAL"
        };
        let confirmation = match negotiated.mode {
            Mode::Managed => "XEP-0198",
            Mode::Plain => "pings",
        };
        details.extend([
            candidate.to_string(),
            tls.to_owned(),
            format!("valid for {}", pair.remote),
            format!("{method}; stanzas are confirmed by {confirmation}"),
        ]);

        let began = Instant::now();
        let answer = timeout_at(began + ANSWER_TIMEOUT, self.ping(pair, &mut stream)).await;
        let elapsed = began.elapsed().as_millis();
        let _ = timeout(CLOSE_TIMEOUT, close(&mut stream)).await;
        answer.unwrap_or_else(|_| {
            let Pair { local, remote } = pair;
            let seconds = ANSWER_TIMEOUT.as_secs();
            let detail = format!("{remote} did not answer a ping from {local} within {seconds} s");
            Err(Failure::interrupted(TrialStep::Incoming, detail))
        })?;
        details.push(format!("the answer to a ping arrived after {elapsed} ms"));
        Ok(())
    }

    /// Sends a ping, and waits until its answer has arrived at any node.
    async fn ping(
        &self,
        Pair { local, remote }: Pair<'_>,
        stream: &mut Stream,
    ) -> Result<(), Failure> {
        let route = SessionId::of_route(local, remote);
        let mut index = self.applied.index();
        let number = fastrand::u64(..);
        let mut ping = String::new();
        stream.machine.ping(&trial_ping_id(number), &mut ping);
        stream.write(&ping, TrialStep::Incoming).await?;
        let is_answered = || {
            let router = self.applied.router();
            let found = router.session(route).and_then(Session::route);
            found.is_some_and(|it| it.trials.contains(&number))
        };
        while !is_answered() && index.changed().await.is_ok() {}
        Ok(())
    }
}

fn describe(discovered: &Discovered) -> String {
    let candidates = discovered.candidates.iter().map(ToString::to_string);
    let parts: Vec<String> = candidates.chain(discovered.dns_error.clone()).collect();
    parts.join(", ")
}

async fn close(stream: &mut Stream) -> Result<(), Failure> {
    let mut text = String::new();
    stream.machine.close(None, &mut text);
    stream.write(&text, TrialStep::Incoming).await?;
    while stream.next(TrialStep::Incoming).await? != Step::Closed {}
    Ok(())
}

const STEPS: [TrialStep; 7] = [
    TrialStep::Dns,
    TrialStep::Address,
    TrialStep::Connect,
    TrialStep::Tls,
    TrialStep::Certificate,
    TrialStep::Authentication,
    TrialStep::Incoming,
];
const CONNECT_TIMEOUT: Duration = Duration::from_secs(28);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
