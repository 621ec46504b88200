//! The settings of uploads as they were last given. They stay while uploads are disabled.

use xmpp_core::modules::erasure;
use xmpp_core::modules::store::Content;
use xmpp_core::modules::upload::{DEFAULT_QUOTA, Settings, total_bytes, uploads};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{Secret, Upload, UploadLimits, UploadState};
use xmpp_rules::file_retention;

use super::state::Reader;
use crate::ports::upload::bucket::unseal_with_style;

pub(super) fn upload_state(state: &Reader) -> UploadState {
    let router = state.router();
    let mut settings = last_upload_settings(state, &router);
    if let Some(bucket) = settings.as_mut().and_then(|it| it.bucket.as_mut()) {
        bucket.secret_access_key = Secret::new(String::new());
    }

    let limits = uploads(&router).settings().map(|it| UploadLimits {
        file_bytes: it.file_bytes,
        daily_bytes: it.daily_bytes,
        total_bytes: Some(total_bytes(&router, it)).filter(|it| *it != u64::MAX),
    });
    UploadState {
        enabled: limits.is_some(),
        settings,
        limits,
    }
}

/// The last settings of uploads, with the key of the bucket.
pub(super) fn last_upload_settings(state: &Reader, router: &Router) -> Option<Upload> {
    let files = uploads(router);
    let settings = files.last_settings()?;
    let unseal = |sealed: &[u8]| Some(unseal_with_style(&*state.sealing_key().ok()?, sealed)?.0);
    // Below level 6, disabling drops the sealed settings. Those of a bucket stay while it has
    // files.
    let given = match (
        settings.sealed.is_empty(),
        settings.has_bucket,
        files.bucket(),
    ) {
        (false, ..) => unseal(&settings.sealed)?,
        (true, true, Some(sealed)) => unseal(sealed)?,
        (true, true, None) => Upload::default(),
        (true, false, _) => without_bucket(settings),
    };
    let days = match files.follows_archive() {
        true => file_retention::FOLLOW_ARCHIVE,
        false => settings.days,
    };
    Some(Upload {
        // An erasure changes the retention without the sealed settings.
        days: erasure::pending_retention(router, Content::Files).unwrap_or(days),
        ..given
    })
}

/// The settings that lead to these limits. A limit that equals its default counts as not given.
fn without_bucket(settings: &Settings) -> Upload {
    let mut upload = Upload {
        url: settings.url.clone(),
        ..Upload::default()
    };
    upload.file_bytes = Some(settings.file_bytes).filter(|it| *it != upload.file_limit());
    upload.daily_bytes = Some(settings.daily_bytes).filter(|it| *it != upload.daily_limit());
    upload.total_bytes = Some(settings.total_bytes)
        .filter(|it| *it != DEFAULT_QUOTA && Some(*it) != upload.total_limit());
    upload
}
