//! Counts the requests of applications. The metric appears with the first request.

use std::fmt;
use std::sync::{Arc, OnceLock};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;

/// Counts the requests of applications.
#[derive(Clone, Debug, Default)]
pub struct ApiMetrics(Arc<OnceLock<Family<Request, Counter>>>);

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct Request {
    application: String,
    request: &'static str,
    code: u16,
}

impl ApiMetrics {
    /// Counts an answer. A request without a valid token has no application.
    pub fn answered(&self, application: Option<&str>, request: &'static str, code: u16) {
        let application = application.unwrap_or_default().to_owned();
        let requests = self.0.get_or_init(Family::default);
        requests
            .get_or_create(&Request {
                application,
                request,
                code,
            })
            .inc();
    }
}

impl Collector for ApiMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(requests) = self.0.get() else {
            return Ok(());
        };

        let help = "Requests of applications, by application, request and status.";
        requests.encode(encoder.encode_descriptor(
            "api_requests",
            help,
            None,
            requests.metric_type(),
        )?)
    }
}
