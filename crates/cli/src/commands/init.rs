//! `xmpp init` makes this host the first member of a new cluster, with all that people need to
//! chat.

mod push;

use std::fmt::Write as _;
use std::path::PathBuf;

use clap::Args;
use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_admin_pages::{Role, passwords};
use xmpp_base::runtime::cgroup;
use xmpp_base::security::identity::PASSWORDS;
use xmpp_base::security::tls::authorities::{Authorities, DOMAIN_CA, NodeKey};
use xmpp_base::security::tls::{self, ComponentFiles};
use xmpp_doctor::records::https_host;
use xmpp_net::issue::Facts;
use xmpp_net::secret::new_secret;
use xmpp_node_api::admin::{
    AcmeStatus, Certificate, Chat, Domain, Invitation, Invite, Request, Secret, Upload, WebRole,
};
use xmpp_node_api::config::validate_served_domain;
use xmpp_rules::size::Size;

use crate::commands::restore::begun;
use crate::commands::{acme, cluster, invite};
use crate::dns_records::Records;
use crate::home::Home;
use crate::home::cluster_file::Unfinished;
use crate::new_node::{Credentials, Host, Options, failed, occupied, ports, unfinished};
use crate::{Answer, Failure, Output, lifecycle, prompt, typed_name};

/// Arguments of `xmpp init`.
#[derive(Debug, Args)]
pub(crate) struct InitCommand {
    /// XMPP domain, which is the part after the @ in user addresses.
    #[arg(value_parser = typed_name)]
    domain: String,
    #[command(flatten)]
    host: Options,
    /// PEM file with the server certificate for all members, followed by any intermediates
    /// [default: issued by the cluster's CA].
    // `--certificate` and `--key` are for the admin port.
    #[arg(long, value_name = "FILE", requires = "key_file")]
    certificate_file: Option<PathBuf>,
    /// PEM file with the private key for --certificate-file.
    #[arg(long, value_name = "FILE", requires = "certificate_file")]
    key_file: Option<PathBuf>,
    #[command(flatten)]
    public_certificates: acme::InitOptions,
    /// Enable federation for push only, which phone apps such as Monal need. Opens the ports 5269
    /// and 5270.
    #[arg(long, conflicts_with = "for_restore")]
    push: bool,
    /// Public URL for file uploads and downloads [default: `https://chat.DOMAIN:5443`].
    #[arg(long, value_name = "URL")]
    upload_url: Option<String>,
    /// Expected number of users, which determines the default limits and budgets [default: 10000].
    #[arg(long, value_name = "COUNT", value_parser = cluster::settings::expected_users)]
    expected_users: Option<u32>,
    /// Leave the node empty, so that `xmpp restore` can create the cluster from a backup.
    #[arg(long, conflicts_with_all = ["certificate_file", "upload_url", "expected_users"])]
    for_restore: bool,
}

/// What `xmpp init` has made.
#[derive(Debug, Serialize)]
struct Made {
    node: String,
    domain: String,
    /// The certificate of the cluster's own CA, which bridges must trust, and clients unless
    /// another certificate was given.
    ca_file: PathBuf,
    ca_fingerprint: String,
    web_pages: String,
    web_user: &'static str,
    web_password: Secret,
    #[serde(flatten)]
    cluster: Option<Cluster>,
}

#[derive(Debug, Serialize)]
struct Cluster {
    cluster_id: String,
    #[serde(flatten)]
    invitation: Invitation,
    #[serde(flatten)]
    records: Records,
    #[serde(skip_serializing_if = "Option::is_none")]
    acme: Option<AcmeStatus>,
}

