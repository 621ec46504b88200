//! Errors of requests to the API server.

/// Why a request to the API server failed.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// The API server refused the request, or was not reached.
    #[error("{verb} {kind} {name}: {}", describe(.error))]
    Kube {
        /// The verb of the request.
        verb: &'static str,
        /// Kind of the object.
        kind: String,
        /// Name of the object.
        name: String,
        /// The cause.
        error: Box<kube::Error>,
    },
    /// An object of that name exists, and does not belong to the cluster.
    #[error(
        "{kind} {name} exists and does not belong to this XmppCluster: delete or rename it, or use a \
         different name for the XmppCluster"
    )]
    Taken {
        /// The object's kind.
        kind: String,
        /// The object's name.
        name: String,
    },
}

impl ApiError {
    /// The object was changed, created or deleted in the meantime, so the next reconciliation will
    /// see another state.
    pub fn is_race(&self) -> bool {
        let Self::Kube { error, .. } = self else {
            return false;
        };
        let kube::Error::Api(status) = &**error else {
            return false;
        };
        status.is_conflict() || status.is_already_exists() || status.is_not_found()
    }

    /// There is no such object, or no such kind.
    pub fn is_missing(&self) -> bool {
        match self {
            Self::Taken { .. } => false,
            Self::Kube { error, .. } => {
                matches!(&**error, kube::Error::Api(status) if status.code == 404)
            }
        }
    }

    /// The API server does not accept the object as it is, or the object is not the cluster's.
    /// Other objects may be accepted.
    pub fn is_refusal(&self) -> bool {
        match self {
            Self::Taken { .. } => true,
            Self::Kube { error, .. } => {
                matches!(&**error, kube::Error::Api(status) if matches!(status.code, 400 | 403 | 422))
            }
        }
    }

    /// The reason in one word, for conditions.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Taken { .. } => "NameConflict",
            Self::Kube { error, .. } => match &**error {
                kube::Error::Api(status) => match status.code {
                    403 => "Forbidden",
                    409 => "Conflict",
                    422 => "Invalid",
                    _ => "ApiError",
                },
                _ => "ApiUnreachable",
            },
        }
    }
}

/// Describes the error of a request.
pub(super) fn failed(
    verb: &'static str,
    kind: &str,
    name: &str,
) -> impl FnOnce(kube::Error) -> ApiError {
    let kind = kind.to_owned();
    let name = name.to_owned();
    move |error| ApiError::Kube {
        verb,
        kind,
        name,
        error: Box::new(error),
    }
}

/// Whether a server-side apply has a field that the CRD lacks. Kubernetes has no code for that.
pub(super) fn is_undeclared_field(error: &kube::Error) -> bool {
    describe(error).contains("field not declared in schema")
}

fn describe(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => status.message.clone(),
        other => other.to_string(),
    }
}
