//! The options of `xmpp chat enable`, and the settings that result from them.

use std::num::NonZeroU32;
use std::path::PathBuf;

use bytesize::ByteSize;
use clap::{Args, ValueEnum};
use xmpp_node_api::admin::{Chat, PubsubChange, Request, Upload, UploadBucket};
use xmpp_rules::file_retention::FOLLOW_ARCHIVE;

use crate::kept::Kept;
use crate::{Failure, prompt};

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Services to disable.
    #[arg(long, value_name = "SERVICE", value_delimiter = ',')]
    without: Vec<Service>,
    /// Services to enable.
    #[arg(long, value_name = "SERVICE", value_delimiter = ',')]
    with: Vec<Service>,
    /// Number of days to keep archived messages, or `never` to keep them forever [default: never].
    #[arg(long, value_name = "DAYS", value_parser = days)]
    archive_days: Option<Setting<u32>>,
    /// Let --archive-days also end offline messages that are still undelivered [default: true].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    expire_offline: Option<bool>,
    /// Maximum amount of data that a user can store per day, excluding file contents. The value
    /// `default` means 100MiB.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    archive_daily_bytes: Option<Setting<u64>>,
    /// Name that invitations and the web client show, or '' to show the domain.
    #[arg(long, value_name = "NAME", alias = "organisation")]
    organization: Option<String>,
    /// Address or domain that may create publish-subscribe nodes. Can be repeated, and replaces
    /// the list. Pass '' for the default: a domain's users and bridges.
    #[arg(long, value_name = "ADDRESS")]
    pubsub_creator: Option<Vec<String>>,
    /// Skip the confirmation prompt when a shorter retention erases messages or files.
    #[arg(long)]
    pub(super) yes: bool,
    #[command(flatten, next_help_heading = "Files")]
    files: Files,
}

#[derive(Debug, Default, PartialEq, Args)]
struct Files {
    /// Public URL of the HTTPS port, such as `https://chat.example.test:5443`. Required for file
    /// uploads.
    #[arg(long, value_name = "URL")]
    upload_url: Option<String>,
    /// Maximum file size. The value `default` means 64MiB, or 1GiB with an S3 bucket.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    file_bytes: Option<Setting<u64>>,
    /// Daily upload quota per user. The value `default` means ten times the maximum file size.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    daily_bytes: Option<Setting<u64>>,
    /// Maximum total size of all files. The value `default` follows the members' disks. In
    /// PostgreSQL it means 4MiB per user (at least 4GiB), and with an S3 bucket no limit.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    total_bytes: Option<Setting<u64>>,
    /// Number of days to keep uploaded files. The value `default` means as long as a stored
    /// message names the file. Other files then last as long as archives, but at least 30 days.
    #[arg(long, value_name = "DAYS", value_parser = file_days)]
    file_days: Option<u32>,
    /// Store new files in this S3 bucket.
    #[arg(long, value_name = "NAME")]
    bucket: Option<String>,
    /// URL of the S3 endpoint. Both nodes and clients must be able to reach it.
    #[arg(long, value_name = "URL")]
    bucket_endpoint: Option<String>,
    /// Region of the bucket [default: us-east-1].
    #[arg(long, value_name = "REGION")]
    bucket_region: Option<String>,
    /// Key prefix in the bucket, such as chat/files, or '' for none.
    #[arg(long, value_name = "FOLDER")]
    bucket_prefix: Option<String>,
    /// PEM file with the CA of the S3 endpoint, if the nodes do not already trust that CA. Pass ''
    /// to remove it.
    #[arg(long, value_name = "FILE")]
    bucket_ca_file: Option<String>,
    /// S3 access key ID.
    #[arg(long, value_name = "ID", requires = "bucket_secret_file")]
    bucket_key_id: Option<String>,
    /// File with the secret access key, or `-` for standard input.
    #[arg(long, value_name = "FILE")]
    bucket_secret_file: Option<PathBuf>,
    /// Store new files in the database instead of the S3 bucket.
    #[arg(long, conflicts_with_all = ["bucket", "bucket_endpoint", "bucket_region", "bucket_prefix", "bucket_ca_file", "bucket_key_id", "bucket_secret_file"])]
    no_bucket: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Service {
    /// Message history for users and rooms (XEP-0313).
    Archive,
    /// OMEMO, avatars, vCards and bookmarks (XEP-0163).
    Pep,
    /// File uploads (XEP-0363).
    Upload,
    /// Push notifications (XEP-0357).
    Push,
    /// Password changes by users (XEP-0077).
    PasswordChange,
    /// Chat in the browser. It is off unless you enable it.
    WebClient,
    /// Publish-subscribe at pubsub.DOMAIN (XEP-0060). It is off unless you enable it.
    Pubsub,
}

/// The value of an option that can also bring the default back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::commands) struct Setting<T>(pub(in crate::commands) Option<T>);

impl Options {
    /// The settings that follow `before`: all services if none was on, and what the options name.
    /// `upload` has the settings of uploads, also if these are disabled.
    pub(super) fn applied_to(&self, before: Chat, upload: Option<Upload>) -> Result<Chat, Failure> {
        let chat = match is_off(&before) {
            true => Chat {
                archive_days: before.archive_days,
                expire_offline: before.expire_offline,
                archive_daily_bytes: before.archive_daily_bytes,
                upload: upload.clone().filter(|it| !it.url.is_empty()),
                ..Chat::default()
            },
            false => before,
        };
        self.changes_to(chat, upload)
    }

