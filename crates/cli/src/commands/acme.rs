//! `xmpp acme`: certificates from a public CA, which the cluster orders and renews. `xmpp init`
//! takes [`InitOptions`].

use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use tokio::time::{Instant, sleep};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::with_wait_notice;
use xmpp_node_api::admin::{Acme, AcmeName, AcmeState, AcmeStatus, Request, call};

use crate::{Answer, Failure, Output, disjoint, done, managed, prompt, typed_name};

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
/// How long a command waits for the first result of each name.
const RESULT_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Subcommand)]
pub(crate) enum AcmeCommand {
    /// Order certificates for all domains, room services and the public host name, or change the
    /// settings.
    #[command(alias = "set")]
    Enable(Options),
    /// Stop ordering and presenting these certificates, and close the port.
    Disable,
    /// Show each name with its certificate, or why it has none.
    #[command(alias = "status")]
    Show,
    /// Try all failing names now, and ask the CA whether a certificate needs an early renewal.
    Retry,
}

/// Omitted options keep their settings.
#[derive(Debug, Default, Args)]
pub(crate) struct Options {
    /// URL of the CA's ACME directory [default: Let's Encrypt].
    #[arg(long, value_name = "URL")]
    directory: Option<String>,
    /// Accept the CA's terms of service without a prompt.
    #[arg(long)]
    accept_terms: bool,
    /// Email address at which the CA can contact you.
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// PEM file with the CAs that the directory's TLS certificate is verified with [default: the
    /// system's CAs].
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Port on which members answer challenges. Any other port than 80 requires a proxy on port 80
    /// [default: 80].
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Order without first testing that each name leads to a member.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    skip_check: Option<bool>,
    /// Get no certificate for this name. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = typed_name)]
    exclude: Vec<String>,
    /// Revert --exclude for this name. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = typed_name)]
    include: Vec<String>,
}

/// The options of `xmpp init`.
#[derive(Debug, Args)]
pub(crate) struct InitOptions {
    /// Get and renew public certificates by ACME, from Let's Encrypt or the CA with this
    /// directory. Requires port 80.
    #[arg(long, value_name = "URL", num_args = 0..=1, require_equals = true, default_missing_value = LETS_ENCRYPT)]
    #[arg(conflicts_with_all = ["certificate_file", "for_restore"])]
    acme: Option<String>,
    /// Accept the terms of service of that CA without a prompt.
    #[arg(long, requires = "acme")]
    accept_terms: bool,
    /// PEM file with the CAs that the ACME directory's TLS certificate is verified with [default:
    /// the system's CAs].
    #[arg(long, value_name = "FILE", requires = "acme")]
    acme_ca_file: Option<PathBuf>,
}

impl InitOptions {
    /// The request that enables ACME, if the options ask for it.
    pub(crate) fn request(&self) -> Result<Option<Request>, Failure> {
        let options = self.acme.clone().map(|directory| Options {
            directory: Some(directory),
            accept_terms: self.accept_terms,
            ca_file: self.acme_ca_file.clone(),
            ..Options::default()
        });
        options.map(|it| it.request(Acme::default())).transpose()
    }
}

impl AcmeCommand {
    pub(crate) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        managed::refuse_with("set a cert-manager issuer in spec.tls")?;
        let state = *client.request(call::ShowAcme {}).await?;
        let request = match self {
            Self::Show => return Answer::of(output, &state, || shown(&state)),
            Self::Disable => {
                let request = Request::SetAcme(Box::new(Acme {
                    enabled: false,
                    ..state.settings
                }));
                let text = "ACME is disabled; clients must trust the cluster's CA again, unless their domain has its own certificate";
                return done(client, output, &request, text).await;
            }
            Self::Retry if !state.settings.enabled => {
                return Err(Failure::refused(
                    "ACME is disabled",
                    managed::either(
                        "run `xmpp acme enable`",
                        "set a cert-manager issuer in spec.tls.issuerRef of XmppCluster <cluster>",
                    ),
                ));
            }
            Self::Retry => Request::SetAcme(Box::new(state.settings)),
            Self::Enable(options) => options.request(state.settings)?,
        };
        let held = client.status().await?.awaits_takeover;
        if held.is_some_and(|it| it.everything) {
            let text =
                "this restored cluster orders its certificates after `xmpp cluster take-over`";
            return done(client, output, &request, text).await;
        }

        client.call(&request).await?;
        let state = with_wait_notice("waiting for the certificates", settled(client)).await?;
        let is_served = |it: &AcmeName| it.failure.is_none() && it.expires.is_some();
        Ok(Answer {
            found: !state.status.names.iter().all(is_served)
                || !state.status.port_errors.is_empty(),
            ..Answer::of(output, &state, || shown(&state))?
        })
    }
}

