{{- define "xmpp-operator.name" -}}
{{- /* Not .Chart.Name: under an alias, that may be no valid name of an object. */ -}}
{{- $name := .Values.nameOverride | default "xmpp-operator" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else if contains $name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "xmpp-operator.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (ternary (include "xmpp-operator.name" .) "default" .Values.serviceAccount.create) -}}
{{- end -}}

{{- /* No value changes these labels: a selector is immutable, and the members' NetworkPolicies admit the operator by the first. */}}
{{- define "xmpp-operator.selector" -}}
app.kubernetes.io/name: xmpp-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "xmpp-operator.ownLabels" -}}
{{ include "xmpp-operator.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/component: operator
app.kubernetes.io/part-of: xmpp-cluster
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." | quote }}
{{- end -}}

{{- define "xmpp-operator.labels" -}}
{{- include "xmpp-operator.labelsWith" (list . dict) -}}
{{- end -}}

{{- /* Takes the root and further labels. */}}
{{- define "xmpp-operator.labelsWith" -}}
{{- $root := first . -}}
{{- $own := include "xmpp-operator.ownLabels" $root | fromYaml -}}
{{- $selector := include "xmpp-operator.selector" $root | fromYaml -}}
{{- mergeOverwrite $own ($root.Values.commonLabels | default dict) (last . | default dict) $selector | toYaml -}}
{{- end -}}

{{- /* Takes defaults and the fields that replace them. Unlike `merge`, it lets false and 0 win, and null removes a field. */}}
{{- define "xmpp-operator.override" -}}
{{- $result := first . -}}
{{- range $field, $value := last . -}}
{{- $_ := set $result $field $value -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $result $field -}}
{{- end -}}
{{- end -}}
{{- toYaml $result -}}
{{- end -}}

{{- define "xmpp-operator.podSecurityContext" -}}
{{- $defaults := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- /* OpenShift gives each namespace user ids of its own, and refuses fixed ones. */ -}}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
{{- $defaults = merge $defaults (dict "runAsUser" 65532 "runAsGroup" 65532) -}}
{{- end -}}
{{- include "xmpp-operator.override" (list $defaults .Values.podSecurityContext) -}}
{{- end -}}

{{- define "xmpp-operator.securityContext" -}}
{{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "xmpp-operator.override" (list $defaults .Values.securityContext) -}}
{{- end -}}

{{- define "xmpp-operator.pullSecrets" -}}
{{- $secrets := list -}}
{{- range .Values.imagePullSecrets | default (.Values.global).imagePullSecrets -}}
{{- $secrets = append $secrets (ternary (dict "name" .) . (kindIs "string" .)) -}}
{{- end -}}
{{- toJson $secrets -}}
{{- end -}}

{{- define "xmpp-operator.registry" -}}
{{- .Values.registry | default (.Values.global).imageRegistry | default "localhost" -}}
{{- end -}}

{{- /* Takes the root and the file of a CRD. The CRD stays at uninstall, because all its resources would go with it. One of a newer
release keeps its schema, because an older schema prunes fields from the stored resources. */}}
{{- define "xmpp-operator.crd" -}}
{{- $root := first . -}}
{{- $crd := $root.Files.Get (last .) | fromYaml -}}
{{- $release := $root.Chart.AppVersion -}}
{{- $installed := lookup $crd.apiVersion $crd.kind "" $crd.metadata.name -}}
{{- $other := dig "metadata" "annotations" "xmppcluster.dev/release" $release $installed -}}
{{- if and (ne $other $release) (gt ((semver $other).Compare (semver $release)) 0) -}}
{{- $_ := set $crd "spec" $installed.spec -}}
{{- $release = $other -}}
{{- end -}}
{{- $_ := set $crd.metadata "annotations" (dict "helm.sh/resource-policy" "keep" "xmppcluster.dev/release" $release) -}}
{{- with $root.Values.commonLabels -}}
{{- $_ := set $crd.metadata "labels" . -}}
{{- end -}}
{{- toYaml $crd -}}
{{- end -}}

{{- define "xmpp-operator.image" -}}
{{- $repository := .Values.image.repository | default (printf "%s/xmpp-operator" (include "xmpp-operator.registry" .)) -}}
{{- if .Values.image.digest -}}
{{- printf "%s@%s" $repository .Values.image.digest -}}
{{- else -}}
{{- printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) -}}
{{- end -}}
{{- end -}}

{{- /* By default, only a release that creates other ClusterRoles creates this one: its installer has the rights. */}}
{{- define "xmpp-operator.readsNodes" -}}
{{- if kindIs "bool" .Values.rbac.readNodes -}}
{{- ternary "true" "" .Values.rbac.readNodes -}}
{{- else if and .Values.rbac.create .Values.rbac.aggregate .Values.crds.create -}}
true
{{- end -}}
{{- end -}}

{{- /* An egress rule. The name servers of OpenShift listen on port 5353, and those of Gardener on 8053. */}}
{{- define "xmpp-operator.dnsRule" -}}
- ports:
    {{- range list 53 5353 8053 }}
    - {protocol: UDP, port: {{ . }}}
    - {protocol: TCP, port: {{ . }}}
    {{- end }}
{{- end -}}

{{- define "xmpp-operator.nodeImage" -}}
{{- .Values.nodeImage | default (printf "%s/xmpp-node:%s" (include "xmpp-operator.registry" .) .Chart.AppVersion) -}}
{{- end -}}

{{- /* Namespaces of watchNamespaces that do not exist, in which nothing can be created. `helm template` and Argo CD ask no cluster:
there, `lookup` finds nothing at all, and nothing counts as missing. */}}
{{- define "xmpp-operator.missing" -}}
{{- $missing := list -}}
{{- $asked := false -}}
{{- range without .Values.watchNamespaces .Release.Namespace -}}
{{- if lookup "v1" "Namespace" "" . -}}
{{- $asked = true -}}
{{- else -}}
{{- $missing = append $missing . -}}
{{- end -}}
{{- end -}}
{{- if and $missing (not $asked) -}}
{{- if not (lookup "v1" "Namespace" "" "default") -}}
{{- $missing = list -}}
{{- end -}}
{{- end -}}
{{- $missing | toJson -}}
{{- end -}}

{{- /* Namespaces that are served; those that are missing only if there are no others. */}}
{{- define "xmpp-operator.namespaces" -}}
{{- $wanted := .Values.watchNamespaces | default (list .Release.Namespace) -}}
{{- $there := list -}}
{{- $missing := include "xmpp-operator.missing" . | fromJsonArray -}}
{{- range $wanted -}}
{{- if not (has . $missing) -}}
{{- $there = append $there . -}}
{{- end -}}
{{- end -}}
{{- $there | default $wanted | toJson -}}
{{- end -}}
