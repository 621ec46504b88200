//! `xmpp chat push-timeout`: how long a disconnected session with a push registration remains
//! resumable.

use std::time::Duration;

use clap::Args;
use serde_json::json;
use xmpp_node_api::admin::Request;
use xmpp_node_api::time::{duration_text, parse_duration};
use xmpp_rules::limits::DEFAULT_SLEEP_TIMEOUT;

use crate::confirm::current_settings;
use crate::target::Target;
use crate::{Answer, Failure, Output, managed};

#[derive(Debug, Args)]
pub(crate) struct PushTimeout {
    /// The new timeout, such as `24h`, up to `720h`. With `0s`, the usual resumption timeout
    /// applies. The value `default` means 72h, unless `detach_timeout` is configured.
    #[arg(value_name = "TIME", value_parser = seconds)]
    time: Option<Seconds>,
}

/// `None` is the default.
#[derive(Clone, Copy, Debug)]
struct Seconds(Option<u32>);

impl PushTimeout {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        if self.time.is_some() {
            managed::refuse("spec.chat.pushTimeoutSeconds")?;
        }
        let client = target.client()?;
        let (heading, seconds) = if let Some(Seconds(seconds)) = self.time {
            client.call(&Request::SetPushTimeout { seconds }).await?;
            ("Success: the push timeout is", seconds)
        } else {
            let settings = current_settings(&client, None).await?;
            let seconds = settings.push_timeout_seconds;
            ("The push timeout is", seconds)
        };
        Answer::of(output, &json!({ "seconds": seconds }), || {
            let time = Duration::from_secs(seconds.unwrap_or(DEFAULT_SLEEP_TIMEOUT).into());
            let remark = match seconds {
                None => " (the default), unless detach_timeout is configured",
                Some(0) => ", so the usual resumption timeout applies",
                Some(_) => "",
            };
            format!("{heading} {}{remark}\n", duration_text::format(time))
        })
    }
}

fn seconds(text: &str) -> Result<Seconds, String> {
    if text == "default" {
        return Ok(Seconds(None));
    }
    let time = parse_duration(text).map_err(|error| format!("{error}, or `default`"))?;
    let seconds = u32::try_from(time.as_millis().div_ceil(1000));
    Ok(Seconds(Some(seconds.unwrap_or(u32::MAX))))
}