    /// The settings `chat`, with only the changes that the options name.
    pub(super) fn changes_to(
        &self,
        mut chat: Chat,
        upload: Option<Upload>,
    ) -> Result<Chat, Failure> {
        if let Some(both) = self.with.iter().find(|it| self.without.contains(it)) {
            let name = both.to_possible_value().unwrap_or_default();
            return Err(Failure::Usage(format!(
                "{} is listed in both --with and --without",
                name.get_name()
            )));
        }

        for (service, is_on) in [
            (Service::Archive, &mut chat.archive),
            (Service::Pep, &mut chat.pep),
            (Service::Push, &mut chat.push),
            (Service::PasswordChange, &mut chat.password_change),
        ] {
            *is_on = (*is_on || self.with.contains(&service)) && !self.without.contains(&service);
        }
        chat.archive_days = self.archive_days.map_or(chat.archive_days, |it| it.0);
        chat.expire_offline = self.expire_offline.or(chat.expire_offline);
        chat.archive_daily_bytes = self
            .archive_daily_bytes
            .map_or(chat.archive_daily_bytes, |it| it.0);
        let names_files = self.files != Files::default();
        chat.upload = match (self.without.contains(&Service::Upload), names_files) {
            (true, true) => {
                return Err(Failure::Usage(
                    "--without upload cannot be combined with upload options".to_owned(),
                ));
            }
            (true, false) => None,
            (false, false) if !self.with.contains(&Service::Upload) => chat.upload,
            (false, _) => Some(self.files.applied_to(upload.unwrap_or_default())?),
        };
        Ok(chat)
    }

    /// The retention of files, if the options name it.
    pub(super) fn file_days(&self) -> Option<u32> {
        self.files.file_days
    }

    /// The request for the web client and the organisation, if the options name either.
    pub(super) fn web_client(&self) -> Result<Option<Request>, Failure> {
        let is_wanted = self.with.contains(&Service::WebClient);
        let is_named = is_wanted || self.without.contains(&Service::WebClient);
        let request = Request::SetWebClient {
            enabled: is_named.then_some(is_wanted),
            organization: self.organization.clone(),
        };

        match request.validation_error() {
            Some(error) => Err(Failure::Usage(format!("--organization: {}", error.reason))),
            None => Ok((is_named || self.organization.is_some()).then_some(request)),
        }
    }

