//! The layout of `--help`: examples first, commands in groups, and connection options under their
//! own heading.
//!
//! clap does not wrap the text of a template. So examples stay whole and can be copied, but the
//! summary of a command in a group must fit into 80 columns.

use clap::Command;

/// The command with the layout applied to it and to all its subcommands.
pub(crate) fn laid_out(command: Command) -> Command {
    let name = command.get_name().to_owned();
    let command = with_examples(command, &name).mut_args(|it| match it.get_id().as_str() {
        "output" => it.display_order(900),
        _ if name == "xmpp" => it.help_heading("Connection options"),
        _ => it,
    });
    if name != "xmpp" {
        return command;
    }
    // clap has no headings for subcommands, so the template lists them.
    let mut groups = String::new();
    for (title, names) in GROUPS {
        groups += &heading(&command, title);
        for it in names
            .split(' ')
            .filter_map(|it| command.find_subcommand(it))
        {
            let about = it.get_about().cloned().unwrap_or_default();
            groups += &format!("  {:<16}{about}\n", it.get_name());
        }
        groups.push('\n');
    }
    let template = template(&command, &name, &groups);
    command
        .help_template(template)
        .override_usage("xmpp [OPTIONS] [COMMAND]")
        .mut_subcommands(|it| it.hide(true))
}

fn with_examples(command: Command, path: &str) -> Command {
    let template = template(&command, path, "");
    command.help_template(template).mut_subcommands(|it| {
        let path = format!("{path} {}", it.get_name());
        with_examples(it, &path)
    })
}

fn template(command: &Command, path: &str, groups: &str) -> String {
    let examples = match examples(path).as_slice() {
        [] => String::new(),
        lines => format!(
            "{}  {}\n\n",
            heading(command, "Examples"),
            lines.join("\n  ")
        ),
    };
    format!(
        "{{about-with-newline}}\n{examples}{{usage-heading}} {{usage}}\n\n{groups}{{all-args}}{{after-help}}"
    )
}

fn heading(command: &Command, title: &str) -> String {
    let style = command.get_styles().get_header();
    format!("{style}{title}:{style:#}\n")
}

/// The examples of a command such as `xmpp room`, including those of its subcommands.
fn examples(path: &str) -> Vec<&'static str> {
    let all = if path == "xmpp" {
        FIRST_STEPS
    } else {
        EXAMPLES
    };
    let prefix = format!("{path} ");
    all.lines()
        .filter(|it| *it == path || it.starts_with(&prefix))
        .collect()
}

const GROUPS: [(&str, &str); 7] = [
    ("Getting started", "init invite join demo"),
    (
        "Users and services",
        "user group room pubsub domain chat federation app callbridge jitsi web announce",
    ),
    ("Cluster and storage", "cluster acme store erasure abuse"),
    ("Backup and migration", "backup restore rescue data import"),
    ("Troubleshooting", "status doctor support-bundle"),
    ("Local node", "listen certs enable disable reload reset"),
    ("Shell", "completions"),
];

const FIRST_STEPS: &str = "\
xmpp init example.test              # Create a cluster on this host
xmpp user add juliet                # Add a user
xmpp room list                      # List the chat rooms
xmpp data import /var/lib/prosody   # Migrate from Prosody
xmpp backup /var/backups/xmpp       # Write an encrypted backup
xmpp doctor                         # Diagnose problems";