impl InitCommand {
    pub(crate) async fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        if let Some(rule) = validate_served_domain(&self.domain) {
            return Err(Failure::Usage(format!("the domain {rule}")));
        }
        let mut requests = self.requests()?;
        requests.extend(self.push.then(|| push::request(&self.domain)));
        let mut host = Host::open(home, self.host, Unfinished::Init)?;
        if host.is_member && host.file.text("xmpp", "domain") != Some(&self.domain) {
            return Err(occupied(home));
        }
        let address = host.address.map_or_else(|| ports::guess(home), Ok)?;
        let credentials = (!host.is_member).then(|| credentials(&self.domain, &host.name));
        let credentials = credentials.transpose().map_err(failed)?;
        host.configure(&self.domain, address, credentials).await?;
        let requests = (!self.for_restore).then_some(requests);
        let made = make(&mut host, self.domain, requests).await;
        let made = made.map_err(unfinished)?;
        host.finish()?;
        Answer::of(output, &made, || {
            made.text(self.key_file.is_some(), self.push)
        })
    }

    /// What the new cluster is asked for. Faults of the options are found here, before anything is
    /// changed.
    fn requests(&self) -> Result<Vec<Request>, Failure> {
        let port = ports::BROWSER_PORT + self.host.port_offset;
        let url = self.upload_url.clone();
        let url = url.unwrap_or_else(|| format!("https://chat.{}:{port}", self.domain));
        let chat = Request::SetChat(Box::new(Chat {
            upload: Some(Upload {
                url: url.clone(),
                ..Upload::default()
            }),
            ..Chat::default()
        }));
        if let Some(error) = chat
            .validation_error()
            .or_else(|| chat.validate_new_urls(&[]))
        {
            return Err(Failure::Usage(format!("--upload-url: {}", error.reason)));
        }
        let rooms = Request::ServeRooms {
            domain: None,
            creators: Vec::new(),
            owners: Vec::new(),
        };
        let mut requests = vec![chat, rooms, Request::ShareCertificate {}];
        if let expected_users @ Some(_) = self.expected_users {
            let size = Size::new(expected_users);
            let memory = cgroup::available_memory();
            if let Some(error) = memory.and_then(|it| size.validate_memory(it, "this host")) {
                return Err(Failure::Usage(format!("--expected-users: {error}")));
            }
            requests.insert(0, Request::SetSize { expected_users });
        }
        if let (Some(certificate), Some(key)) = (&self.certificate_file, &self.key_file) {
            let certificate = given(ComponentFiles {
                certificate: certificate.clone(),
                key: key.clone(),
                chain: None,
                client_ca: None,
                domain: self.domain.clone(),
            })?;
            if let Some((host, _)) = https_host(&url)
                && !Facts::read(&certificate.chain).is_some_and(|it| it.covers(&host))
            {
                say(format_args!(
                    "Warning: the certificate is not valid for {host}, so clients will refuse to upload files\nFix: add that name to the certificate, or set another host with `xmpp chat set --upload-url URL`\n"
                ));
            }
            // In the replicated state it reaches every member, and one command renews it on all.
            requests.push(Request::PutDomain {
                domain: Box::new(Domain {
                    name: self.domain.clone(),
                    passwords: true,
                    certificate: Some(certificate),
                    ..Domain::default()
                }),
                keep: Vec::new(),
            });
        }

        let acme = self.public_certificates.request()?;
        if let Some(error) = acme.as_ref().and_then(|it| it.validate_new_urls(&[])) {
            return Err(Failure::Usage(format!("--acme: {}", error.reason)));
        }
        requests.extend(acme);
        Ok(requests)
    }
}

/// Reads a certificate and its key, if they belong together and are valid for the domain.
fn given(files: ComponentFiles) -> Result<Certificate, Failure> {
    tls::check_component(&files).map_err(|faults| {
        let faults = faults.iter().map(|fault| fault.reason.as_str());
        Failure::Usage(faults.collect::<Vec<_>>().join("\n"))
    })?;
    Ok(Certificate {
        chain: prompt::read_text(&files.certificate)?.to_string(),
        key: Secret::new(prompt::read_text(&files.key)?.to_string()),
    })
}

