//! The requests and limits of a container, in the form of Kubernetes' `ResourceRequirements`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use super::XmppClusterSpec;
use crate::model::quantity;

type Amounts = BTreeMap<String, Quantity>;

/// The resources of a container, as Kubernetes quantities.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ResourcesSpec {
    /// The resources that are reserved for the container. The names are those of `limits`.
    pub requests: Option<Quantities>,
    /// The most that the container may use: `cpu`, `memory`, `ephemeral-storage`,
    /// `hugepages-<size>`, or an extended resource such as `example.com/device`.
    pub limits: Option<Quantities>,
}

/// Quantities by the name of their resource.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true, "maxProperties" = 16))]
pub struct Quantities {
    /// CPU, such as `1`, `0.5` or `500m`.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::cores")]
    pub cpu: Option<String>,
    /// Memory, such as `256Mi`.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub memory: Option<String>,
    /// Space on the Kubernetes node for logs and temporary files, such as `1Gi`.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub ephemeral_storage: Option<String>,
    /// Huge pages and extended resources, which the API server does not check.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}

impl ResourcesSpec {
    /// Adds the resources that a container does not have yet.
    pub fn add_to(&self, container: &mut ResourceRequirements) {
        for (given, all) in [
            (&self.requests, &mut container.requests),
            (&self.limits, &mut container.limits),
        ] {
            for (name, amount) in given.iter().flat_map(Quantities::amounts) {
                all.get_or_insert_default().entry(name).or_insert(amount);
            }
        }
    }

    /// Takes a container's spelling of each equal quantity. Kubernetes would replace a pod whose
    /// `1Gi` has become `1073741824`.
    pub fn spell_like(&mut self, container: &ResourceRequirements) {
        for (given, present) in [
            (&mut self.requests, &container.requests),
            (&mut self.limits, &container.limits),
        ] {
            if let (Some(given), Some(present)) = (given, present) {
                given.spell_like(present);
            }
        }
    }

    /// The first field for which Kubernetes would refuse a pod, and why.
    fn problem(&self) -> Option<String> {
        let [requests, limits] = [&self.requests, &self.limits]
            .map(|it| it.as_ref().map(Quantities::amounts).unwrap_or_default());
        for (list, amounts) in [("requests", &requests), ("limits", &limits)] {
            for (name, amount) in amounts {
                if let Some(problem) = entry_problem(name, &amount.0) {
                    return Some(format!("{list}.{name:.317}: {problem}"));
                }
            }
        }

        requests.iter().find_map(|(name, request)| {
            let request = quantity(&request.0);
            let limit = limits.get(name).and_then(|it| quantity(&it.0));
            if !STANDARD.contains(&name.as_str()) && request != limit {
                return Some(format!(
                    "requests.{name}: set limits.{name} to the same value"
                ));
            }
            (limit.is_some() && request > limit)
                .then(|| format!("requests.{name}: must be less than or equal to limits.{name}"))
        })
    }
}

impl Quantities {
    fn amounts(&self) -> Amounts {
        let standard = [&self.cpu, &self.memory, &self.ephemeral_storage];
        let standard = STANDARD.into_iter().zip(standard.map(Clone::clone));
        let other = self.other.iter().map(|(name, amount)| {
            let text = match amount {
                Value::Null => None,
                Value::String(text) => Some(text.clone()),
                number => Some(number.to_string()),
            };
            (name.as_str(), text)
        });

        other
            .chain(standard)
            .filter_map(|(name, text)| Some((name.to_owned(), Quantity(text?))))
            .collect()
    }

    fn spell_like(&mut self, present: &Amounts) {
        for (name, given) in self.amounts() {
            let is_same = |it: &&Quantity| **it != given && quantity(&it.0) == quantity(&given.0);
            let Some(Quantity(text)) = present.get(&name).filter(is_same).cloned() else {
                continue;
            };

            match name.as_str() {
                "cpu" => self.cpu = Some(text),
                "memory" => self.memory = Some(text),
                "ephemeral-storage" => self.ephemeral_storage = Some(text),
                _ => drop(self.other.insert(name, text.into())),
            }
        }
    }
}

impl XmppClusterSpec {
    /// Why Kubernetes would refuse the members' pods. It may accept their StatefulSet all the same,
    /// and a restarted member would then not return.
    pub fn resources_problem(&self) -> Option<String> {
        let problem = self.resources.as_ref()?.problem()?;
        Some(format!("spec.resources.{problem}"))
    }

    /// Why Kubernetes would refuse the pods of Jobs.
    pub fn job_resources_problem(&self) -> Option<String> {
        let problem = self.job_template.as_ref()?.resources.as_ref()?.problem()?;
        Some(format!("spec.jobTemplate.resources.{problem}"))
    }
}

fn entry_problem(name: &str, amount: &str) -> Option<&'static str> {
    let Some(amount) = quantity(amount) else {
        return Some("must be a quantity, such as 2 or 1Gi");
    };
    let page = name.strip_prefix("hugepages-").and_then(quantity);

    if STANDARD.contains(&name) {
        None
    } else if let Some(page) = page.filter(|it| *it > 0) {
        (amount % page != 0).then_some("must be a multiple of the page size")
    } else if is_extended(name) {
        (amount % 1000 != 0).then_some("must be a whole number")
    } else {
        Some(
            "containers have no such resource: use cpu, memory, ephemeral-storage, \
             hugepages-<size> or <domain>/<name>",
        )
    }
}

fn is_extended(name: &str) -> bool {
    let is_word = |word: &str, marks: &str| {
        (1..=63).contains(&word.len())
            && word.trim_matches(|c| marks.contains(c)) == word
            && word
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || marks.contains(c))
    };

    name.split_once('/').is_some_and(|(domain, name)| {
        is_word(name, "-_.")
            && domain.len() <= 244
            && !domain.starts_with("requests.")
            && !domain.contains(char::is_uppercase)
            && domain.split('.').all(|it| is_word(it, "-"))
    })
}

/// The resources whose request may be below their limit.
const STANDARD: [&str; 3] = ["cpu", "memory", "ephemeral-storage"];
