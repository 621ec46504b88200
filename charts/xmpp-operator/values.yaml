# All chart values and their defaults. values.schema.json rejects unknown values.

# For a parent chart whose dependency has `condition: xmpp-operator.enabled`.
enabled: true

# Values that a parent chart shares. This chart uses global.imageRegistry and global.imagePullSecrets.
global: {}

# Objects are named <release>-xmpp-operator. nameOverride replaces the second part, and fullnameOverride the whole name.
nameOverride: ""
fullnameOverride: ""

# Labels for the objects of the chart and of `helm test`, and for the operator's Lease and RoleBindings. They cannot replace
# app.kubernetes.io/name and app.kubernetes.io/instance. The objects of a cluster get theirs from its spec.commonMetadata.
commonLabels: {}

# Number of operator replicas. One replica holds the leader Lease; the others are on standby.
replicas: 2

# Registry for the xmpp-operator and xmpp-node images, optionally with a path, such as registry.example.test/calls.
# With `localhost`, images are never pulled: load them onto every Node first, for example with `kind load`.
# Set it to "" to use global.imageRegistry.
registry: localhost

image:
  # Operator image repository, including the registry. Default: <registry>/xmpp-operator.
  repository: ""
  # Image tag. Default: the chart's appVersion. Ignored if a digest is set.
  tag: ""
  # Image digest, such as sha256:... If empty, the tag is used.
  digest: ""
  # Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent

# Names of pull Secrets for the operator image. For `helm test`, they must also exist in the first watched namespace.
# An entry can also have the form {name: ...}. Default: global.imagePullSecrets.
imagePullSecrets: []

# Member image for XmppClusters that do not set spec.image. Default: <registry>/xmpp-node:<appVersion>.
nodeImage: ""

# HAProxy image for XmppClusters with spec.jitsi that do not set spec.jitsi.proxy.image. Set it to the copy in your registry.
# Default: docker.io/library/haproxy:3.2-alpine.
proxyImage: ""

# Namespaces in which the operator manages XmppClusters. Default: the release namespace. The operator is granted
# permissions only in these namespaces. A namespace that does not exist is skipped until the next `helm upgrade`.
watchNamespaces: []

# Manage XmppClusters in all namespaces. Requires watchNamespaces to be empty. This grants the operator a ClusterRole
# that can read every Secret in the Kubernetes cluster.
watchAllNamespaces: false

# Namespaces in which the operator serves XmppBridges, or ["*"] for all. The operator can read and write all Secrets in
# these namespaces. One that does not exist gets its Role with the next `helm upgrade`.
bridgeNamespaces: []

# Also serve XmppBridges in the namespaces that match this label selector, such as `matchLabels: {xmpp: bridges}`. The
# operator then creates its own RoleBindings, within an admission policy, so a new namespace needs no `helm upgrade`.
bridgeNamespaceSelector: {}

# DNS domain of the Kubernetes cluster, such as `cluster.local`. If it is empty, the operator detects it.
clusterDomain: ""

# Log filter of the operator, such as `info` or `warn,xmpp_operator=debug`.
logFilter: info

crds:
  # Install the CRDs with the chart. Uninstalling the chart keeps the CRDs and all clusters. `helm upgrade` never replaces
  # the CRDs of a newer release.
  create: true
  # With the CRDs, install a ValidatingAdmissionPolicy that keeps member pods from starting in another namespace than the
  # one that they were configured for, and one that rejects misspelled names in `resources`.
  admissionPolicy: true

rbac:
  # Create Roles and RoleBindings.
  create: true
  # Add XmppCluster and XmppBridge permissions to the built-in ClusterRoles `view` (read) and `edit` (write).
  aggregate: true
  # Create a ClusterRole with which the operator reads the zones of the members' Nodes, for the condition MembersSpread.
  # Kubernetes 1.35 and later do not need it. Default: true if `aggregate` and `crds.create` are.
  readNodes: null

# A NetworkPolicy for the operator's own pods. It allows DNS, the API server, the members' admin port, and incoming
# requests for metrics.
networkPolicy:
  enabled: false
  # The ports on which your API server listens, as `kubectl get endpointslice kubernetes -n default` shows them.
  apiServerPorts: [443, 6443, 8443]
  # The sources that may read the metrics, as in the `from` list of a NetworkPolicy. Default: all.
  metricsPeers: []
  # Further rules, as in a NetworkPolicy.
  ingress: []
  egress: []

plugin:
  # Create the ClusterRole <release>-plugin for users of `kubectl xmpp`. You must create the bindings yourself.
  role: false

serviceAccount:
  # Create the ServiceAccount.
  create: true
  # Name of the ServiceAccount. Default: the release name.
  name: ""
  annotations: {}

resources:
  requests:
    cpu: 50m
    memory: 32Mi
  limits:
    memory: 128Mi

deploymentAnnotations: {}
podAnnotations: {}
podLabels: {}
# Fields that replace those of the default security contexts, which meet the Pod Security Standard `restricted`.
podSecurityContext: {}
securityContext: {}
# Default: spread the replicas over Nodes if possible. An entry without a labelSelector selects the operator's pods.
topologySpreadConstraints: []
dnsConfig: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# Additional environment variables for the operator, in the format of a container's `env`.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Resources for Prometheus and Grafana; see docs/how-to/prometheus.md. All except the dashboard require the Prometheus
# Operator CRDs.
monitoring:
  # Create a PodMonitor for the members of all clusters in the watched namespaces.
  podMonitor: false
  # Create a Service and a ServiceMonitor for the operator.
  serviceMonitor: false
  # Create a PrometheusRule with the alerts.
  rules: false
  # Create a ConfigMap with a dashboard for the Grafana sidecar to load.
  dashboard: false
  # Labels that your Prometheus uses to select these resources, such as `release: kube-prometheus-stack`.
  labels: {}
  # Scrape interval.
  interval: 30s
  # Base URL of this release's `docs` directory, used for the runbook links in alerts.
  docs: ""

tests:
  # XMPP domain of the temporary cluster that `helm test` creates to test a bridge connection.
  domain: helm-test.example
