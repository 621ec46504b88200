//! Runs `kubectl` for the commands that stream data or need a terminal.

use std::process::{Command, Stdio};

use super::access::NODE_DIR;
use super::failure::Failure;
use super::{Output, Target};
use crate::model::names::CONTAINER;

/// The standard input of a command in a pod.
#[derive(Debug)]
pub(super) enum Input {
    None,
    /// The user's terminal, which also gets all output.
    Terminal,
    Stream(Stdio),
}

/// `kubectl` with the options of the plugin.
pub(super) struct Kubectl<'a> {
    pub(super) target: &'a Target,
    pub(super) namespace: &'a str,
    pub(super) output: Output,
}

impl Kubectl<'_> {
    fn command(&self) -> Command {
        let mut command = Command::new("kubectl");
        command.args(["--namespace", self.namespace]);
        command.args(self.target.connection.arguments());
        command
    }

    const fn format(&self) -> Option<&'static str> {
        match self.output {
            Output::Text => None,
            Output::Json => Some("--output=json"),
            Output::Yaml => Some("--output=yaml"),
        }
    }

    /// A command of `kubectl` itself.
    pub(super) fn with(&self, arguments: &[&str]) -> Command {
        let mut command = self.command();
        command.args(arguments).args(self.format());
        command
    }

    /// A command of `xmpp` in a member's pod.
    pub(super) fn xmpp(&self, pod: &str, arguments: &[String], input: Input) -> Command {
        let mut command = self.command();
        command.args(["exec", pod, "--container", CONTAINER]);
        match input {
            Input::None => command.stdin(Stdio::null()),
            Input::Terminal => command.args(["--stdin", "--tty"]),
            Input::Stream(stream) => command.arg("--stdin").stdin(stream),
        };
        command
            .args(["--", "xmpp", "--node", NODE_DIR])
            .args(self.format())
            .args(arguments);
        command
    }
}

/// Runs a command to its end, and returns its exit code.
pub(super) async fn run(command: Command) -> Result<u8, Failure> {
    let status = tokio::process::Command::from(command)
        .kill_on_drop(true)
        .status()
        .await;
    let status = status.map_err(|error| {
        Failure::usage(
            format!("cannot run kubectl: {error}"),
            "add kubectl to PATH",
        )
    })?;
    Ok(status
        .code()
        .and_then(|it| u8::try_from(it).ok())
        .unwrap_or(1))
}
