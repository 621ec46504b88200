//! Kubernetes' own forms mean the same as the released ones.

use super::*;

fn spec(field: &str, yaml: &str) -> Result<XmppClusterSpec, String> {
    let value = serde_saphyr::from_str(yaml).expect("YAML");
    let mut resource = with(&[(&format!("/spec/{field}"), value)]);
    if let Some(fault) = faults(&resource, None).pop() {
        return Err(fault);
    }

    let spec: XmppClusterSpec = serde_json::from_value(resource["spec"].take()).expect("a spec");
    let problem = spec
        .resources_problem()
        .or_else(|| spec.job_resources_problem());
    problem.map_or(Ok(spec), Err)
}

#[test]
fn both_spellings_give_the_same_spec() {
    let bytes = ("1073741824", "'1073741824'");
    for (field, yaml, (new, released)) in [
        ("resources", "{requests: {cpu: X}}", ("0.5", "'0.5'")),
        (
            "jobTemplate",
            "{resources: {limits: {cpu: X}}}",
            ("1", "'1'"),
        ),
        (
            "resources",
            "{limits: {memory: X, ephemeral-storage: X, cpu: null}}",
            bytes,
        ),
        ("storage", "{size: X}", bytes),
        ("limits", "{budgets: {roster: X}}", bytes),
        (
            "chat",
            "{archiveDailySize: X, upload: {fileSize: X, dailySize: X, totalSize: X}}",
            bytes,
        ),
        (
            "backup",
            "{schedule: '@daily', passphraseRef: {name: a}, volume: {size: X}}",
            bytes,
        ),
        ("expose", "{type: X}", ("None", "none")),
        ("expose", "{type: X}", ("NodePort", "nodePort")),
        (
            "expose",
            "{type: X, clientService: {type: X}}",
            ("LoadBalancer", "loadBalancer"),
        ),
        (
            "clients",
            "{enabled: true, relays: [{type: stun, host: a, transport: X}]}",
            ("UDP", "udp"),
        ),
    ] {
        let [new, released] =
            [new, released].map(|it| spec(field, &yaml.replace('X', it)).expect(yaml));
        assert_eq!(new, released);
    }
}

#[test]
fn what_kubernetes_would_refuse_in_a_pod_is_refused() {
    for (yaml, words) in [
        ("{limits: {cpu: -1}}", "at least"),
        ("{limits: {cpu: true}}", "must not validate"),
        ("{limits: {memory: 512m}}", "must match"),
        (
            "{limits: {memroy: 1Gi}}",
            "spec.resources.limits.memroy: containers have no such",
        ),
        ("{limits: {Example.test/card: 1}}", "no such resource"),
        ("{limits: {example.test/card: [1]}}", "must be a quantity"),
        ("{limits: {example.test/card: 0.5}}", "whole number"),
        ("{limits: {hugepages-2Mi: 3Mi}}", "page size"),
        ("{requests: {example.test/card: 1}}", "same value"),
        ("{requests: {cpu: 2}, limits: {cpu: 1500m}}", "less than"),
    ] {
        let problem = spec("resources", yaml).expect_err(yaml);
        assert!(problem.contains(words), "{problem}");
        assert!(spec("jobTemplate", &format!("{{resources: {yaml}}}")).is_err());
    }
}

#[test]
fn selectors_match_as_in_kubernetes() {
    let labels = [("team".to_owned(), "a".to_owned())].into();
    for (requirement, expected) in [
        ("key: team, operator: In, values: [a]", Some(true)),
        ("key: team, operator: NotIn, values: [a]", Some(false)),
        ("key: tier, operator: In, values: [a]", Some(false)),
        ("key: tier, operator: NotIn, values: [a]", Some(true)),
        ("key: team, operator: Exists", Some(true)),
        ("key: team, operator: DoesNotExist", Some(false)),
        ("key: team, operator: NotIn", None),
    ] {
        let yaml = format!("namespaceSelector: {{matchExpressions: [{{{requirement}}}]}}");
        let spec = spec("bridgeResources", &yaml).ok();
        let matches = spec.and_then(|it| Some(it.bridge_selector()?.matches(&labels)));
        assert_eq!(matches, expected, "{requirement}");
    }
}

#[test]
fn descriptions_have_whole_sentences_and_name_the_choices() {
    assert!(!SCHEMA.to_string().replace(r"\n\n", "").contains(r"\n"));

    let fields = &SCHEMA["properties"]["spec"]["properties"]["applications"]["items"]["properties"];
    assert!(
        fields["scopes"]["description"]
            .to_string()
            .contains("`send_as`")
    );
    for name in xmpp_node_api::admin::EVENT_TYPES {
        assert!(
            fields["events"]["description"].to_string().contains(name),
            "{name}"
        );
    }
}