    /// The change of the publish-subscribe service. A paused one returns unless it is named.
    pub(super) fn pubsub(&self, is_paused: bool) -> PubsubChange {
        let enabled = match self.without.contains(&Service::Pubsub) {
            true => Some(false),
            false => (is_paused || self.with.contains(&Service::Pubsub)).then_some(true),
        };
        let creators = self.pubsub_creator.as_ref();

        PubsubChange {
            enabled,
            paused: None,
            creators: creators.map(|all| all.iter().filter(|it| !it.is_empty()).cloned().collect()),
        }
    }

    /// What is risky about the `upload` settings that these options bring back after uploads were
    /// disabled.
    pub(super) fn kept(&self, upload: &Upload) -> Option<Kept> {
        if self.files == Files::default() && !self.with.contains(&Service::Upload) {
            return Some(Kept::new(
                "users can upload files again",
                "--without upload",
            ));
        }

        let bucket = upload.bucket.as_ref()?;
        let effect = format!("files are stored in the S3 bucket {} again", bucket.name);
        (self.files.bucket.is_none()).then(|| Kept::new(effect, "--no-bucket"))
    }
}

impl Files {
    fn applied_to(&self, before: Upload) -> Result<Upload, Failure> {
        let bucket = self.bucket_after(before.bucket)?;
        let url = self.upload_url.clone().unwrap_or(before.url);
        if url.is_empty() {
            return Err(Failure::Usage(
                "file uploads need --upload-url, such as https://chat.example.test:5443".to_owned(),
            ));
        }
        Ok(Upload {
            url,
            file_bytes: self.file_bytes.map_or(before.file_bytes, |it| it.0),
            daily_bytes: self.daily_bytes.map_or(before.daily_bytes, |it| it.0),
            total_bytes: self.total_bytes.map_or(before.total_bytes, |it| it.0),
            days: self.file_days.unwrap_or(before.days),
            bucket,
        })
    }

    fn bucket_after(&self, before: Option<UploadBucket>) -> Result<Option<UploadBucket>, Failure> {
        let named = [
            &self.bucket,
            &self.bucket_endpoint,
            &self.bucket_region,
            &self.bucket_prefix,
            &self.bucket_ca_file,
        ];
        if named.iter().all(|it| it.is_none()) && self.bucket_secret_file.is_none() {
            return Ok(before.filter(|_| !self.no_bucket));
        }
        let before = before.as_ref();
        let missing = |option: &str| Failure::Usage(format!("an S3 bucket requires {option}"));
        let either = |new: &Option<String>, old: Option<&String>, option| {
            new.as_ref().or(old).cloned().ok_or_else(|| missing(option))
        };
        Ok(Some(UploadBucket {
            name: either(&self.bucket, before.map(|it| &it.name), "--bucket")?,
            endpoint: either(
                &self.bucket_endpoint,
                before.map(|it| &it.endpoint),
                "--bucket-endpoint",
            )?,
            region: self
                .bucket_region
                .clone()
                .or_else(|| before?.region.clone()),
            prefix: match self.bucket_prefix.as_deref() {
                Some("") => None,
                Some(prefix) => Some(prefix.to_owned()),
                None => before.and_then(|it| it.prefix.clone()),
            },
            ca: match self.bucket_ca_file.as_deref() {
                Some("") => None,
                Some(file) => Some(prompt::read_ca(file.as_ref())?),
                None => before.and_then(|it| it.ca.clone()),
            },
            access_key_id: either(
                &self.bucket_key_id,
                before.map(|it| &it.access_key_id),
                "--bucket-key-id",
            )?,
            // A node shows an empty key, and keeps its own when it gets that back.
            secret_access_key: match (&self.bucket_secret_file, before) {
                (Some(file), _) => prompt::read_secret(file)?,
                (None, Some(before)) => before.secret_access_key.clone(),
                (None, None) => return Err(missing("--bucket-secret-file")),
            },
        }))
    }
}

/// No service, but the same retention, so that what is stored is erased when it would have been.
pub(super) const fn all_off(before: &Chat) -> Chat {
    Chat {
        archive: false,
        archive_days: before.archive_days,
        expire_offline: before.expire_offline,
        archive_daily_bytes: before.archive_daily_bytes,
        pep: false,
        upload: None,
        push: false,
        password_change: false,
    }
}

pub(super) fn is_off(chat: &Chat) -> bool {
    *chat == all_off(chat)
}

pub(in crate::commands) fn days(text: &str) -> Result<Setting<u32>, &'static str> {
    let days = (text != "never").then(|| text.parse()).transpose();
    days.map(Setting)
        .map_err(|_| "must be a number of days, or `never`")
}

