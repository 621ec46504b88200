//! The publish-subscribe services in an import. Their absence here is no obstacle: the import skips
//! their nodes, and says so.

use std::collections::BTreeSet;

use xmpp_admin::connection::AdminClient;
use xmpp_migrate::{Label, Remark, Source};
use xmpp_node_api::admin::call;
use xmpp_node_api::admin::merge::Merge;
use xmpp_rules::Level;
use xmpp_rules::pubsub;

use super::batches::Job;
use super::report::Totals;
use crate::{Failure, managed};

/// The services that the cluster has, or will have with the domains of the source.
pub(super) async fn served(
    client: &AdminClient,
    source: &Source,
    level: Level,
) -> Result<BTreeSet<String>, Failure> {
    if level < Level::PUBSUB || !client.request(call::ShowPubsub {}).await?.enabled {
        return Ok(BTreeSet::new());
    }

    let own = client.request(call::ListDomains {}).await?;
    let own = own.into_iter().map(|it| it.name);
    let all = own.chain(source.domains().into_keys());
    Ok(all.map(|it| pubsub::address(&it)).collect())
}

/// Why the nodes of any other service are skipped.
pub(super) fn not_served() -> Label {
    let Label { key, text } = Remark::PubsubService.into();
    let switch = managed::either("`xmpp chat set --with pubsub`", "spec.chat.pubsub");
    Label::new(key, format!("{text}; {switch} enables it"))
}

/// Reports the imported nodes that the source no longer has.
pub(super) async fn report_missing(
    client: &AdminClient,
    source: &Source,
    job: &Job,
    totals: &mut Totals,
) -> Result<(), Failure> {
    let mut nodes = source.pubsub_nodes().clone();
    nodes.retain(|service, _| job.pubsub_services.contains(service));
    if nodes.is_empty() || totals.keeps_missing {
        return Ok(());
    }

    let merge = Merge {
        pubsub_nodes: Some(nodes),
        dry_run: true,
        ..job.merge.clone().unwrap_or_default()
    };
    let answer = super::call(client, &call::MergeImport(merge.into())).await?;
    for found in answer.differences {
        totals.add_differences(found);
    }
    Ok(())
}