const EXAMPLES: &str = "\
xmpp init example.test
xmpp init example.test --certificate-file chain.pem --key-file key.pem
xmpp init example.test --acme
xmpp invite --valid-for 10m
xmpp invite --revoke
xmpp join --invitation-file invitation.txt
xmpp demo
xmpp user list --only online
xmpp user show juliet
xmpp user add juliet
xmpp user set juliet --display-name Juliet --group staff
xmpp user invite romeo
xmpp user reset-password juliet
xmpp user invitation list
xmpp user password juliet
xmpp user remove juliet
xmpp group list
xmpp group add Everyone --everyone --room general
xmpp group add Sales --member juliet --room sales
xmpp group set Sales --add-member romeo --remove-member juliet
xmpp group rename Sales Marketing
xmpp room list
xmpp room show team
xmpp room add team --owner juliet@example.test --private
xmpp room set team --max-occupants 50
xmpp room remove team
xmpp room service list
xmpp room service add rooms.example.test --creator example.test
xmpp domain list
xmpp domain show example.test
xmpp domain add guests.example.test --anonymous
xmpp domain set example.test --resources 5
xmpp domain remove guests.example.test
xmpp domain example.test --name xmpp1   # Start configuring a new node manually
xmpp chat show
xmpp chat enable --upload-url https://chat.example.test:5443
xmpp chat set --file-bytes 50MiB
xmpp federation enable --abuse-address mailto:abuse@example.test
xmpp federation enable --mode list --allow partner.test
xmpp federation set --open-rooms conference.example.test
xmpp federation test partner.test
xmpp federation links
xmpp federation block --file blocklist.txt
xmpp pubsub list
xmpp pubsub add news --owner ann --subscribe bob
xmpp pubsub set news --access whitelist --member bob
xmpp pubsub publish news -   # Read one XML element from standard input
xmpp announce - --online   # Read the text from standard input
xmpp announce Welcome! --group staff
xmpp app add alerts --post-to ops
xmpp app add shop --scopes users,rooms,send
xmpp app add filter --scopes history --approve https://shop.example.test/approve
xmpp app set shop --events message.missed --webhook https://shop.example.test/chat
xmpp app list
xmpp app events shop --follow
xmpp app rotate shop
xmpp app seek shop --after now
xmpp app remove shop
xmpp callbridge list
xmpp callbridge show cb1 --reveal
xmpp callbridge add cb1
xmpp callbridge set cb1 --shared --stanzas-per-second 1000
xmpp callbridge remove cb1
xmpp jitsi setup --env .env --dry-run
xmpp jitsi show
xmpp jitsi list
xmpp web list
xmpp web add ann --role admin
xmpp web set ann --password
xmpp web remove ann
xmpp cluster status -o wide
xmpp cluster join xmpp1.example.test
xmpp cluster remove xmpp3
xmpp cluster level raise
xmpp acme enable
xmpp acme enable --exclude conference.example.test
xmpp acme show
xmpp store show
xmpp store move postgresql --url-file url.txt
xmpp erasure list
xmpp erasure cancel user/juliet
xmpp abuse top
xmpp abuse find-messages juliet --text lottery
xmpp backup /var/backups/xmpp --incremental --keep 14
xmpp backup s3://backups/xmpp --passphrase-file passphrase.txt
xmpp backup list /var/backups/xmpp
xmpp backup show /var/backups/xmpp
xmpp backup verify /var/backups/xmpp --identity backup.key
xmpp restore /var/backups/xmpp
xmpp rescue stanzas.jsonl
xmpp data import /var/lib/prosody --dry-run
xmpp data export juliet.xml --user juliet
xmpp import callbridge-list.txt --file cluster.yaml
xmpp status -o json
xmpp doctor
xmpp doctor --domain example.test --trust ca.pem
xmpp doctor --federation partner.test
xmpp support-bundle --file support.tar.gz
xmpp listen eth0
xmpp certs xmpp.key xmpp.crt bundle.pem
xmpp enable
xmpp disable
xmpp reload
xmpp reset
xmpp completions bash
pki csr xmpp CN:example.test subjectAltName:xmpp1.example.test
pki list
pki show xmpp.crt
pki match xmpp.key xmpp.crt
pki verify xmpp.crt bundle.pem";

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use clap::CommandFactory as _;

    use super::*;
    use crate::{Cli, guess, pki};

    /// The help without wrapping, whatever the terminal is.
    fn help(path: &str) -> String {
        wrapped_help(path, 0)
    }

    fn wrapped_help(path: &str, columns: usize) -> String {
        let command = laid_out(Cli::command()).term_width(columns);
        let parsed = command.try_get_matches_from(path.split(' ').chain(["-h"]));
        parsed.expect_err(path).to_string()
    }

    #[test]
    fn every_example_parses_without_correction() {
        for line in FIRST_STEPS.lines().chain(EXAMPLES.lines()) {
            let words = line.split_whitespace().take_while(|it| *it != "#");
            let words: Vec<OsString> = words.map(Into::into).collect();
            let command = if words[0] == "pki" {
                pki::command()
            } else {
                Cli::command()
            };
            assert_eq!(guess::corrected(&command, &words).expect(line), words);
            laid_out(command).try_get_matches_from(words).expect(line);
        }
    }

    #[test]
    fn every_command_is_in_one_group_and_begins_with_examples() {
        let (root, top) = (Cli::command(), help("xmpp"));
        let begins_with_examples = |text: &str| text.lines().nth(2) == Some("Examples:");
        assert!(begins_with_examples(&top), "{top}");
        for command in root.get_subcommands().filter(|it| !it.is_hide_set()) {
            let name = command.get_name();
            assert_eq!(top.matches(&format!("\n  {name} ")).count(), 1, "{name}");
            assert!(
                begins_with_examples(&help(&format!("xmpp {name}"))),
                "{name}"
            );
        }
    }

    #[test]
    fn commands_and_options_fit_into_80_columns() {
        for path in ["xmpp", "xmpp invite", "xmpp chat enable"] {
            let text = wrapped_help(path, 80);
            // The connection options show the values of environment variables.
            for line in text.lines().take_while(|it| *it != "Connection options:") {
                assert!(line.chars().count() <= 80, "{path}: {line}");
            }
        }
    }

    #[test]
    fn examples_stay_whole_on_a_narrow_terminal() {
        for path in ["xmpp", "xmpp init", "xmpp app set"] {
            let text = wrapped_help(path, 40);
            for example in examples(path) {
                assert!(text.contains(&format!("\n  {example}\n")), "{text}");
            }
        }
    }

    #[test]
    fn connection_options_come_last_under_their_own_heading() {
        let text = help("xmpp chat enable");
        let (own, connection) = text.split_once("Connection options:").expect(&text);
        assert!(
            own.contains("--bucket") && !own.contains("--socket"),
            "{text}"
        );
        assert!(
            connection.contains("--socket") && !connection.contains("--bucket"),
            "{text}"
        );
    }
}
