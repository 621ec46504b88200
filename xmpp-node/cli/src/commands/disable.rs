//! `xmpp disable` stops the node on this host.

use serde_json::json;

use crate::home::Home;
use crate::lifecycle::stop;
use crate::{Answer, Failure, Output};

/// Runs `xmpp disable`.
pub(super) async fn disable(home: &Home, output: Output) -> Result<Answer, Failure> {
    let ran = stop(home).await?;
    Answer::of(output, &json!({ "ran": ran }), || match ran {
        true => "Success: xmpp is disabled\n".to_owned(),
        false => "Success: xmpp is disabled; it was not enabled\n".to_owned(),
    })
}
