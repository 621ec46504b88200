//! `xmpp cluster recover`: goes on with one member after a majority was lost for good.

use xmpp_admin::connection::AdminClient;
use xmpp_admin::text::loss;
use xmpp_doctor::fix::Platform;
use xmpp_node_api::admin::{Request, Survivors, call};

use crate::commands::restore::begun;
use crate::managed;
use crate::{Answer, Failure, Output, prompt};

/// Runs `xmpp cluster recover`.
pub(super) async fn recover(
    client: &AdminClient,
    yes: bool,
    discard: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let status = client.status().await?;
    if status.ready.ok {
        return Err(Failure::refused(
            "the cluster has a leader and a majority, so no recovery is needed",
            managed::either(
                "if a member is permanently lost, run `xmpp rescue <file>` on its directory, then \
                 `xmpp cluster remove <name>`",
                "if a member's volume is permanently lost, run `kubectl annotate pod <pod> \
                 xmppcluster.dev/replace=volume`",
            ),
        ));
    }
    let survivors = client.request(call::Survivors {}).await?;
    if let Some(better) = survivors.better().filter(|_| !discard) {
        return Err(Failure::refused(
            format!("{} has newer data than {}", better.name, survivors.name),
            format!(
                "run the command on {} instead. Alternatively, run {} on that member, then add \
                 --discard to recover from {} anyway",
                better.name,
                managed::either(
                    "`xmpp rescue <file>`",
                    "`kubectl exec <pod> -- xmpp rescue - > <file>`"
                ),
                survivors.name
            ),
        ));
    }
    if !yes {
        prompt::confirmed(&warning(&survivors), "recover", "--yes")?;
    }
    let response = client.call(&Request::Recover {}).await?;
    let id = begun(client).await?;
    let add_host = xmpp_doctor::setup::add_host(&client.status().await?).on(&Platform::Hosts);
    Answer::of(output, &response, || {
        let gap = match survivors.store_lacks {
            0 => String::new(),
            lacks => format!("; {lacks} records were missing from its store and are lost"),
        };
        format!(
            "Success: {} is now the only member of cluster {id}{gap}; next, {}\n",
            survivors.name,
            managed::either(
                &add_host,
                "wait until the operator has added the other members"
            )
        )
    })
}

/// What may be lost.
fn warning(survivors: &Survivors) -> String {
    let others = survivors.others.iter().map(|other| &*other.name);
    let others = others.collect::<Vec<_>>().join(", ");
    format!(
        "{}. Continue only if a majority of the members is permanently lost. If {others} come back, they save their stanzas to a file, discard their data, and join as new members",
        loss(survivors)
    )
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::{Place, Survivor};

    use super::*;

    #[test]
    fn the_warning_says_what_may_be_lost() {
        let other = Survivor {
            name: "xmpp2".to_owned(),
            end: None,
        };
        let mut survivors = Survivors {
            store_lacks: 0,
            name: "xmpp1".to_owned(),
            end: Place { term: 3, index: 90 },
            led: true,
            lacks: 0,
            until: "2026-12-21T10:00:00Z".parse().ok(),
            others: vec![other],
        };
        assert!(warning(&survivors).contains("has all accepted data, unless"));
        survivors.led = false;
        let text = warning(&survivors);
        assert!(text.contains("until 2026-Dec-21 10:00:00 UTC"), "{text}");
        assert!(text.contains("If xmpp2 come back"), "{text}");
        survivors.until = None;
        assert!(warning(&survivors).contains("unknown whether"));
        survivors.lacks = 7;
        assert!(warning(&survivors).contains("is missing at least 7 log entries"));
        survivors.store_lacks = 9;
        assert!(warning(&survivors).contains("its store is missing 9 records"));
    }
}
