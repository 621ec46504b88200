//! `xmpp app`: the applications that use the HTTP API, their credentials and their events.

mod events;
mod links;
mod options;
mod shown;
mod warnings;

use clap::Subcommand;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::nearest::instead;
use xmpp_doctor::Platform;
use xmpp_node_api::admin::{Application, ApplicationState, Request, call};
use xmpp_node_api::shell::word;
use xmpp_rules::Level;

use self::events::Events;
pub(crate) use self::events::is_transient;
use self::links::Links;
use self::options::{Clearable, Options};
use crate::{Answer, Failure, Output, done, kept, level, managed, typed_name};

#[derive(Debug, Subcommand)]
pub(super) enum AppCommand {
    /// List the applications.
    List,
    /// Show the settings of an application, and the progress of its webhook.
    Show {
        /// Name of the application.
        #[arg(value_parser = typed_name)]
        name: String,
    },
    /// Add an application, and print its credentials.
    Add {
        /// Name of the application: letters, digits and `-`.
        #[arg(value_parser = typed_name)]
        name: String,
        #[command(flatten)]
        options: Box<Options>,
    },
    /// Change an application. Omitted options keep their values.
    Set {
        /// Name of the application.
        #[arg(value_parser = typed_name)]
        name: String,
        #[command(flatten)]
        options: Box<Options>,
        /// Reset these settings to their defaults.
        #[arg(long, value_name = "SETTINGS", value_delimiter = ',')]
        clear: Vec<Clearable>,
    },
    /// Print a new token and signing secret. The old ones stay valid until `xmpp app retire`.
    Rotate {
        /// Name of the application.
        #[arg(value_parser = typed_name)]
        name: String,
    },
    /// End a rotation by revoking the old token and signing secret.
    Retire {
        /// Name of the application.
        #[arg(value_parser = typed_name)]
        name: String,
        /// Also revoke all invitations and password resets that the application has made.
        #[arg(long)]
        end_links: bool,
    },
    /// Print the events of an application. This does not affect its webhook.
    Events(Events),
    /// Make a webhook skip or repeat events.
    Seek {
        /// Name of the application.
        #[arg(value_parser = typed_name)]
        name: String,
        /// Continue after the event with this ID; `now` skips all pending events, and `start`
        /// repeats all stored ones.
        #[arg(long, value_name = "ID")]
        after: String,
    },
    /// Remove an application and revoke its credentials and links. Its user and its stored events
    /// are kept.
    Remove {
        /// Name of the application.
        #[arg(value_parser = typed_name)]
        name: String,
    },
}

impl AppCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        self.refuse_if_managed()?;
        let client =
            &client.with_current_reads(matches!(self, Self::Add { .. } | Self::Set { .. }));
        let all = list(client).await?;

        match self {
            Self::List => Answer::of(output, &all, || shown::table(&all)),
            Self::Show { name } => {
                let state = find(&all, &name)?;
                // On Kubernetes, the operator repairs or reports these.
                if Platform::current() == Platform::Hosts {
                    warnings::print(client, state).await;
                }
                Answer::of(output, state, || shown::details(state))
            }
            Self::Add { name, .. } if find(&all, &name).is_ok() => Err(Failure::refused(
                format!("application {name} already exists"),
                format!(
                    "change it with `xmpp app set {name}`, or get a new token with `xmpp app rotate {name}`",
                    name = word(&name)
                ),
            )),
            Self::Add { name, options } => {
                let new = Application {
                    name,
                    ..Application::default()
                };
                let state = put(client, options.applied_to(new, &[])?).await?;
                shown::changed(output, &state, "was added")
            }
            Self::Set {
                name,
                options,
                clear,
            } => {
                let old = &find(&all, &name)?.application;
                let state = put(client, options.applied_to(old.clone(), &clear)?).await?;
                kept::warn(options.kept(old, &state.application));
                shown::changed(output, &state, "was changed")
            }
            Self::Rotate { name } if find(&all, &name)?.rotating => Err(Failure::refused(
                format!("application {name} already has two valid tokens"),
                format!(
                    "once it uses the newer one, run `xmpp app retire {name}`, then rotate again",
                    name = word(&name)
                ),
            )),
            Self::Rotate { name } => {
                let state = client.request(call::RotateApplication { name }).await?;
                shown::changed(output, &state, "has new credentials")
            }
            Self::Retire { name, end_links } => {
                let application = &find(&all, &name)?.application;
                let links = Links::read(client).await;

                let text = format!("only the newest credentials of application {name} are valid");
                let request = Request::RetireApplicationToken { name, end_links };
                let answer = done(client, output, &request, &text).await?;
                links.report(application, end_links);
                Ok(answer)
            }
            Self::Events(events) => {
                find(&all, &events.name)?;
                events.print(client, output).await
            }
            Self::Seek { name, after } => {
                find(&all, &name)?;
                let text = format!("the webhook of application {name} continues from {after}");
                done(
                    client,
                    output,
                    &Request::SeekApplication { name, after },
                    &text,
                )
                .await
            }
            Self::Remove { name } => {
                let application = &find(&all, &name)?.application;
                let links = Links::read(client).await;

                let text = format!("application {name} was removed");
                let answer =
                    done(client, output, &Request::RemoveApplication { name }, &text).await?;
                links.report(application, true);
                if shown::approves(application) {
                    xmpp_admin::progress::say(
                        "Warning: its approval hook has ended, so messages now pass unchecked\n",
                    );
                }
                Ok(answer)
            }
        }
    }

    fn refuse_if_managed(&self) -> Result<(), Failure> {
        match self {
            // The operator ends no links, and would retire the old token soon anyway.
            Self::Retire {
                end_links: true, ..
            }
            | Self::List
            | Self::Show { .. }
            | Self::Events(_)
            | Self::Seek { .. } => Ok(()),
            Self::Add { .. } | Self::Set { .. } | Self::Remove { .. } => {
                managed::refuse("spec.applications")
            }
            Self::Rotate { name } | Self::Retire { name, .. } => match Platform::current() {
                Platform::Hosts => Ok(()),
                Platform::Kubernetes { cluster } => Err(Failure::refused(
                    format!("the operator manages the credentials of application {name}"),
                    format!(
                        "to rotate them, run `kubectl delete secret {cluster}-app-{name}`; the old ones end after ten minutes. After a leak, then run `xmpp app retire {name} --end-links`",
                        name = word(name)
                    ),
                )),
            },
        }
    }
}

pub(super) async fn list(client: &AdminClient) -> Result<Vec<ApplicationState>, Failure> {
    Ok(client.request(call::ListApplications {}).await?)
}

fn find<'a>(all: &'a [ApplicationState], name: &str) -> Result<&'a ApplicationState, Failure> {
    let found = all.iter().find(|it| it.application.name == name);
    found.ok_or_else(|| {
        let known = all.iter().map(|it| it.application.name.as_str());
        let fix = instead(name, known, "xmpp app list");
        Failure::refused(format!("application {name} does not exist"), fix)
    })
}

async fn put(client: &AdminClient, application: Application) -> Result<ApplicationState, Failure> {
    let hook = application.approve.as_ref();
    if hook.is_some_and(|it| !it.url.is_empty()) {
        level::require(client, "--approve", Level::APPROVAL_HOOKS).await?;
    }

    let request = call::PutApplication {
        application: Box::new(application),
        tokens: None,
        keep_previous: false,
        kept_tokens: Vec::new(),
    };
    let state = *client.request(request).await?;

    warnings::print(client, &state).await;
    Ok(state)
}
