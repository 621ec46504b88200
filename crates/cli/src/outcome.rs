//! What a command returns, and how that becomes its output and its exit code.

use std::io::{ErrorKind, Write};
use std::process::ExitCode;

use clap::ValueEnum;
use serde::Serialize;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_doctor::Platform;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request};
use xmpp_node_api::wire_text::ERROR_PREFIX;

use crate::{access, fixes, guess, terminal};

/// The result of a command.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) text: String,
    pub(crate) found: bool,
    /// No node was reached, though there is something to print.
    pub(crate) unreached: bool,
}

impl Answer {
    pub(crate) const fn new(text: String) -> Self {
        Self {
            text,
            found: false,
            unreached: false,
        }
    }

    pub(crate) const fn exit_code(&self) -> u8 {
        match (self.unreached, self.found) {
            (true, _) => Failure::UNREACHED_EXIT_CODE,
            (false, found) => found as u8,
        }
    }

    /// The value in the requested format.
    pub(crate) fn of(
        output: Output,
        value: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> Result<Self, Failure> {
        match output {
            Output::Text | Output::Wide => Ok(Self::new(text())),
            Output::Json => Ok(Self::new(json(value)?)),
            Output::Yaml => Ok(Self::new(yaml(value)?)),
        }
    }
}

/// Why a command failed.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The node refused the request or was not reached.
    Client(ClientError),
    /// The command line cannot be used.
    Usage(String),
    /// The command line cannot be used, and another command probably can.
    Misuse { message: String, fix: String },
    /// Something failed on this machine.
    Local(String),
}

impl Failure {
    pub(crate) const USAGE_EXIT_CODE: u8 = 2;
    const UNREACHED_EXIT_CODE: u8 = 3;

    /// A refusal, with the command or action that removes its cause.
    pub(crate) fn refused(message: impl Into<String>, fix: impl Into<String>) -> Self {
        let error = AdminError::new(ErrorCode::Conflict, message);
        Self::Client(ClientError::Refused(error.with_fix(fix)))
    }

    /// Adds the other import commands to an error about the input of one.
    pub(crate) fn of_import(self) -> Self {
        match self {
            Self::Usage(message) => Self::Misuse {
                message,
                fix: format!(
                    "correct the input, or check the command: {}",
                    guess::IMPORTS
                ),
            },
            other => other,
        }
    }

    pub(crate) const fn exit_code(&self) -> u8 {
        match self {
            Self::Client(ClientError::Refused(_) | ClientError::Malformed { .. })
            | Self::Local(_) => 1,
            Self::Usage(_) | Self::Misuse { .. } => Self::USAGE_EXIT_CODE,
            Self::Client(ClientError::Unreachable { .. }) => Self::UNREACHED_EXIT_CODE,
        }
    }

    pub(crate) fn print(&self, output: Output) -> String {
        let error = self.as_error();
        match output {
            Output::Json => return json(&error).unwrap_or_default(),
            Output::Yaml => return yaml(&error).unwrap_or_default(),
            Output::Text | Output::Wide => {}
        }
        let fix = error.fix.unwrap_or_default();
        format!("{ERROR_PREFIX}{}\nFix: {fix}\n", error.message)
    }

    /// The error as the admin API has it, always with a fix.
    pub(crate) fn as_error(&self) -> AdminError {
        let error = self.described();
        let fix = error.fix.filter(|fix| !fix.is_empty());
        let fix = fix.unwrap_or_else(|| fixes::for_code(error.code));
        AdminError {
            fix: Some(Platform::current().runnable(&fix)),
            ..error
        }
    }

    pub(crate) fn described(&self) -> AdminError {
        match self {
            Self::Client(ClientError::Refused(error)) => error.clone(),
            Self::Client(
                error @ ClientError::Unreachable {
                    may_take_effect: true,
                    ..
                },
            ) => AdminError::unknown_outcome(error),
            Self::Client(error @ ClientError::Unreachable { obstacle, .. }) => AdminError::new(
                ErrorCode::Unavailable,
                format!("cannot reach the node: {error}"),
            )
            .with_fix(fixes::for_obstacle(*obstacle)),
            Self::Client(error @ ClientError::Malformed { .. }) => {
                AdminError::new(ErrorCode::Internal, error.to_string())
                    .with_fix("use an `xmpp` command of the same version as the node")
            }
            Self::Usage(reason) => AdminError::new(ErrorCode::Invalid, reason),
            Self::Misuse { message, fix } => {
                AdminError::new(ErrorCode::Invalid, message).with_fix(fix)
            }
            Self::Local(reason) => AdminError::new(ErrorCode::Internal, reason),
        }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        Self::Client(error)
    }
}

/// Sends a request that is answered by `done`, and reports success.
pub(crate) async fn done(
    client: &AdminClient,
    output: Output,
    request: &Request,
    text: &str,
) -> Result<Answer, Failure> {
    let response = access::change(client, request).await?;
    Answer::of(output, &response, || format!("Success: {text}\n"))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    Text,
    /// Text with all details.
    Wide,
    Json,
    Yaml,
}

/// Prints the result of a command and returns the exit code.
pub(crate) fn finish(outcome: Result<Answer, Failure>, output: Output) -> ExitCode {
    match outcome {
        Ok(answer) => {
            let mut printed = std::io::stdout().lock();
            let written = printed.write_all(terminal::escaped(&answer.text).as_bytes());
            match written.and_then(|()| printed.flush()) {
                // A closed pipe is no failure.
                Err(error) if error.kind() != ErrorKind::BrokenPipe => finish(
                    Err(Failure::refused(
                        format!("the output cannot be written: {error}"),
                        "free up space where standard output is redirected. The command has completed, and only writing its output failed",
                    )),
                    output,
                ),
                _ => ExitCode::from(answer.exit_code()),
            }
        }
        Err(failure) => {
            let _ = std::io::stderr()
                .lock()
                .write_all(terminal::escaped(&failure.print(output)).as_bytes());
            ExitCode::from(failure.exit_code())
        }
    }
}

/// Takes a trait object, as [`yaml`] does, so that the serializer is not compiled again for the
/// answer of each command.
pub(crate) fn json(value: &dyn erased_serde::Serialize) -> Result<String, Failure> {
    let text = serde_json::to_string_pretty(value);
    text.map(|text| text + "\n")
        .map_err(|error| Failure::Local(error.to_string()))
}

pub(crate) fn yaml(value: &dyn erased_serde::Serialize) -> Result<String, Failure> {
    serde_saphyr::to_string(&value).map_err(|error| Failure::Local(error.to_string()))
}
