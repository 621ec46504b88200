//! Finds out which releases the members run, and whether one is too old for this operator. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::PodSpec;
use xmpp_node_api::version::{Release, TooOld};

use super::Pod;
use crate::api::Object;
use crate::model::cluster::Cluster;
use crate::model::names::CONTAINER;
use crate::model::{Record, release};
use crate::observe::Observed;

/// The releases of a cluster's members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Releases {
    /// The release that members have reported for each image.
    pub reported: BTreeMap<String, Release>,
    /// The release of each pod that may still run, by its name.
    pub of_pods: BTreeMap<String, Option<Release>>,
    /// The oldest member, if it is older than the previous release. A member without a pod counts
    /// with the image that it would get.
    pub too_old: Option<TooOld>,
}

impl Releases {
    /// The release in an image, if members have reported it or the tag names it.
    pub fn of_image(&self, image: &str) -> Option<Release> {
        let reported = self.reported.get(image).copied();
        reported.or_else(|| release::of_image(image))
    }

    pub(super) fn judge(
        cluster: &Cluster,
        observed: &Observed,
        pods: &[Pod],
        now: Timestamp,
    ) -> Self {
        let mut images = BTreeMap::new();
        for pod in &observed.pods {
            // A pod on a lost Node outlasts its grace period, and never starts again.
            let deadline = pod.metadata.deletion_timestamp.as_ref();
            if deadline.is_none_or(|it| it.0 >= now) {
                images.extend(pod.metadata.name.clone().zip(image(pod.spec.as_ref())));
            }
        }

        // A tag may have got another image meanwhile, and then the oldest release counts.
        let mut releases = Self::default();
        for pod in pods {
            let node = pod.node.as_ref();
            let release = node.and_then(|it| Release::of_version(&it.version));
            if let Some((image, release)) = images.get(&pod.name).zip(release) {
                let known = releases.reported.entry((*image).to_owned());
                let known = known.or_insert(release);
                *known = release.min(*known);
            }
        }

        let recorded = observed.recorded(cluster, Record::RELEASE_KEY);
        if let Some((release, image)) = recorded.and_then(|it| it.split_once(' '))
            && let Some(release) = Release::of_version(release)
        {
            releases.reported.entry(image.to_owned()).or_insert(release);
        }

        let of_pods = images.into_iter();
        releases.of_pods = of_pods
            .map(|(pod, image)| (pod, releases.of_image(image)))
            .collect();

        let template = image(observed.stateful_set(cluster).and_then(Object::pod_spec));
        let template = template.or_else(|| observed.recorded(cluster, Record::IMAGE_KEY));
        let next = (
            cluster.names.pod(0),
            template.and_then(|it| releases.of_image(it)),
        );

        let all = releases.of_pods.clone().into_iter().chain([next]);
        releases.too_old = all
            .filter_map(|(member, release)| Some((release?, member)))
            .min()
            .filter(|(release, _)| release.is_too_old())
            .map(|(release, member)| TooOld { member, release });
        releases
    }
}

fn image(pod: Option<&PodSpec>) -> Option<&str> {
    let node = pod?.containers.iter().find(|it| it.name == CONTAINER);
    node?.image.as_deref()
}
