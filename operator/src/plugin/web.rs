//! `kubectl xmpp web`: forwards a loopback port to the web pages of a ready member.
//!
//! Each connection has its own forward, so a reset connection does not affect the others. Login
//! sessions belong to one member, so the member changes only when it is no longer ready.

use std::cell::RefCell;
use std::io::IsTerminal as _;
use std::net::Ipv4Addr;
use std::process::Stdio;

use clap::Args;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use kube::ResourceExt as _;
use serde::Serialize;
use tokio::net::{TcpListener, TcpStream};
use xmpp_admin::progress::say;
use xmpp_node_api::admin_pages::MAX_CONNECTIONS;

use super::access::Access;
use super::failure::Failure;
use super::{Answer, Output, finish};
use crate::api::to_json;
use crate::crd::XmppCluster;
use crate::model::names::WEB_PORT;

#[derive(Args, Debug)]
pub(super) struct WebCommand {
    /// Name of the XmppCluster. Optional if the namespace has only one.
    name: Option<String>,
    /// Local port; 0 selects a free port. Default: 8445, or a free port if 8445 is in use.
    #[arg(long)]
    port: Option<u16>,
    /// Print the URL without opening a browser.
    #[arg(long)]
    no_browser: bool,
}

#[derive(Serialize)]
struct ForwardOutput<'a> {
    url: &'a str,
    pod: &'a str,
    warning: Option<&'a String>,
}

impl WebCommand {
    pub(super) async fn execute(self, access: &Access, output: Output) -> Result<u8, Failure> {
        let resource = access.cluster(self.name.as_deref()).await?;
        let port = resource.spec.web_port().ok_or_else(|| {
            Failure::refused(
                format!(
                    "the web pages of XmppCluster {} are disabled",
                    resource.name_any()
                ),
                "create a Secret with one password for each account, and set \
                 spec.web.adminsFrom.secretRef.name to the Secret's name",
            )
        })?;
        let mut conditions = resource.status.iter().flat_map(|it| &it.conditions);
        let warning = conditions
            .find(|it| it.type_ == "WebReady" && it.status != "True")
            .map(|it| &it.message);
        let pod = access.ready_pod(&resource).await?;
        // A missing permission is reported here rather than in the browser.
        access.forward(&pod, port).await?.abort();
        let failed = |error| {
            Failure::usage(
                format!("cannot listen on the local port: {error}"),
                "select another port with --port",
            )
        };
        let listener = listen(self.port).await.map_err(failed)?;
        let url = format!("https://{}/", listener.local_addr().map_err(failed)?);
        finish(&Answer::of(
            output,
            &to_json(&ForwardOutput {
                url: &url,
                pod: &pod,
                warning,
            }),
            || {
                let warning = warning
                    .map(|it| format!("Warning: {}\n", it.replace(char::is_control, "?")))
                    .unwrap_or_default();
                let domain = &resource.spec.domain;
                format!(
                    "Web pages of pod {pod}: {url}\nThe browser shows a warning because the certificate is for {domain}. Press Ctrl-C to stop.\n{warning}"
                )
            },
        ));
        if !self.no_browser && std::io::stdout().is_terminal() {
            open_browser(&url);
        }
        let pod = RefCell::new(pod);
        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                accepted = listener.accept(), if connections.len() < MAX_CONNECTIONS => {
                    connections.push(relay(access, &resource, (&pod, port), accepted.map_err(failed)?.0));
                }
                Some(ended) = connections.next() => if let Err(failure) = ended {
                    say(output.print(&failure, || failure.to_string()));
                },
            }
        }
    }
}

async fn listen(port: Option<u16>) -> std::io::Result<TcpListener> {
    match TcpListener::bind((Ipv4Addr::LOCALHOST, port.unwrap_or(WEB_PORT))).await {
        Err(_) if port.is_none() => TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await,
        bound => bound,
    }
}

async fn relay(
    access: &Access,
    resource: &XmppCluster,
    (current, port): (&RefCell<String>, u16),
    mut browser: TcpStream,
) -> Result<(), Failure> {
    let previous = current.borrow().clone();
    let pod = access
        .ready_pod_preferring(resource, Some(&previous))
        .await?;
    current.borrow_mut().clone_from(&pod);
    let mut forward = access.forward(&pod, port).await?;
    if let Some(mut member) = forward.take_stream(port) {
        // Browsers reset connections routinely.
        let _ = tokio::io::copy_bidirectional(&mut browser, &mut member).await;
    }
    forward.abort();
    Ok(())
}

fn open_browser(url: &str) {
    let mut command = tokio::process::Command::new(if cfg!(target_os = "macos") {
        "open"
    } else {
        "xdg-open"
    });
    // Without a desktop, the printed URL is enough. In its own process group, the browser survives
    // Ctrl-C.
    let _ = command
        .arg(url)
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
}
