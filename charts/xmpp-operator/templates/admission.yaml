{{- if and .Values.crds.create (ne .Values.crds.admissionPolicy false) }}
# Members before 0.5.0 contact their original if they are restored into another namespace, sooner than an operator can stop them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "xmpp-operator.name" . }}-copies
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: xmpp-node
        app.kubernetes.io/managed-by: xmpp-operator
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["v1"]
        operations: ["CREATE"]
        resources: ["pods"]
  matchConditions:
    # A backup tool reports each refusal as an error, so its pods pass unless their tag shows the danger.
    - name: from-a-stateful-set-or-old
      expression: >-
        request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager'] ||
        object.spec.containers.exists(c, c.name == 'xmpp-node' && c.image.matches(':v?0[.][1-4][.]'))
    # Velero needs the pod to restore its files.
    - name: restores-no-files
      expression: "!has(object.spec.initContainers) || object.spec.initContainers.all(c, c.name != 'restore-wait')"
  validations:
    - expression: >-
        object.spec.containers.all(c, !has(c.env) || c.env.all(e,
        e.name != 'XMPP_MANAGED_BY' || e.value.startsWith('XmppCluster ' + request.namespace + '/')))
      message: this pod was configured for an XmppCluster in another namespace; the operator creates the pods of a restored copy
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "xmpp-operator.name" . }}-copies
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ include "xmpp-operator.name" . }}-copies
  validationActions: ["Deny"]
---
# The CRD cannot check the names of resources, because it takes extended resources, and fractions of a CPU.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "xmpp-operator.name" . }}-resources
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: ["xmppcluster.dev"]
        apiVersions: ["v1alpha1"]
        operations: ["CREATE", "UPDATE"]
        resources: ["xmppclusters"]
  matchConditions:
    - name: changes-the-spec
      expression: oldObject == null || object.spec != oldObject.spec
  validations:
    {{- range list "resources.requests" "resources.limits" "jobTemplate.resources.requests" "jobTemplate.resources.limits" }}
    - expression: >-
        dyn(object.spec).?{{ replace "." ".?" . }}.orValue({}).all(name, name.matches('^(cpu|memory|ephemeral-storage|hugepages-.+|.+/.+)$'))
      message: the keys of spec.{{ . }} must be cpu, memory, ephemeral-storage, hugepages-<size> or <domain>/<name>
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "xmpp-operator.name" . }}-resources
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ include "xmpp-operator.name" . }}-resources
  validationActions: ["Deny"]
{{- end }}
