{{- if .Values.crds.create }}
{{- include "xmpp-operator.crd" (list . "files/bridge-crd.yaml") }}
{{- end }}
