//! `xmpp demo` runs a cluster of three nodes on this machine, with bridges that talk through it,
//! see [`xmpp_demo`].

use std::io::{IsTerminal, stderr, stdout};

use xmpp_demo::{DemoCommand, DemoError, Outcome, View};

use crate::{Answer, Failure, Output, yaml};

pub(super) async fn execute(command: DemoCommand, output: Output) -> Result<Answer, Failure> {
    let mut view = match output {
        Output::Text | Output::Wide => View::new(Box::new(stdout()), stdout().is_terminal()),
        // Standard output must contain only the JSON object.
        Output::Json | Output::Yaml => View::new(Box::new(stderr()), stderr().is_terminal()),
    };
    let outcome = command.run(&mut view).await?;
    answer(output, &outcome)
}

fn answer(output: Output, outcome: &Outcome) -> Result<Answer, Failure> {
    let text = match output {
        // The view has printed it already.
        Output::Text | Output::Wide => String::new(),
        Output::Json => {
            let json = serde_json::to_string(&outcome.report);
            json.map_err(|error| Failure::Local(error.to_string()))? + "\n"
        }
        Output::Yaml => yaml(&outcome.report)?,
    };
    let found = !outcome.complaints.is_empty();
    Ok(Answer {
        found,
        ..Answer::new(text)
    })
}

impl From<DemoError> for Failure {
    fn from(error: DemoError) -> Self {
        match error {
            DemoError::Binary { .. } | DemoError::NotEmpty(_) | DemoError::Offset { .. } => {
                Self::Usage(error.to_string())
            }
            other => Self::Local(other.to_string()),
        }
    }
}