fn credentials(domain: &str, name: &str) -> anyhow::Result<Credentials> {
    let authorities = Authorities::create(domain)?;
    let key = NodeKey::generate()?;
    Ok(Credentials {
        certificate: authorities.sign(name, &key.request()?)?,
        authorities,
        key,
    })
}

/// Starts the node, and begins the cluster if there are `requests` for it.
async fn make(
    host: &mut Host<'_>,
    domain: String,
    requests: Option<Vec<Request>>,
) -> Result<Made, Failure> {
    let client = host.start().await?;
    let web_password = new_secret().map_err(|error| Failure::Local(error.to_string()))?;
    let file = host.home.state()?.join(PASSWORDS);
    passwords::set(&file, WEB_USER, web_password.expose())
        .and_then(|()| passwords::set_role(&file, WEB_USER, Role::Admin))
        .map_err(|error| Failure::Local(error.to_string()))?;
    let cluster = match requests {
        Some(mut requests) => {
            requests.push(Request::PutWebAccount {
                name: WEB_USER.to_owned(),
                password: Some(web_password.clone()),
                role: Some(WebRole::Admin),
            });
            Some(begin(host, &client, &requests).await?)
        }
        None => None,
    };
    let ca = Authorities::read(host.home.dir()).and_then(|it| it.domain());
    Ok(Made {
        node: host.name.clone(),
        domain,
        ca_file: host.home.path(DOMAIN_CA.certificate),
        ca_fingerprint: tls::fingerprint(&ca.map_err(failed)?),
        web_pages: host.web_pages(),
        web_user: WEB_USER,
        web_password,
        cluster,
    })
}

async fn begin(
    host: &mut Host<'_>,
    client: &AdminClient,
    requests: &[Request],
) -> Result<Cluster, Failure> {
    let id = host.home.cluster_id().map_or_else(cluster::random_id, Ok)?;
    lifecycle::found(host.home, &mut host.cluster, id, client).await?;
    let cluster_id = begun(client).await?;
    for request in requests {
        client.call(request).await?;
    }
    Ok(Cluster {
        cluster_id,
        invitation: invite::ask(client, Invite::default()).await?,
        records: Records::of(client).await?,
        acme: client.status().await?.acme,
    })
}

impl Made {
    fn text(&self, has_certificate: bool, has_push: bool) -> String {
        let node = &self.node;
        let domain = &self.domain;
        let mut text = match self.cluster {
            Some(_) => format!(
                "Success: {node} is the first member of the cluster for {domain}, with rooms, history and files\n\n"
            ),
            None => format!(
                "Success: {node} is running and empty; next, run `xmpp restore <place>`, then `xmpp invite`\n\n"
            ),
        };
        let acme = self.cluster.as_ref().and_then(|it| it.acme.as_ref());
        let who = match has_certificate || acme.is_some() {
            true => "Bridges",
            false => "Clients and bridges",
        };
        let trust = match self.cluster {
            Some(_) => format!(
                "{who} must trust {}, whose SHA-256 is\n{}",
                self.ca_file.display(),
                self.ca_fingerprint
            ),
            None => format!(
                "If the backup contains a CA, the restore replaces {} with that CA.\nIf the backup contains the web account {WEB_USER}, that account's password replaces the one below.",
                self.ca_file.display()
            ),
        };
        // Writing to a string cannot fail.
        let _ = write!(
            text,
            "{trust}\n\nThe web pages are at {} on this host. Save the password, which is shown only once:\nUser     : {}\nPassword : {}\n",
            self.web_pages,
            self.web_user,
            self.web_password.expose(),
        );
        if let Some(it) = &self.cluster {
            let _ = write!(
                text,
                "\n{}\n\n{}\n{}",
                push::advice(has_push),
                invite::text(&it.invitation),
                it.records.text()
            );
        }
        if let Some(status) = acme {
            let _ = write!(text, "\n{}", acme::announcement(status, domain));
        }
        text
    }
}

const WEB_USER: &str = "admin";
