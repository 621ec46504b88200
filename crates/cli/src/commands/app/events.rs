//! `xmpp app events`. A week of events may not fit in memory, so each page is printed at once:
//! JSON has one event per line, and YAML one per document.

use std::io::{ErrorKind, Write as _};
use std::time::Duration;

use clap::Args;
use serde_json::json;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::progress::say;
use xmpp_node_api::admin::{ErrorCode, Event, call};

use crate::terminal::{escaped, inline};
use crate::{Answer, Failure, Output, typed_name, yaml};

#[derive(Debug, Args)]
pub(crate) struct Events {
    /// Name of the application.
    #[arg(value_parser = typed_name)]
    pub(super) name: String,
    /// Begin after the event with this ID, or at `start` or `now`.
    #[arg(long, value_name = "ID", default_value = "start")]
    after: String,
    /// Keep waiting for new events.
    #[arg(short, long)]
    follow: bool,
}

impl Events {
    pub(super) async fn print(
        mut self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        loop {
            let read = call::ReadEvents {
                application: Some(self.name.clone()),
                after: Some(self.after.clone()),
                wait_seconds: self.follow.then_some(WAIT_SECONDS),
                limit: None,
            };
            let page = match client.request(read).await {
                Err(error) if self.follow && is_transient(&error) => {
                    say(format_args!("Warning: {error}; retrying\n"));
                    tokio::time::sleep(RETRY_DELAY).await;
                    continue;
                }
                page => page?,
            };

            if page.gap {
                say(format_args!(
                    "Warning: events are missing after {}\n",
                    self.after
                ));
            }
            let lines = page.events.iter().map(|it| line(it, output));
            let is_read = write(&lines.collect::<Result<String, _>>()?)?;

            let is_at_end = page.events.is_empty() && !page.gap;
            if !is_read || (is_at_end && !self.follow) {
                return Ok(Answer::new(String::new()));
            }
            self.after = page.next;
        }
    }
}

/// Whether a restart or an election can explain the error.
pub(crate) const fn is_transient(error: &ClientError) -> bool {
    match error {
        ClientError::Unreachable { .. } => true,
        ClientError::Refused(error) => matches!(
            error.code,
            ErrorCode::NotLeader | ErrorCode::Timeout | ErrorCode::Unavailable
        ),
        ClientError::Malformed { .. } => false,
    }
}

fn line(event: &Event, output: Output) -> Result<String, Failure> {
    let hidden: &[&str] = match output {
        Output::Json => return Ok(format!("{}\n", json!(event))),
        Output::Yaml => return Ok(format!("---\n{}", yaml(event)?)),
        Output::Text => &["archive", "message", "xml"],
        Output::Wide => &[],
    };

    let data = json!(event.data);
    let fields = data.as_object().into_iter().flatten();
    let fields = fields.filter(|(key, _)| !hidden.contains(&key.as_str()));
    let fields: Vec<_> = fields
        .map(|(key, value)| format!("{key}={value}"))
        .collect();

    let time = event.timestamp.shown();
    let fields = inline(&fields.join(" "));
    Ok(format!(
        "{}  {time}  {:<15}  {fields}\n",
        event.id, event.kind
    ))
}

/// Returns whether anybody still reads the output.
fn write(text: &str) -> Result<bool, Failure> {
    match std::io::stdout().write_all(escaped(text).as_bytes()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::Local(format!(
            "the output cannot be written: {error}"
        ))),
    }
}

const WAIT_SECONDS: u32 = 30;
const RETRY_DELAY: Duration = Duration::from_secs(2);
