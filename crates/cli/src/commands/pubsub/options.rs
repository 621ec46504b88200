//! The options of `xmpp pubsub add` and `xmpp pubsub set`.

use std::collections::BTreeMap;

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{PubsubNodeChange, Request};

use super::NodeName;
use crate::access::abridged;
use crate::terminal::inline;
use crate::{Failure, disjoint};

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    pub(super) named: NodeName,
    /// Title that apps show.
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Description that apps show.
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Who may read and subscribe: anybody, or only owners, publishers and members [default:
    /// whitelist for a new node with members, otherwise open].
    #[arg(long, value_name = "MODEL", value_parser = ["open", "whitelist"])]
    access: Option<String>,
    /// Who may publish, besides owners and publishers [default: publishers].
    #[arg(long, value_name = "MODEL", value_parser = ["publishers", "subscribers", "open"])]
    publish_model: Option<String>,
    /// Number of items to keep. Older items are erased [default: 2000].
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..=2000))]
    pub(super) max_items: Option<u64>,
    /// Type of the events. Only normal ones wait for offline subscribers [default: headline].
    #[arg(long, value_name = "TYPE", value_parser = ["headline", "normal"])]
    notification_type: Option<String>,
    /// Add an owner. This option and the following ones can be repeated.
    #[arg(long, value_name = "ADDRESS")]
    owner: Vec<String>,
    /// Add a publisher.
    #[arg(long, value_name = "ADDRESS")]
    publisher: Vec<String>,
    /// Add a member, who may read a node with a whitelist.
    #[arg(long, value_name = "ADDRESS")]
    member: Vec<String>,
    /// Ban an address.
    #[arg(long, value_name = "ADDRESS")]
    outcast: Vec<String>,
    /// Remove an owner, a publisher, a member or a ban.
    #[arg(long, value_name = "ADDRESS")]
    unaffiliate: Vec<String>,
    /// Add a subscriber.
    #[arg(long, value_name = "ADDRESS")]
    subscribe: Vec<String>,
    /// Remove a subscriber.
    #[arg(long, value_name = "ADDRESS")]
    unsubscribe: Vec<String>,
}

impl Options {
    pub(super) fn request(&self) -> Result<Request, Failure> {
        let settings = [
            ("title", self.title.clone()),
            ("description", self.description.clone()),
            ("access_model", self.access.clone()),
            ("publish_model", self.publish_model.clone()),
            ("max_items", self.max_items.map(|it| it.to_string())),
            ("notification_type", self.notification_type.clone()),
        ];
        let settings = settings
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?)));

        disjoint(
            "--subscribe and --unsubscribe",
            &self.subscribe,
            &self.unsubscribe,
        )?;
        let added = self.subscribe.iter().map(|it| (it.clone(), true));
        let removed = self.unsubscribe.iter().map(|it| (it.clone(), false));

        Ok(Request::SetPubsubNode(Box::new(PubsubNodeChange {
            node: self.named.name.clone(),
            domain: self.named.domain.clone(),
            settings: settings.collect(),
            affiliations: self.affiliations()?,
            subscriptions: added.chain(removed).collect(),
        })))
    }

    /// Warns of who keeps or lacks access against the intent, after the request has succeeded.
    pub(super) async fn warn(&self, client: &AdminClient) {
        let Ok(node) = self.named.show(client).await else {
            return;
        };
        if !node.excluded.is_empty() {
            say(format_args!(
                "Warning: a closed domain keeps these from the node: {}\n\
                 Fix: let both domains reach each other; `xmpp domain list` shows the reach\n",
                abridged(node.excluded.iter().map(String::as_str))
            ));
        }

        let takes_over = self.access.as_deref() == Some("whitelist")
            || self.publish_model.as_deref() == Some("publishers")
            || !self.owner.is_empty();
        let Some(creator) = node.creator.as_ref().filter(|_| takes_over) else {
            return;
        };

        let domain = node.summary.service.split_once('.').unwrap_or_default().1;
        let named: Vec<String> = [&self.owner, &self.publisher, &self.member]
            .into_iter()
            .flatten()
            .flat_map(|it| [it.to_lowercase(), format!("{}@{domain}", it.to_lowercase())])
            .collect();
        let kept: Vec<String> = (node.affiliations.iter())
            .filter(|(jid, it)| *it != "outcast" && !named.contains(jid))
            .map(|(jid, it)| format!("{jid} ({it})"))
            .collect();
        if !kept.is_empty() {
            say(format_args!(
                "Warning: {} has created the node, and these keep their access: {}\n\
                 Fix: if you do not want that, run `xmpp pubsub set NODE --unaffiliate ADDRESS`\n",
                inline(creator),
                abridged(kept.iter().map(String::as_str))
            ));
        }
    }

    fn affiliations(&self) -> Result<BTreeMap<String, String>, Failure> {
        let mut all = BTreeMap::new();
        for (name, addresses) in [
            ("owner", &self.owner),
            ("publisher", &self.publisher),
            ("member", &self.member),
            ("outcast", &self.outcast),
            ("none", &self.unaffiliate),
        ] {
            for address in addresses {
                let earlier = all.insert(address.clone(), name.to_owned());
                if let Some(other) = earlier.filter(|it| it != name) {
                    return Err(Failure::Usage(format!(
                        "{address} can have only one affiliation, not both {other} and {name}"
                    )));
                }
            }
        }
        Ok(all)
    }
}
