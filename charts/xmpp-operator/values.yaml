# Every value of the chart, with its default. values.schema.json refuses what is not here.

# Replicas of the operator; one acts, the others wait for its Lease.
replicas: 2

# Where the two images come from, xmpp-operator and xmpp-node: a registry, or a folder in it such as registry.example.test/calls.
# Images of `localhost` are never pulled: they must have been loaded into every machine, as `kind load` does.
registry: localhost

image:
  # Name of the operator's image with its registry; empty: xmpp-operator of the registry above.
  repository: ""
  # Tag; empty: the chart's appVersion. Not used with a digest.
  tag: ""
  # Digest such as sha256:...; empty: the tag.
  digest: ""
  # Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent

# Names of Secrets to pull the operator's image with. `helm test` needs them also in the first namespace that is served.
imagePullSecrets: []

# Image of members whose XmppCluster names none; empty: xmpp-node of the registry above and the chart's appVersion.
nodeImage: ""

# Namespaces whose XmppClusters are served. Empty: only the release's own. Rights are granted in these alone. One that does not
# exist is left out until the next `helm upgrade`.
watchNamespaces: []

# Serve the XmppClusters of all namespaces; watchNamespaces must be empty then. The operator gets its rights by a ClusterRole: it can read
# every Secret of the Kubernetes cluster.
watchAllNamespaces: false

# Domain of the Kubernetes cluster.
clusterDomain: cluster.local

# What the operator logs.
logFilter: info

crds:
  # Install the CRD with the chart. It stays when the chart is uninstalled, and so do all clusters.
  create: true

rbac:
  # Create Roles and RoleBindings.
  create: true
  # Let whoever has the ClusterRole `view` or `edit` in a namespace see or change its XmppClusters.
  aggregate: true

plugin:
  # Create the ClusterRole <release>-plugin, for users of `kubectl xmpp`; binding it is yours.
  role: false

serviceAccount:
  # Create the ServiceAccount.
  create: true
  # Its name; empty: the release's.
  name: ""
  annotations: {}

resources:
  requests:
    cpu: 50m
    memory: 32Mi
  limits:
    memory: 128Mi

podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# More variables of the operator's environment, as in a container's env.
extraEnv: []

# What the Prometheus Operator and Grafana find in the cluster; docs/how-to/monitoring.md explains it. All need the CRDs of the
# Prometheus Operator, except the dashboard.
monitoring:
  # PodMonitor of the members of all clusters in the served namespaces.
  podMonitor: false
  # ServiceMonitor of the operator, and a Service for it.
  serviceMonitor: false
  # PrometheusRule with alerts.
  rules: false
  # ConfigMap with a dashboard, which Grafana's side-car loads.
  dashboard: false
  # Labels of these objects, by which your Prometheus selects them, such as release: kube-prometheus-stack.
  labels: {}
  # Time between two scrapes.
  interval: 30s
  # Where the folder `docs` of this release is on the web, for links in alerts to their runbooks.
  docs: ""

tests:
  # Domain of the cluster that `helm test` makes, registers a bridge with, and takes away again.
  domain: helm-test.example
