//! The step *ask*: asks the members for their status. Later steps send them requests.
//!
//! Connections use mutual TLS, and each member proves its name by its certificate.

pub mod pod_diagnosis;
pub mod view;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout};
use xmpp_admin::connection::{AdminClient, ClientError, Endpoint, Obstacle};
use xmpp_net::tls::Caller;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{Call, Request, Response};
use xmpp_node_api::status::{NodeRole, NodeStatus};

use crate::model::names::ADMIN_PORT;

/// Each member's status, or why it did not answer, by the name of its pod.
pub type Answers = BTreeMap<String, Result<NodeStatus, String>>;

/// Time for a member to report its status.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);
/// Time after which members without a leader count as leaderless: several times the length of an
/// election.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);
/// Time between two questions to members that elect a leader.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The members that run, and the operator's identity towards them.
#[derive(Clone, Debug)]
pub struct Members {
    caller: Caller,
    /// The identity towards each member that does not trust the present internal CA yet.
    former: BTreeMap<String, Caller>,
    addresses: Vec<(String, String)>,
}

impl Members {
    /// `addresses` contains the names and addresses of the members' pods.
    pub const fn new(caller: Caller, addresses: Vec<(String, String)>) -> Self {
        Self {
            caller,
            former: BTreeMap::new(),
            addresses,
        }
    }

    /// *Reads.* Uses this identity for the members that answer only to it. Returns whether there
    /// are any.
    pub(crate) async fn fall_back_to(&mut self, former: Caller) -> bool {
        let other = Self::new(former, Vec::new());
        let (new, old) = tokio::join!(self.ask(&self.addresses), other.ask(&self.addresses));
        for (pod, answer) in old {
            if answer.is_ok() && new.get(&pod).is_some_and(Result::is_err) {
                self.former.insert(pod, other.caller.clone());
            }
        }
        !self.former.is_empty()
    }

    pub(crate) fn has_fallen_back(&self, pod: &str) -> bool {
        self.former.contains_key(pod)
    }

    /// *Reads.* Asks all members for their status at the same time.
    ///
    /// Members that answer during an election are asked again. If a machine is lost, its member
    /// takes the whole of [`STATUS_TIMEOUT`]; by then the others have a new leader, and their
    /// first answers would look like an outage.
    pub async fn statuses(&self) -> Answers {
        let mut answers = self.ask(&self.addresses).await;
        let until = Instant::now() + ELECTION_TIMEOUT;
        while is_electing(&answers) && Instant::now() < until {
            sleep(POLL_INTERVAL).await;
            let answered =
                |(pod, _): &&(String, String)| answers.get(pod).is_some_and(Result::is_ok);
            let again: Vec<_> = self.addresses.iter().filter(answered).cloned().collect();
            answers.extend(self.ask(&again).await);
        }
        answers
    }

    async fn ask(&self, addresses: &[(String, String)]) -> Answers {
        let ask = |(pod, address): &(String, String)| {
            let pod = pod.clone();
            let address = address.clone();
            async move {
                let answer = match self.client(&pod, &address) {
                    Some(client) => timeout(STATUS_TIMEOUT, client.status()).await.map_or_else(
                        |_| Err(format!("no answer within {} s", STATUS_TIMEOUT.as_secs())),
                        |answer| answer.map_err(|error| error.to_string()),
                    ),
                    None => Err(format!("{address} is not a valid address")),
                };
                (pod, answer)
            }
        };

        join_all(addresses.iter().map(ask))
            .await
            .into_iter()
            .collect()
    }

    /// Sends a request to the member of that name.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn call(&self, pod: &str, request: &Request) -> Result<Response, ClientError> {
        let address = self.addresses.iter().find(|(name, _)| name == pod);
        let client = address.and_then(|(pod, address)| self.client(pod, address));
        match client {
            Some(client) => client.call(request).await,
            None => Err(ClientError::Unreachable {
                at: pod.to_owned(),
                reason: "its pod has no address".to_owned(),
                obstacle: Obstacle::Silence,
                may_take_effect: false,
            }),
        }
    }

    /// Like [`Self::call`], with the declared response type.
    pub(crate) async fn request<C: Call>(
        &self,
        pod: &str,
        call: C,
    ) -> Result<C::Response, ClientError> {
        xmpp_admin::connection::unpack(pod, self.call(pod, &call.into()).await?)
    }

    fn client(&self, pod: &str, address: &str) -> Option<AdminClient> {
        Some(AdminClient::new(Endpoint::Tls {
            address: HostPort::new(address, ADMIN_PORT).ok()?,
            config: self.former.get(pod).unwrap_or(&self.caller).config(pod),
        }))
    }
}

/// Whether members of a group have answered, and none of them is the leader.
fn is_electing(answers: &Answers) -> bool {
    let mut roles = answers.values().flatten().map(|node| node.role);
    let grouped = |role| role != NodeRole::Uninitialized;
    roles.clone().any(grouped) && !roles.any(|role| role == NodeRole::Leader)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::node;

    #[test]
    fn members_without_a_leader_elect_and_empty_ones_do_not() {
        let (leads, follows, empty) = ((true, true), (true, false), (false, false));
        let table: [(&[(bool, bool)], bool); 5] = [
            (&[leads, follows], false),
            (&[follows, follows], true),
            (&[follows, empty], true),
            (&[empty, empty], false),
            (&[], false),
        ];
        for (members, expected) in table {
            let silent = ("silent".to_owned(), Err("no answer".to_owned()));
            let said = members.iter().enumerate().map(|(number, (member, leads))| {
                let name = format!("xmpp-{number}");
                (name.clone(), Ok(node(&name, 1, *member, *leads, &[])))
            });
            let answers = said.chain([silent]).collect();
            assert_eq!(is_electing(&answers), expected, "{members:?}");
        }
    }
}
