//! `xmpp pubsub`: the nodes of the publish-subscribe service.

mod options;
mod shown;

use clap::{Args, Subcommand};
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{ErrorCode, NewItem, Pubsub, PubsubNodeDetails, Request, Secret, call};

use self::options::Options;
use crate::confirm::is_interactive;
use crate::{Answer, Failure, Output, done, managed, prompt, typed_name};

#[derive(Debug, Subcommand)]
pub(super) enum PubsubCommand {
    /// List the nodes of a domain.
    List {
        /// Domain of users [default: the first domain].
        #[arg(long, value_parser = typed_name)]
        domain: Option<String>,
    },
    /// Show the settings, affiliations and subscribers of a node.
    Show(NodeName),
    /// Create a node.
    #[command(visible_alias = "create")]
    Add(Box<Options>),
    /// Change a node. Omitted options keep their values.
    Set {
        #[command(flatten)]
        options: Box<Options>,
        /// Skip the confirmation prompt when a lower --max-items erases items.
        #[arg(long)]
        yes: bool,
    },
    /// Publish an item.
    Publish {
        #[command(flatten)]
        named: NodeName,
        /// One XML element with an xmlns attribute, or `-` for standard input.
        xml: String,
        /// ID of the item. An item with the same ID is replaced [default: a random ID].
        #[arg(long)]
        id: Option<String>,
    },
    /// Delete an item.
    Retract {
        #[command(flatten)]
        named: NodeName,
        /// ID of the item.
        id: String,
    },
    /// Remove a node with its items and subscriptions.
    Remove {
        #[command(flatten)]
        named: NodeName,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(super) struct NodeName {
    /// Name of the publish-subscribe node. Capitals matter.
    name: String,
    /// Domain of users whose service has the node [default: the first domain].
    #[arg(long, value_parser = typed_name)]
    domain: Option<String>,
}

impl PubsubCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        match self {
            Self::List { domain } => list(client, output, domain).await,
            Self::Show(named) => {
                let details = named.show(client).await?;
                Answer::of(output, &details, || shown::details(&details))
            }
            Self::Add(options) => {
                let request = options.request()?;
                options.named.require_new(client).await?;

                let text = format!("added node {:?}", options.named.name);
                let answer = done(client, output, &request, &text).await?;
                options.warn(client).await;
                Ok(answer)
            }
            Self::Set { options, yes } => {
                let request = options.request()?;
                let items = options.named.show(client).await?.summary.items;
                let erased = options.max_items.map_or(0, |it| items.saturating_sub(it));
                if erased > 0 && !yes && is_interactive() {
                    let warning = format!("This permanently erases {erased} of {items} items");
                    prompt::confirmed(&warning, "erase", "--yes")?;
                }

                let text = format!("updated node {:?}", options.named.name);
                let answer = done(client, output, &request, &text).await?;
                options.warn(client).await;
                Ok(answer)
            }
            Self::Publish { named, xml, id } => {
                let xml = match xml.as_str() {
                    "-" => prompt::read_text(xml.as_ref())?.to_string(),
                    _ => xml,
                };
                let item = NewItem {
                    domain: named.domain,
                    id,
                    ..NewItem::new(named.name, Secret::new(xml))
                };

                let item = client.request(call::PublishItem(Box::new(item))).await?;
                Answer::of(output, &item, || {
                    format!("Success: published item {:?}\n", item.id)
                })
            }
            Self::Retract { named, id } => {
                let text = format!("retracted item {id:?}");
                let request = Request::RetractItem {
                    node: named.name,
                    domain: named.domain,
                    id,
                    from: None,
                };
                done(client, output, &request, &text).await
            }
            Self::Remove { named, yes } => named.remove(client, output, yes).await,
        }
    }
}

impl NodeName {
    async fn show(&self, client: &AdminClient) -> Result<Box<PubsubNodeDetails>, ClientError> {
        let node = self.name.clone();
        let domain = self.domain.clone();
        client.request(call::ShowPubsubNode { node, domain }).await
    }

    async fn require_new(&self, client: &AdminClient) -> Result<(), Failure> {
        match self.show(client).await {
            Ok(_) => Err(Failure::refused(
                format!("the node {:?} already exists", self.name),
                "to change it, use `xmpp pubsub set`",
            )),
            Err(ClientError::Refused(error)) if error.code == ErrorCode::NotFound => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    async fn remove(
        self,
        client: &AdminClient,
        output: Output,
        yes: bool,
    ) -> Result<Answer, Failure> {
        if !yes {
            let it = self.show(client).await?.summary;
            let warning = format!(
                "This permanently erases the node {:?} (items: {}, subscribers: {})",
                it.node, it.items, it.subscribers
            );
            prompt::confirmed(&warning, "remove", "--yes")?;
        }

        let text = format!("removed node {:?}", self.name);
        let request = Request::RemovePubsubNode {
            node: self.name,
            domain: self.domain,
        };
        done(client, output, &request, &text).await
    }
}

/// The settings of the service.
pub(crate) async fn settings(client: &AdminClient) -> Result<Pubsub, Failure> {
    Ok(client.request(call::ShowPubsub {}).await?)
}

async fn list(
    client: &AdminClient,
    output: Output,
    domain: Option<String>,
) -> Result<Answer, Failure> {
    let mut all = Vec::new();
    let mut after = None;
    loop {
        let domain = domain.clone();
        let page = client
            .request(call::ListPubsubNodes { domain, after })
            .await?;
        all.extend(page.nodes);
        after = page.next;
        if after.is_none() {
            break;
        }
    }

    if !settings(client).await?.enabled {
        let fix = managed::either(
            "run `xmpp chat set --with pubsub`",
            "set spec.chat.pubsub of XmppCluster <cluster> to true",
        );
        say(format_args!(
            "Warning: the publish-subscribe service is off\nFix: {fix}\n"
        ));
    }
    Answer::of(output, &all, || shown::table(&all))
}
