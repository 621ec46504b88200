//! The part of the requests about chat that concerns files. The settings are sealed as a whole, and
//! shown without the key of the bucket.

use std::time::Duration;

use tokio::time::timeout;
use xmpp_base::security::sealing;
use xmpp_core::modules::upload::{Command, Keys, Settings, uploads};
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AdminError, Upload, UploadBucket};
use xmpp_node_api::wire_text::TIMED_OUT;
use xmpp_rules::file_retention;
use zeroize::Zeroizing;

use super::state::Reader;
use super::upload_state::last_upload_settings;
use crate::ports::upload::bucket::style::{self, Style};
use crate::ports::upload::bucket::{Bucket, SEALED_FOR, unseal_with_style};
use crate::ports::upload::limits::limits_of;

/// The time for all requests that try a bucket.
const PROBE_TIMEOUT: Duration = Duration::from_secs(20);
/// The time for asking whether a bucket has files.
const LISTING_TIMEOUT: Duration = Duration::from_secs(4);

/// The command that makes these the settings, unless they are that already. A bucket that is
/// not in use is tried first. An empty key stands for the last one.
pub(super) async fn upload_command(
    state: &Reader,
    wanted: Option<&Upload>,
) -> Result<Option<Command>, AdminError> {
    let (old, old_style, old_limits, level) = {
        let router = state.router();
        let sealed = uploads(&router).bucket();
        (
            last_upload_settings(state, &router),
            sealed.and_then(|it| unseal_with_style(&*state.sealing_key().ok()?, it)?.1),
            uploads(&router).settings().map(Settings::limits),
            router.level(),
        )
    };
    let is_on = old_limits.is_some();
    let Some(mut new) = wanted.cloned() else {
        return Ok(is_on.then_some(Command::Stop));
    };
    if new.own_days().is_none() && level < Level::FILES_FOLLOW_ARCHIVE {
        let kept = old.as_ref().map_or(0, |it| it.days);
        new.days = kept.max(file_retention::EARLIER_DEFAULT_DAYS);
    }

    let old_bucket = old.as_ref().and_then(|it| it.bucket.as_ref());
    let mut style = old_style.filter(|_| new.bucket.is_some());
    if let Some(bucket) = &mut new.bucket {
        if bucket.prefix.is_some() || bucket.ca.is_some() {
            let allowed = state.require_level(Level::BUCKET_OPTIONS);
            allowed.map_err(|mut error| {
                let subject = "upload.bucket: a prefix or a CA cannot be used yet: ";
                error.message.insert_str(0, subject);
                error
            })?;
        }
        keep_secret(bucket, old_bucket)?;
        if !is_on || old_bucket != Some(bucket) {
            style = probe(bucket, level).await?;
            require_copied_files(state, bucket, style).await?;
        }
    }
    let limits = limits_of(&new, level);
    // The limits are compared too, because equal settings may be stored with other defaults.
    if old_limits == Some(limits) && old.as_ref() == Some(&new) {
        return Ok(None);
    }
    let key = state.sealing_key()?;
    let text = Zeroizing::new(style::encode(&new, style).map_err(AdminError::internal)?);
    let settings = Settings {
        url: new.url.trim_end_matches('/').to_owned(),
        file_bytes: limits.file_bytes,
        daily_bytes: limits.daily_bytes,
        total_bytes: limits.total_bytes,
        days: new.days,
        has_bucket: new.bucket.is_some(),
        sealed: key.seal(SEALED_FOR, &text).map_err(AdminError::internal)?,
    };
    Ok(Some(Command::Set(settings, Keys(random()?))))
}

/// Refuses a location that has none of the files, because all their links would lead there. A
/// former bucket that does not answer cannot be copied, and must not keep uploads from working.
async fn require_copied_files(
    state: &Reader,
    new: &UploadBucket,
    style: Option<Style>,
) -> Result<(), AdminError> {
    let former = {
        let router = state.router();
        let files = uploads(&router);
        // The files of a restored copy are those of its original, which it may leave behind.
        let has_own_files = files.bytes(true) > 0 && files.held_deletions().is_none();
        let sealed = files.bucket().filter(|_| has_own_files);
        let opened = sealed.and_then(|it| unseal_with_style(&*state.sealing_key().ok()?, it));
        opened.zip(files.keys())
    };
    let Some((
        (
            Upload {
                bucket: Some(old), ..
            },
            old_style,
        ),
        keys,
    )) = former
    else {
        return Ok(());
    };

    let root = keys.root();
    let has_files = async |settings, style| {
        let bucket = Bucket::new(settings, style).ok()?;
        let listed = timeout(LISTING_TIMEOUT, bucket.list(&root))
            .await
            .ok()?
            .ok()?;
        Some(!listed.is_empty())
    };
    if has_files(new, style).await == Some(false) && has_files(&old, old_style).await == Some(true)
    {
        let text = format!(
            "upload.bucket: the new location has none of the files in {}, so their links would stop working",
            old.name
        );
        return Err(AdminError::conflict(text).with_fix(format!(
            "copy the folder {root} to the new location first; to give the files up, delete that folder"
        )));
    }
    Ok(())
}

fn keep_secret(new: &mut UploadBucket, old: Option<&UploadBucket>) -> Result<(), AdminError> {
    if new.secret_access_key.expose().is_empty() {
        let old = old
            .filter(|it| it.access_key_id == new.access_key_id)
            .ok_or_else(|| {
                AdminError::invalid("upload.bucket.secret_access_key: must not be empty")
                    .with_fix("specify the secret key for this access_key_id")
            })?;
        new.secret_access_key = old.secret_access_key.clone();
    }
    Ok(())
}

/// Tries a bucket, and returns the style of its URLs if that is not the likely one.
async fn probe(settings: &UploadBucket, level: Level) -> Result<Option<Style>, AdminError> {
    let key = format!("xmpp-upload/probe-{:032x}", random()?);
    let alternative = Style::alternative(settings).filter(|_| level >= Level::BUCKET_STYLE);
    let both = async {
        let Err(first) = Bucket::new(settings, None)?.probe(&key).await else {
            return Ok(None);
        };
        if alternative.is_none() {
            return Err(first);
        }

        match Bucket::new(settings, alternative)?.probe(&key).await {
            Ok(()) => Ok(alternative),
            Err(second) if second == first => Err(first),
            Err(second) => Err(format!(
                "{first}; with the other addressing style, {second}"
            )),
        }
    };

    let tried = timeout(PROBE_TIMEOUT, both).await;
    let tried = tried.unwrap_or_else(|_| Err(format!("the bucket test {TIMED_OUT}")));
    tried.map_err(|fault| {
        let message = format!("upload.bucket: {} at {} cannot be used: {fault}", settings.name, settings.endpoint);
        AdminError::invalid(message).with_fix(
            "check the endpoint, name, region, CA and access key; the S3 bucket must be private, and the key needs put, get, list and delete permissions under [prefix/]xmpp-upload/",
        )
    })
}

fn random() -> Result<u128, AdminError> {
    sealing::random()
        .map(u128::from_le_bytes)
        .map_err(AdminError::internal)
}
