{{- if .Values.crds.create }}
{{- include "xmpp-operator.crd" (list . "files/crd.yaml") }}
{{- end }}
