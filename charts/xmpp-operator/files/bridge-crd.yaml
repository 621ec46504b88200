apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: xmppbridges.xmppcluster.dev
spec:
  group: xmppcluster.dev
  names:
    categories:
    - xmpp
    kind: XmppBridge
    plural: xmppbridges
    shortNames:
    - xmb
    singular: xmppbridge
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.address
      name: Address
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Connected")].status
      name: Connected
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A bridge (XMPP component) that an application requests from an XmppCluster.
        properties:
          spec:
            description: >-
              A bridge (XMPP component) that an application requests from an XmppCluster. Its
              address is `<name>.<domain of the cluster>`. The operator writes its connection
              settings to the Secret `<name>-xmpp-bridge` in the same namespace.
            properties:
              clusterRef:
                description: >-
                  The XmppCluster to connect to. Its `spec.bridgeResources` must allow the
                  namespace of this resource. Cannot be changed later.
                properties:
                  name:
                    description: Name of the XmppCluster.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: "Namespace of the XmppCluster. Default: the namespace of this resource."
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: "clusterRef is immutable: delete the XmppBridge and create it again"
                  rule: self == oldSelf
              deletionPolicy:
                default: Retain
                description: >-
                  What remains when this resource is deleted. `Retain` keeps the Secret, and
                  reserves the name for this namespace during the cluster's grace period. `Delete`
                  deletes the Secret and releases the name. With either policy, the bridge loses access
                  at once.
                enum:
                - Retain
                - Delete
                type: string
              limits:
                description: Limits for this bridge. The cluster-wide limits also apply.
                nullable: true
                properties:
                  bytesPerSecond:
                    description: >-
                      Maximum number of bytes per second that the bridge may send. Excess traffic is
                      delayed, not rejected.
                    format: int64
                    maximum: 1073741824.0
                    minimum: 1024.0
                    nullable: true
                    type: integer
                  queueBytes:
                    description: >-
                      Maximum number of bytes queued for the bridge. Values above
                      `limits.sessionQueueBytes` have no effect.
                    format: int64
                    maximum: 268435456.0
                    minimum: 65536.0
                    nullable: true
                    type: integer
                  queueStanzas:
                    description: >-
                      Maximum number of stanzas queued for the bridge. Values above
                      `limits.sessionQueueStanzas` have no effect.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  stanzasPerSecond:
                    description: >-
                      Maximum number of stanzas per second that the bridge may send. Excess traffic
                      is delayed, not rejected.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              secretRef:
                description: >-
                  An existing Secret in this namespace that contains the bridge's shared secret.
                  It must have the label `xmppcluster.dev/xmpp-bridge` with the name of this
                  resource. By default, the operator generates a secret.
                nullable: true
                properties:
                  key:
                    description: >-
                      Key in the Secret. The value stored under this key must be 1 to 1024 bytes
                      long. Default `secret`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[-._a-zA-Z0-9]+$
                    type: string
                  name:
                    description: Name of the Secret.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              secretTemplate:
                description: Customizes the Secret `<name>-xmpp-bridge`.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of the objects.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations. Annotations set by the operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                type: object
              shared:
                description: >-
                  Allows up to 16 replicas of the bridge to connect at the same time. Default
                  false.
                type: boolean
            required:
            - clusterRef
            type: object
          status:
            default:
              conditions:
              - lastTransitionTime: "1970-01-01T00:00:00Z"
                message: "no operator has observed this resource: check clusterRef, that the XmppCluster is ready, and that the operator's Helm value bridgeNamespaces includes this namespace. If the namespace was created or recreated after the operator's last `helm upgrade`, the operator has no Role in it: ask its owner to run `helm upgrade`, or to set the Helm value bridgeNamespaceSelector, which also serves new namespaces"
                reason: NotServed
                status: Unknown
                type: Ready
            description: The state of the bridge.
            nullable: true
            properties:
              address:
                description: The XMPP address of the bridge.
                nullable: true
                type: string
              conditions:
                default: []
                description: "`Ready` says whether the bridge may connect, and `Connected` whether it has."
                items:
                  properties:
                    lastTransitionTime:
                      format: date-time
                      type: string
                    message:
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      format: int64
                      minimum: 0.0
                      type: integer
                    reason:
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      maxLength: 316
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              connections:
                description: Number of connections of a shared bridge.
                format: int32
                nullable: true
                type: integer
              observedGeneration:
                description: The generation of the spec that this status describes.
                format: int64
                nullable: true
                type: integer
              rotatingSince:
                description: >-
                  Start time of the current secret rotation. The cluster accepts both the old and
                  the new secret for ten minutes.
                nullable: true
                type: string
              secretName:
                description: Name of the Secret with the connection settings, the shared secret and the CA.
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: XmppBridge
        type: object
        x-kubernetes-validations:
        - message: >-
            metadata.name must have at most 40 characters, because it is the name of the
            bridge
          rule: self.metadata.name.size() <= 40
        - message: "metadata.name must not contain '.': the operator appends the cluster's domain"
          rule: "!self.metadata.name.contains('.')"
    served: true
    storage: true
    subresources:
      status: {}
