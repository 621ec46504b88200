//! The limits of one bridge, as `xmpp callbridge` changes and prints them.

use clap::Args;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{BridgeLimits, Request, call};

use crate::{Answer, Failure, Output, confirm, typed_name};

#[derive(Debug, Args)]
pub(crate) struct Set {
    /// Name of the bridge.
    #[arg(value_parser = typed_name)]
    name: String,
    /// Allow up to 16 concurrent connections. `--shared=false` closes all but the oldest.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    shared: Option<bool>,
    /// Let the bridge manage the contacts, bookmarks and sent messages that users have at its
    /// domain (XEP-0356).
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    gateway: Option<bool>,
    #[command(flatten)]
    limits: LimitOptions,
    /// Remove all individual limits of the bridge.
    #[arg(long, conflicts_with = "LimitOptions")]
    no_limits: bool,
}

#[derive(Debug, Args)]
pub(crate) struct LimitOptions {
    /// Maximum number of stanzas that the bridge can send per second. Excess traffic is delayed.
    #[arg(long, value_name = "N")]
    stanzas_per_second: Option<u32>,
    /// Maximum number of bytes that the bridge can send per second. Excess traffic is delayed.
    #[arg(long, value_name = "N")]
    bytes_per_second: Option<u64>,
    /// Maximum number of stanzas queued for the bridge.
    #[arg(long, value_name = "N")]
    queue_stanzas: Option<u32>,
    /// Maximum number of bytes queued for the bridge.
    #[arg(long, value_name = "N")]
    queue_bytes: Option<u64>,
}

impl Set {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let (name, given) = (self.name, self.limits.read());
        let limits = match given.is_empty() {
            true => self.no_limits.then_some(given),
            false => Some(limits_after(client, &name, given).await?),
        };
        let requests = [
            limits.map(|limits| Request::LimitBridge {
                name: name.clone(),
                limits,
            }),
            self.shared.map(|shared| Request::ShareBridge {
                name: name.clone(),
                shared,
            }),
            self.gateway.map(|gateway| Request::SetGateway {
                name: name.clone(),
                gateway,
            }),
        ];
        let mut response = None;
        for request in requests.iter().flatten() {
            response = Some(client.call(request).await?);
        }
        let nothing = "no change was specified; see `xmpp callbridge set --help`";
        let response = response.ok_or_else(|| Failure::Usage(nothing.to_owned()))?;
        Answer::of(output, &response, || {
            format!("Success: updated bridge {name}\n")
        })
    }
}

impl LimitOptions {
    pub(super) const fn read(&self) -> BridgeLimits {
        BridgeLimits {
            stanzas_per_second: self.stanzas_per_second,
            bytes_per_second: self.bytes_per_second,
            queue_stanzas: self.queue_stanzas,
            queue_bytes: self.queue_bytes,
        }
    }
}

/// The limits of a bridge with those that are `named` replaced; none if none is named.
pub(super) async fn limits_after(
    client: &AdminClient,
    name: &str,
    named: BridgeLimits,
) -> Result<BridgeLimits, Failure> {
    let present = client
        .request(call::ListBridges { reveal: false })
        .await?
        .iter()
        .find(|it| it.name == name)
        .map(|it| it.limits)
        .unwrap_or_default();
    if named.is_empty() {
        let warning = format!(
            "No option was given, so all individual limits of {name} will be removed: {}",
            bounds(&present)
        );
        return confirm::reset_of_settings(&warning, present.is_empty()).map(|()| named);
    }
    Ok(BridgeLimits {
        stanzas_per_second: named.stanzas_per_second.or(present.stanzas_per_second),
        bytes_per_second: named.bytes_per_second.or(present.bytes_per_second),
        queue_stanzas: named.queue_stanzas.or(present.queue_stanzas),
        queue_bytes: named.queue_bytes.or(present.queue_bytes),
    })
}

pub(super) fn bounds(limits: &BridgeLimits) -> String {
    let bound = |value: Option<u64>, what: &str| value.map(|value| format!("{value} {what}"));
    let bounds = [
        bound(limits.stanzas_per_second.map(u64::from), "stanzas/s"),
        bound(limits.bytes_per_second, "bytes/s"),
        bound(limits.queue_stanzas.map(u64::from), "queued stanzas"),
        bound(limits.queue_bytes, "queued bytes"),
    ];
    bounds.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
