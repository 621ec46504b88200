//! Constructors for the parts that several Kubernetes objects have in common. Pure.
//!
//! `None` and a default value such as `Some(false)` mean the same to Kubernetes, but give different
//! hashes. Exchanging one for the other rewrites objects, and makes pods outdated.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{
    ConfigMap, ConfigMapVolumeSource, ContainerPort, EnvVar, EnvVarSource, HTTPGetAction,
    KeyToPath, ObjectFieldSelector, PersistentVolumeClaim, PersistentVolumeClaimSpec, Probe,
    SecretVolumeSource, Service, ServicePort, ServiceSpec, Volume, VolumeMount,
    VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;

use crate::api::Object;

/// Labels, annotations, or the data of a ConfigMap.
pub(crate) type StringMap = BTreeMap<String, String>;

pub(crate) fn string_map(entries: &[(&str, &str)]) -> StringMap {
    let mut map = StringMap::new();
    for &(key, value) in entries {
        map.insert(key.to_owned(), value.to_owned());
    }
    map
}

pub(crate) fn strings(items: &[&str]) -> Vec<String> {
    items.iter().map(|&it| it.to_owned()).collect()
}

pub(crate) fn quantities(entries: &[(&str, &str)]) -> BTreeMap<String, Quantity> {
    let mut map = BTreeMap::new();
    for &(resource, amount) in entries {
        map.insert(resource.to_owned(), Quantity(amount.to_owned()));
    }
    map
}

pub(crate) fn selector(labels: StringMap) -> LabelSelector {
    LabelSelector {
        match_labels: Some(labels),
        match_expressions: None,
    }
}

pub(crate) fn config_map(metadata: ObjectMeta, data: StringMap) -> Object {
    Object::new(&ConfigMap {
        metadata,
        data: Some(data),
        ..Default::default()
    })
}

pub(crate) fn service(metadata: ObjectMeta, spec: ServiceSpec) -> Object {
    Object::new(&Service {
        metadata,
        spec: Some(spec),
        status: None,
    })
}

/// A TCP port that leads to the same port of the pods.
pub(crate) fn service_port(name: &str, number: u16) -> ServicePort {
    ServicePort {
        name: Some(name.to_owned()),
        port: number.into(),
        protocol: Some("TCP".to_owned()),
        target_port: Some(IntOrString::Int(number.into())),
        ..Default::default()
    }
}

/// The claim of a volume that one Node mounts at a time.
pub(crate) fn claim(
    metadata: ObjectMeta,
    size: &str,
    class: Option<String>,
) -> PersistentVolumeClaim {
    let spec = PersistentVolumeClaimSpec {
        access_modes: Some(strings(&["ReadWriteOnce"])),
        resources: Some(VolumeResourceRequirements {
            requests: Some(quantities(&[("storage", size)])),
            limits: None,
        }),
        storage_class_name: class,
        ..Default::default()
    };
    PersistentVolumeClaim {
        metadata,
        spec: Some(spec),
        status: None,
    }
}

pub(crate) fn container_port(name: &str, number: u16) -> ContainerPort {
    ContainerPort {
        name: Some(name.to_owned()),
        container_port: number.into(),
        protocol: Some("TCP".to_owned()),
        ..Default::default()
    }
}

pub(crate) fn http_probe(port: &str, path: &str, period_seconds: i32, failures: i32) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::String(port.to_owned()),
            ..Default::default()
        }),
        period_seconds: Some(period_seconds),
        timeout_seconds: Some(2),
        failure_threshold: Some(failures),
        ..Default::default()
    }
}

pub(crate) fn env(name: &str, value: &str) -> EnvVar {
    EnvVar {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        value_from: None,
    }
}

/// A variable whose value is a field of the pod.
pub(crate) fn env_from_field(name: &str, path: &str, api_version: Option<&str>) -> EnvVar {
    let field = ObjectFieldSelector {
        api_version: api_version.map(str::to_owned),
        field_path: path.to_owned(),
    };
    EnvVar {
        name: name.to_owned(),
        value: None,
        value_from: Some(EnvVarSource {
            field_ref: Some(field),
            ..Default::default()
        }),
    }
}

/// A volume with these `items` of a Secret, or with all its keys. Only the owner and the group of
/// the files may read them.
pub(crate) fn secret_volume(name: &str, secret: &str, items: Option<Vec<KeyToPath>>) -> Volume {
    Volume {
        name: name.to_owned(),
        secret: Some(SecretVolumeSource {
            secret_name: Some(secret.to_owned()),
            items,
            default_mode: Some(0o440),
            optional: None,
        }),
        ..Default::default()
    }
}

/// A volume with these `items` of a ConfigMap, or with all its keys.
pub(crate) fn config_map_volume(name: &str, map: &str, items: Option<Vec<KeyToPath>>) -> Volume {
    Volume {
        name: name.to_owned(),
        config_map: Some(ConfigMapVolumeSource {
            name: map.to_owned(),
            items,
            ..Default::default()
        }),
        ..Default::default()
    }
}

pub(crate) fn mount(volume: &str, path: &str) -> VolumeMount {
    VolumeMount {
        name: volume.to_owned(),
        mount_path: path.to_owned(),
        ..Default::default()
    }
}

pub(crate) fn read_only_mount(volume: &str, path: &str) -> VolumeMount {
    VolumeMount {
        read_only: Some(true),
        ..mount(volume, path)
    }
}