impl Options {
    /// Changes `settings`. The consent and the trusted CAs belong to one directory.
    fn request(self, mut settings: Acme) -> Result<Request, Failure> {
        disjoint("--exclude and --include", &self.exclude, &self.include)?;
        if let Some(unknown) = self
            .include
            .iter()
            .find(|it| !settings.exclude.contains(it))
        {
            let fix = match settings.exclude.is_empty() {
                true => "omit the option, because no name is excluded".to_owned(),
                false => format!("name one of {}", settings.exclude.join(", ")),
            };
            return Err(Failure::refused(
                format!("--include: {unknown} is not excluded"),
                fix,
            ));
        }
        let unset = settings
            .directory
            .is_empty()
            .then(|| LETS_ENCRYPT.to_owned());
        if let Some(directory) = self
            .directory
            .or(unset)
            .filter(|it| *it != settings.directory)
        {
            (settings.directory, settings.terms_accepted, settings.ca) = (directory, false, None);
        }
        if let Some(file) = &self.ca_file {
            settings.ca = Some(prompt::read_ca(file)?);
        }
        settings.email = self.email.or(settings.email);
        settings.port = self.port.unwrap_or(settings.port);
        settings.skip_check = self.skip_check.unwrap_or(settings.skip_check);
        settings.exclude.extend(self.exclude);
        settings.exclude.retain(|it| !self.include.contains(it));
        settings.exclude.sort();
        settings.exclude.dedup();
        let asks = !self.accept_terms && !settings.terms_accepted;
        let terms = match settings.directory.as_str() {
            LETS_ENCRYPT => "Let's Encrypt (https://letsencrypt.org/repository/)".to_owned(),
            other => format!("the CA at {other}"),
        };
        (settings.enabled, settings.terms_accepted) = (true, true);
        let request = Request::SetAcme(Box::new(settings));
        if let Some(error) = request.validation_error() {
            return Err(Failure::Usage(format!("ACME: {error}")));
        }
        if asks {
            let question = format!(
                "ACME requires you to accept the terms of service of {terms}. A public CA publishes the names in your certificates"
            );
            prompt::confirmed(&question, "accept", "--accept-terms")?;
        }
        Ok(request)
    }
}

/// The state once no name has a pending order, or after [`RESULT_TIMEOUT`].
async fn settled(client: &AdminClient) -> Result<AcmeState, Failure> {
    let deadline = Instant::now() + RESULT_TIMEOUT;
    loop {
        let state = *client.request(call::ShowAcme {}).await?;
        let is_settled = |it: &AcmeName| it.failure.is_some() || it.next_attempt.is_some();
        if state.status.names.iter().all(is_settled) || Instant::now() > deadline {
            return Ok(state);
        }
        sleep(Duration::from_millis(200)).await;
    }
}

fn shown(state: &AcmeState) -> String {
    let AcmeState { settings, status } = state;
    if !settings.enabled {
        return managed::either(
            "ACME is disabled; `xmpp acme enable` gets certificates from Let's Encrypt\n",
            "ACME is disabled; on Kubernetes, cert-manager gets certificates with \
             spec.tls.issuerRef\n",
        );
    }
    let mut text = format!(
        "Directory : {}\nPort      : {}\n",
        settings.directory, settings.port
    );
    // Writing to a string cannot fail.
    if !settings.exclude.is_empty() {
        let _ = writeln!(text, "Excluded  : {}", settings.exclude.join(", "));
    }
    for error in &status.port_errors {
        let _ = writeln!(text, "Warning   : {error}");
    }
    for name in &status.names {
        let _ = writeln!(text, "\n{}: {}", name.name, progress(name));
        if let Some(failure) = &name.failure {
            let fix = failure.fix.replace('\n', "\n       ");
            let _ = writeln!(text, "  Cause: {}\n  Fix: {fix}", failure.cause);
        }
    }
    text
}

fn progress(name: &AcmeName) -> String {
    let certificate = name.expires.map_or_else(
        || "no certificate".to_owned(),
        |it| format!("valid until {}", it.shown()),
    );
    let next = match (name.next_attempt, &name.failure) {
        (Some(at), Some(_)) => format!("next attempt at {}", at.shown()),
        (Some(at), None) => format!("renewal at {}", at.shown()),
        (None, _) => "an order is pending".to_owned(),
    };
    let overridden = match name.overridden {
        true => "; the domain's own certificate is presented until it expires",
        false => "",
    };
    format!("{certificate}, {next}{overridden}")
}

/// What `xmpp init` says after its DNS records.
pub(crate) fn announcement(status: &AcmeStatus, domain: &str) -> String {
    let names: Vec<_> = status.names.iter().map(|it| it.name.as_str()).collect();
    format!(
        "The cluster orders certificates for {} as soon as each name leads to port 80 of a member.\n\
         If {domain} belongs to another web server, {}.\n\
         `xmpp acme show` shows the progress.\n",
        names.join(", "),
        status.redirect(domain)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omitted_options_keep_their_settings_but_not_the_trust_in_another_directory() {
        let former = Acme {
            directory: "https://one.test".to_owned(),
            terms_accepted: true,
            ca: Some("PEM".to_owned()),
            port: 8080,
            exclude: vec!["a.test".to_owned(), "b.test".to_owned()],
            ..Acme::default()
        };
        let options = Options {
            include: vec!["a.test".to_owned()],
            ..Options::default()
        };
        let mut expected = Acme {
            enabled: true,
            exclude: vec!["b.test".to_owned()],
            ..former.clone()
        };
        let request = options.request(former).expect("valid");
        assert_eq!(request, Request::SetAcme(Box::new(expected.clone())));

        let directory = "https://two.test".to_owned();
        let options = Options {
            directory: Some(directory.clone()),
            accept_terms: true,
            ..Options::default()
        };
        let request = options.request(expected.clone()).expect("valid");
        (expected.directory, expected.ca) = (directory, None);
        assert_eq!(request, Request::SetAcme(Box::new(expected)));
    }
}