fn file_days(text: &str) -> Result<u32, &'static str> {
    match text {
        "default" => Ok(FOLLOW_ARCHIVE),
        _ => (text.parse().map(NonZeroU32::get))
            .map_err(|_| "must be a number of days from 1 on, or `default`"),
    }
}

fn size(text: &str) -> Result<Setting<u64>, &'static str> {
    let size = (text != "default")
        .then(|| text.parse::<ByteSize>())
        .transpose();
    size.map(|size| Setting(size.map(|it| it.0)))
        .map_err(|_| "must be a size such as 50MiB, or `default`")
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::commands::chat::ChatCommand;
    use crate::commands::{Cli, Command};

    fn enable(before: &Chat, options: &str) -> Result<Chat, String> {
        enable_with(before, before.upload.clone(), options)
    }

    fn enable_with(before: &Chat, upload: Option<Upload>, options: &str) -> Result<Chat, String> {
        let words = format!("xmpp chat enable {options}");
        match Cli::try_parse_from(words.split_whitespace())
            .expect(options)
            .command
        {
            Some(Command::Chat(ChatCommand::Enable(options))) => options
                .applied_to(before.clone(), upload)
                .map_err(|it| it.as_error().message),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn the_first_run_switches_all_on_and_a_second_changes_only_what_it_names() {
        let off = all_off(&Chat::default());
        assert_eq!(enable(&off, ""), Ok(Chat::default()));
        let first = enable(
            &off,
            "--without push,pep --archive-days 90 --archive-daily-bytes 1GiB --upload-url https://a.test --file-bytes 1MiB",
        )
        .expect("valid");
        assert_eq!(enable(&first, "").as_ref(), Ok(&first));
        let second = enable(&first, "--with pep --file-days 7").expect("valid");
        let upload = Upload {
            url: "https://a.test".to_owned(),
            file_bytes: Some(1 << 20),
            days: 7,
            ..Upload::default()
        };
        assert_eq!(
            second,
            Chat {
                push: false,
                archive_days: Some(90),
                archive_daily_bytes: Some(1 << 30),
                upload: Some(upload),
                ..Chat::default()
            }
        );
        assert_eq!(
            enable(
                &second,
                "--with push --without upload --archive-days never --archive-daily-bytes default"
            ),
            Ok(Chat::default())
        );
        assert_eq!(
            enable(&all_off(&second), "").map(|it| it.archive_days),
            Ok(Some(90))
        );
    }

    #[test]
    fn disabled_uploads_come_back_with_their_settings() {
        let kept = Upload {
            url: "https://a.test".to_owned(),
            days: 3650,
            ..Upload::default()
        };
        let (off, others_on) = (all_off(&Chat::default()), Chat::default());
        for (before, options, is_enabled) in [
            (&off, "", true),
            (&off, "--upload-url https://a.test", true),
            (&off, "--without upload", false),
            (&others_on, "--with upload", true),
            (&others_on, "--archive-days 9", false),
        ] {
            let after = enable_with(before, Some(kept.clone()), options).expect(options);
            assert_eq!(after.upload, is_enabled.then(|| kept.clone()), "{options}");
        }
    }

    #[test]
    fn options_that_contradict_each_other_or_lack_another_are_named() {
        for (options, fault) in [
            ("--with pep --without pep", "pep is listed in both"),
            ("--with upload", "need --upload-url"),
            ("--file-days 3", "need --upload-url"),
            ("--without upload --file-days 3", "cannot be combined"),
            (
                "--upload-url https://a.test --bucket b",
                "requires --bucket-endpoint",
            ),
        ] {
            let said = enable(&Chat::default(), options).expect_err(options);
            assert!(said.contains(fault), "{said}");
        }
    }
}
