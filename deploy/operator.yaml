# Rendered from charts/xmpp-operator by `make fix`: kubectl apply --server-side -f deploy/operator.yaml
---
apiVersion: v1
kind: Namespace
metadata:
  name: xmpp-operator
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Source: xmpp-operator/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: xmpp-operator
  namespace: xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
---
# Source: xmpp-operator/templates/bridge-crd.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    xmppcluster.dev/release: 0.9.0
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
        description: A bridge (XMPP component) that an application requests from an
          XmppCluster.
        properties:
          spec:
            description: A bridge (XMPP component) that an application requests from
              an XmppCluster. Its address is `<name>.<domain of the cluster>`. The
              operator writes its connection settings to the Secret `<name>-xmpp-bridge`
              in the same namespace.
            properties:
              clusterRef:
                description: The XmppCluster to connect to. Its `spec.bridgeResources`
                  must allow the namespace of this resource. Cannot be changed later.
                properties:
                  name:
                    description: Name of the XmppCluster.
                    maxLength: 40
                    minLength: 1
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                  namespace:
                    description: 'Namespace of the XmppCluster. Default: the namespace
                      of this resource.'
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: 'clusterRef is immutable: delete the XmppBridge and create
                    it again'
                  rule: self == oldSelf
              deletionPolicy:
                default: Retain
                description: What remains when this resource is deleted. `Retain`
                  keeps the Secret, and reserves the name for this namespace during
                  the cluster's grace period. `Delete` deletes the Secret and releases
                  the name. With either policy, the bridge loses access at once.
                enum:
                - Retain
                - Delete
                type: string
              limits:
                description: Limits for this bridge. The cluster-wide limits also
                  apply.
                nullable: true
                properties:
                  bytesPerSecond:
                    description: Maximum number of bytes per second that the bridge
                      may send. Excess traffic is delayed, not rejected.
                    format: int64
                    maximum: 1073741824
                    minimum: 1024
                    nullable: true
                    type: integer
                  queueBytes:
                    description: Maximum number of bytes queued for the bridge. Values
                      above `limits.sessionQueueBytes` have no effect.
                    format: int64
                    maximum: 268435456
                    minimum: 65536
                    nullable: true
                    type: integer
                  queueStanzas:
                    description: Maximum number of stanzas queued for the bridge.
                      Values above `limits.sessionQueueStanzas` have no effect.
                    format: int64
                    maximum: 1000000
                    minimum: 1
                    nullable: true
                    type: integer
                  stanzasPerSecond:
                    description: Maximum number of stanzas per second that the bridge
                      may send. Excess traffic is delayed, not rejected.
                    format: int64
                    maximum: 1000000
                    minimum: 1
                    nullable: true
                    type: integer
                type: object
              secretRef:
                description: An existing Secret in this namespace that contains the
                  bridge's shared secret. It must have the label `xmppcluster.dev/xmpp-bridge`
                  with the name of this resource. By default, the operator generates
                  a secret.
                nullable: true
                properties:
                  key:
                    description: Key in the Secret. The value stored under this key
                      must be 1 to 1024 bytes long. Default `secret`.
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
                        description: Additional annotations. Annotations set by the
                          operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator
                          cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                type: object
              shared:
                description: Allows up to 16 replicas of the bridge to connect at
                  the same time. Default false.
                type: boolean
            required:
            - clusterRef
            type: object
          status:
            default:
              conditions:
              - lastTransitionTime: "1970-01-01T00:00:00Z"
                message: 'no operator has observed this resource: check clusterRef,
                  that the XmppCluster is ready, and that the operator''s Helm value
                  bridgeNamespaces includes this namespace. If the namespace was created
                  or recreated after the operator''s last `helm upgrade`, the operator
                  has no Role in it: ask its owner to run `helm upgrade`, or to set
                  the Helm value bridgeNamespaceSelector, which also serves new namespaces'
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
                description: '`Ready` says whether the bridge may connect, and `Connected`
                  whether it has.'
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
                      minimum: 0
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
                description: Start time of the current secret rotation. The cluster
                  accepts both the old and the new secret for ten minutes.
                nullable: true
                type: string
              secretName:
                description: Name of the Secret with the connection settings, the
                  shared secret and the CA.
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: XmppBridge
        type: object
        x-kubernetes-validations:
        - message: metadata.name must have at most 40 characters, because it is the
            name of the bridge
          rule: self.metadata.name.size() <= 40
        - message: 'metadata.name must not contain ''.'': the operator appends the
            cluster''s domain'
          rule: '!self.metadata.name.contains(''.'')'
    served: true
    storage: true
    subresources:
      status: {}
---
# Source: xmpp-operator/templates/crd.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    xmppcluster.dev/release: 0.9.0
  name: xmppclusters.xmppcluster.dev
spec:
  group: xmppcluster.dev
  names:
    categories:
    - xmpp
    kind: XmppCluster
    plural: xmppclusters
    shortNames:
    - xmc
    singular: xmppcluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.domain
      name: Domain
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.votes
      name: Members
      type: string
    - jsonPath: .status.leader
      name: Leader
      type: string
    - jsonPath: .status.registered
      name: Bridges
      type: string
    - jsonPath: .status.conditions[?(@.type=="Healthy")].status
      name: Healthy
      type: string
    - jsonPath: .status.conditions[?(@.type=="Healthy")].reason
      name: Status
      type: string
    - jsonPath: .status.members[?(@.role=="Leader")].version
      name: Version
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A highly available XMPP server for chat, Jitsi Meet and bridges.
          The operator runs its members, issues their certificates and keeps them
          healthy. Only spec.domain is required.
        properties:
          spec:
            description: A highly available XMPP cluster for chat, Jitsi Meet and
              Call Bridges.
            properties:
              applications:
                description: The back ends that use the HTTP API or receive events,
                  at most 256. The operator writes the URL and credentials of each
                  to the Secret `<cluster>-app-<name>`. Deleting an entry ends its
                  access at once, and keeps its Secret for the grace period. Changes
                  do not restart pods.
                items:
                  description: A back end that uses the HTTP API or receives events.
                  properties:
                    approve:
                      description: The hook that approves each message from the clients
                        of its domains. Requires the scope `history`.
                      nullable: true
                      properties:
                        ca:
                          description: 'The CA of the hook''s certificate. Default:
                            the public CAs.'
                          nullable: true
                          properties:
                            configMapRef:
                              description: The ConfigMap that contains the CA certificates.
                              nullable: true
                              properties:
                                key:
                                  description: Key that contains the certificates.
                                    Its value must not exceed 262 144 bytes. Default
                                    `ca.crt`.
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret or ConfigMap.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - name
                              type: object
                            secretRef:
                              description: The Secret that contains the CA certificates.
                              nullable: true
                              properties:
                                key:
                                  description: Key that contains the certificates.
                                    Its value must not exceed 262 144 bytes. Default
                                    `ca.crt`.
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret or ConfigMap.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: a CA must have exactly one of secretRef and configMapRef
                            rule: has(self.secretRef) != has(self.configMapRef)
                        fallback:
                          description: What happens to messages while an approval
                            hook fails.
                          enum:
                          - refuse
                          - allow
                          nullable: true
                          type: string
                        timeoutMs:
                          description: How long the hook has for an answer, in milliseconds.
                            Default 2000.
                          format: int32
                          maximum: 5000
                          minimum: 100
                          nullable: true
                          type: integer
                        url:
                          description: The URL, with the same rules as that of a webhook.
                          maxLength: 2048
                          pattern: ^https?://[^/?#@ ]+([/?#][^ ]*)?$
                          type: string
                      required:
                      - url
                      type: object
                    domains:
                      description: 'The domains of the users and rooms on which it
                        may act, at most 64. Default: `spec.domain` and its room services,
                        except those of Jitsi.'
                      items:
                        maxLength: 253
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                    events:
                      description: 'The types of events to record: `message.created`,
                        `message.missed`, `user.created`, `user.removed`, `user.online`,
                        `user.offline`, `room.created`, `room.ended`, `room.joined`,
                        `room.left`, `message.deleted`, `message.read`, `member.added`,
                        `member.updated`, `member.removed`, `member.banned`, `member.unbanned`,
                        `user.blocked`, `user.unblocked`, `user.reported`, `room.cleared`,
                        or a pattern such as `room.*` or `*`. At most 64 applications
                        can have events.'
                      items:
                        maxLength: 40
                        minLength: 1
                        type: string
                      maxItems: 21
                      type: array
                    name:
                      description: Name of the application. It can have up to 40 characters
                        and may contain only `a-z`, `0-9` and `-`.
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                      type: string
                    postTo:
                      description: Gives the application an incoming hook in Slack's
                        format, which posts to this room or user. A name without `@`
                        is a room. Requires `clients.webSocket` or `chat`.
                      maxLength: 1023
                      minLength: 1
                      nullable: true
                      type: string
                    privateRooms:
                      description: Makes the rooms that it creates members-only and
                        unlisted by default, and lets it post for a user only where
                        that user may speak. Default true.
                      nullable: true
                      type: boolean
                    requestsPerSecond:
                      description: The rate limit on each member. Default 100.
                      format: int32
                      maximum: 100000
                      minimum: 1
                      nullable: true
                      type: integer
                    scopes:
                      description: 'The requests that the application may make. `users`
                        includes setting passwords, and so taking accounts over. Requires
                        `clients.webSocket` or `chat`. Possible values: `users`, `rooms`,
                        `send`, `send_as`, `history`, `events`, `erase`.'
                      items:
                        description: A group of requests that an application may make.
                        enum:
                        - users
                        - rooms
                        - send
                        - send_as
                        - history
                        - events
                        - erase
                        type: string
                      maxItems: 7
                      type: array
                    user:
                      description: 'The user as whom it sends messages. Default: a
                        user without a password that has the name of the application.'
                      maxLength: 1023
                      minLength: 1
                      nullable: true
                      type: string
                    webhook:
                      description: The receiver of the events. Without one, the application
                        needs the scope `events` to read them.
                      nullable: true
                      properties:
                        authorizationRef:
                          description: A Secret with the value of the header `Authorization`,
                            such as `Bearer <token>`.
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. The value stored under
                                this key must be 1 to 1024 bytes long. Default `secret`.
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
                        ca:
                          description: 'The CA of the receiver''s certificate. Default:
                            the public CAs.'
                          nullable: true
                          properties:
                            configMapRef:
                              description: The ConfigMap that contains the CA certificates.
                              nullable: true
                              properties:
                                key:
                                  description: Key that contains the certificates.
                                    Its value must not exceed 262 144 bytes. Default
                                    `ca.crt`.
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret or ConfigMap.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - name
                              type: object
                            secretRef:
                              description: The Secret that contains the CA certificates.
                              nullable: true
                              properties:
                                key:
                                  description: Key that contains the certificates.
                                    Its value must not exceed 262 144 bytes. Default
                                    `ca.crt`.
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret or ConfigMap.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: a CA must have exactly one of secretRef and configMapRef
                            rule: has(self.secretRef) != has(self.configMapRef)
                        format:
                          description: The format of a webhook's requests.
                          enum:
                          - standard
                          - event_sync
                          nullable: true
                          type: string
                        url:
                          description: The URL. A public address requires HTTPS. The
                            members' NetworkPolicy allows its port, and for a host
                            such as `<service>.<namespace>.svc`, the pods of that
                            namespace.
                          maxLength: 2048
                          pattern: ^https?://[^/?#@ ]+([/?#][^ ]*)?$
                          type: string
                      required:
                      - url
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: 'an application with postTo cannot have scopes, because
                      its token is part of a URL: add a second application'
                    rule: '!has(self.postTo) || !has(self.scopes) || size(self.scopes)
                      == 0'
                  - message: 'a webhook needs events: list their types, such as message.missed'
                    rule: '!has(self.webhook) || (has(self.events) && size(self.events)
                      > 0)'
                  - message: 'an approval hook reads messages: add history to scopes'
                    rule: '!has(self.approve) || (has(self.scopes) && ''history''
                      in self.scopes)'
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              backup:
                description: Scheduled backups. Disabled by default.
                nullable: true
                properties:
                  fullEveryDays:
                    description: Number of days between full backups when `incremental`
                      is true. Incremental backups can extend the time that erased
                      data remains in backups by up to this number of days. Default
                      7.
                    format: int32
                    maximum: 365
                    minimum: 1
                    nullable: true
                    type: integer
                  incremental:
                    description: Enables incremental backups, which contain only the
                      changes since the previous backup. Restoring one requires the
                      preceding full backup and all incremental backups in between.
                      Recommended if `spec.chat` is set. Default false.
                    nullable: true
                    type: boolean
                  keep:
                    description: Number of backups to keep. Older backups of the same
                      cluster are deleted, unless a retained incremental backup depends
                      on them. Default 14.
                    format: int32
                    maximum: 1000
                    minimum: 1
                    nullable: true
                    type: integer
                  passphraseRef:
                    description: A Secret that contains the passphrase used to encrypt
                      backups. Keep a copy of the passphrase outside this Kubernetes
                      cluster.
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret. The value stored under this
                          key must be 1 to 1024 bytes long. Default `secret`.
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
                  recipients:
                    description: Public keys used to encrypt backups, as printed by
                      `xmpp backup key`. Decrypting a backup requires one of the matching
                      private keys.
                    items:
                      maxLength: 100
                      pattern: ^age1[a-z0-9]+$
                      type: string
                    maxItems: 8
                    minItems: 1
                    type: array
                  s3:
                    description: The S3 bucket in which backups are stored.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket, which must exist.
                        maxLength: 255
                        minLength: 1
                        pattern: ^[A-Za-z0-9._-]+$
                        type: string
                      ca:
                        description: 'The CA used to verify the certificate of the
                          S3 endpoint. Default: the standard public CAs.'
                        nullable: true
                        properties:
                          configMapRef:
                            description: The ConfigMap that contains the CA certificates.
                            nullable: true
                            properties:
                              key:
                                description: Key that contains the certificates. Its
                                  value must not exceed 262 144 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          secretRef:
                            description: The Secret that contains the CA certificates.
                            nullable: true
                            properties:
                              key:
                                description: Key that contains the certificates. Its
                                  value must not exceed 262 144 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                        type: object
                        x-kubernetes-validations:
                        - message: a CA must have exactly one of secretRef and configMapRef
                          rule: has(self.secretRef) != has(self.configMapRef)
                      credentialsRef:
                        description: A Secret with the keys `AWS_ACCESS_KEY_ID` and
                          `AWS_SECRET_ACCESS_KEY`. In `chat.upload.s3`, this field
                          is required. In `backup.s3` and `restoreFrom.s3`, it is
                          optional and defaults to the workload identity of the service
                          account in `podTemplate.spec.serviceAccountName`. A Secret
                          for backups may also contain `AWS_SESSION_TOKEN`.
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      endpoint:
                        description: 'URL of the S3 endpoint, such as `https://s3.example.test:9000`.
                          Default: the AWS endpoint.'
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^https?://[^\s@]+$
                        type: string
                      env:
                        additionalProperties:
                          type: string
                        description: 'Up to 16 additional environment variables for
                          the `xmpp backup` command. Examples: `HTTPS_PROXY`, `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`.
                          Do not put secrets here.'
                        maxProperties: 16
                        type: object
                      prefix:
                        description: 'Prefix of the object keys in the bucket, such
                          as `xmpp/calls`. Default: none.'
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^[A-Za-z0-9._=-]+(/[A-Za-z0-9._=-]+)*$
                        type: string
                      region:
                        description: Region of the bucket. Default `us-east-1`.
                        maxLength: 100
                        minLength: 1
                        nullable: true
                        pattern: ^[A-Za-z0-9_-]+$
                        type: string
                    required:
                    - bucket
                    type: object
                  schedule:
                    description: 'Backup schedule in cron format: minute, hour, day
                      of the month, month, day of the week. For example, `0 3 * *
                      *` runs daily at 03:00.'
                    maxLength: 100
                    minLength: 1
                    pattern: ^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[^\s=]+(
                      +[^\s=]+){4})$
                    type: string
                  timeZone:
                    description: Time zone of the schedule, such as `Europe/Oslo`.
                      Default `Etc/UTC`.
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_+/-]+$
                    type: string
                  timeoutMinutes:
                    description: Minutes after which a running backup or verification
                      is stopped, if the next one is due. Default 720.
                    format: int32
                    maximum: 43200
                    minimum: 1
                    nullable: true
                    type: integer
                  verify:
                    description: Regularly reads the newest backup and all files that
                      it needs. The condition `BackupsVerified` has the result. Disabled
                      by default.
                    nullable: true
                    properties:
                      identityRef:
                        description: A Secret with the private key of one of the `recipients`,
                          to test decryption too. Without it, only the checksums are
                          verified. Not used with `passphraseRef`, because those backups
                          are always decrypted.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. The value stored under
                              this key must be 1 to 1024 bytes long. Default `secret`.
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
                      schedule:
                        description: Verification schedule in cron format, in the
                          time zone of the backups.
                        maxLength: 100
                        minLength: 1
                        pattern: ^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[^\s=]+(
                          +[^\s=]+){4})$
                        type: string
                    required:
                    - schedule
                    type: object
                  volume:
                    description: The volume in which backups are stored.
                    nullable: true
                    properties:
                      claimName:
                        description: Name of a PersistentVolumeClaim in the same namespace.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      size:
                        description: Size of a new volume. The operator creates the
                          claim `<cluster>-backups` and expands it when you increase
                          this value. The operator never deletes the volume.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                      storageClassName:
                        description: 'Storage class of a new volume. Default: the
                          default class of the Kubernetes cluster.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: a volume for backups must have exactly one of claimName
                        and size
                      rule: has(self.claimName) != has(self.size)
                    - message: storageClassName applies only to a new volume and requires
                        size
                      rule: '!has(self.storageClassName) || has(self.size)'
                required:
                - schedule
                type: object
                x-kubernetes-validations:
                - message: backup must have exactly one of volume and s3
                  rule: has(self.volume) != has(self.s3)
                - message: 'backup must have exactly one of recipients and passphraseRef:
                    a backup is always encrypted'
                  rule: has(self.recipients) != has(self.passphraseRef)
              bridgeResources:
                description: Lets applications add bridges with XmppBridge resources
                  in their own namespaces. By default, the cluster accepts none.
                nullable: true
                properties:
                  allowedNamespaces:
                    description: The namespaces whose XmppBridges the cluster accepts.
                      The operator's Helm value `bridgeNamespaces` or `bridgeNamespaceSelector`
                      must include them. Removing a namespace disconnects its bridges
                      at once.
                    items:
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                      type: string
                    maxItems: 64
                    type: array
                  assignments:
                    description: Bridge names that only one namespace may use. A name
                      that is or was in `spec.bridges` needs an assignment, and then
                      moves to the XmppBridge together with its secret.
                    items:
                      description: A bridge name that only one namespace may use.
                      properties:
                        name:
                          description: Name of the bridge.
                          maxLength: 40
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                        namespace:
                          description: The namespace that may use the name, if the
                            cluster accepts its XmppBridges.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      - namespace
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  namespaceSelector:
                    description: Also accepts the XmppBridges of namespaces with matching
                      labels. An empty selector matches all namespaces. If a namespace
                      stops matching, its bridges are disconnected at once.
                    nullable: true
                    properties:
                      matchExpressions:
                        description: Requirements that must all be met.
                        items:
                          description: A requirement for one label.
                          properties:
                            key:
                              description: Key of the label.
                              maxLength: 317
                              minLength: 1
                              type: string
                            operator:
                              description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                              maxLength: 12
                              pattern: ^(In|NotIn|Exists|DoesNotExist)$
                              type: string
                            values:
                              description: The values for `In` and `NotIn`.
                              items:
                                maxLength: 63
                                type: string
                              maxItems: 64
                              type: array
                          required:
                          - key
                          - operator
                          type: object
                        maxItems: 16
                        type: array
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: Labels that must all be present.
                        maxProperties: 16
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: In and NotIn need values, and Exists and DoesNotExist
                        must have none
                      rule: '!has(self.matchExpressions) || self.matchExpressions.all(it,
                        (it.operator in [''In'', ''NotIn'']) == (has(it.values) &&
                        size(it.values) > 0))'
                type: object
              bridges:
                description: The bridges that may connect, at most 256. Names must
                  be unique.
                items:
                  description: A bridge that may connect.
                  properties:
                    gateway:
                      description: Lets the bridge manage the contacts, bookmarks,
                        read markers and sent messages that any user has at its domain
                        (XEP-0356), as slidge does. Default false.
                      type: boolean
                    limits:
                      description: Limits for this bridge. The cluster-wide limits
                        also apply.
                      nullable: true
                      properties:
                        bytesPerSecond:
                          description: Maximum number of bytes per second that the
                            bridge may send. Excess traffic is delayed, not rejected.
                          format: int64
                          maximum: 1073741824
                          minimum: 1024
                          nullable: true
                          type: integer
                        queueBytes:
                          description: Maximum number of bytes queued for the bridge.
                            Values above `limits.sessionQueueBytes` have no effect.
                          format: int64
                          maximum: 268435456
                          minimum: 65536
                          nullable: true
                          type: integer
                        queueStanzas:
                          description: Maximum number of stanzas queued for the bridge.
                            Values above `limits.sessionQueueStanzas` have no effect.
                          format: int64
                          maximum: 1000000
                          minimum: 1
                          nullable: true
                          type: integer
                        stanzasPerSecond:
                          description: Maximum number of stanzas per second that the
                            bridge may send. Excess traffic is delayed, not rejected.
                          format: int64
                          maximum: 1000000
                          minimum: 1
                          nullable: true
                          type: integer
                      type: object
                    name:
                      description: Name of the bridge. The bridge's address is `<name>.<domain>`.
                        The name can have up to 40 characters and may contain only
                        `a-z`, `0-9` and `-`.
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                      type: string
                    secretRef:
                      description: An existing Secret that contains the bridge's shared
                        secret. By default, the operator creates the Secret `<cluster>-bridge-<name>`.
                      nullable: true
                      properties:
                        key:
                          description: Key in the Secret. The value stored under this
                            key must be 1 to 1024 bytes long. Default `secret`.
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
                    shared:
                      description: Allows up to 16 replicas of the bridge to connect
                        at the same time. All stanzas of a conversation are routed
                        to the same replica. Default false.
                      type: boolean
                  required:
                  - name
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              chat:
                description: 'Chat services: message history, OMEMO, avatars, file
                  uploads, push notifications and password changes. Set `chat: {}`
                  to enable all of them. `chat` also enables client connections, chat
                  rooms and the HTTPS port with an Ingress, and sets the volume size
                  to `10Gi`, unless you configure these in their own fields. Removing
                  `chat` disables the chat services but keeps the stored data.'
                nullable: true
                properties:
                  archive:
                    description: Archives direct messages and room messages (XEP-0313).
                      Default true.
                    nullable: true
                    type: boolean
                  archiveDailySize:
                    description: Daily quota per user for archived messages and other
                      stored data. Applies when `archive` is true. Default `100Mi`.
                    maxLength: 32
                    minimum: 0
                    nullable: true
                    pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                    x-kubernetes-int-or-string: true
                  archiveDays:
                    description: Retention period of archived messages, in days. By
                      default, messages are kept indefinitely.
                    format: int32
                    maximum: 36500
                    minimum: 1
                    nullable: true
                    type: integer
                  expireOffline:
                    description: Lets `archiveDays` also end undelivered offline messages.
                      Requires cluster level 9. Default true.
                    nullable: true
                    type: boolean
                  organization:
                    description: 'The name that invitations and the web client show.
                      Requires cluster level 7. Default: the domain.'
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    type: string
                  passwordChange:
                    description: Users may change their own passwords (XEP-0077).
                      Default true.
                    nullable: true
                    type: boolean
                  pep:
                    description: Enables PEP (XEP-0163), which OMEMO, avatars, vCards
                      and bookmarks require. Default true.
                    nullable: true
                    type: boolean
                  postgresql:
                    description: 'Stores chat data, such as the message archive, in
                      PostgreSQL. If you add, change or remove this field, the data
                      is migrated while the cluster keeps running. Default: SQLite
                      on each member''s volume.'
                    nullable: true
                    properties:
                      ca:
                        description: The CA used to verify the database server's certificate.
                          With CloudNativePG, use the Secret `<database cluster>-ca`.
                        nullable: true
                        properties:
                          configMapRef:
                            description: The ConfigMap that contains the CA certificates.
                            nullable: true
                            properties:
                              key:
                                description: Key that contains the certificates. Its
                                  value must not exceed 262 144 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          secretRef:
                            description: The Secret that contains the CA certificates.
                            nullable: true
                            properties:
                              key:
                                description: Key that contains the certificates. Its
                                  value must not exceed 262 144 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                        type: object
                        x-kubernetes-validations:
                        - message: a CA must have exactly one of secretRef and configMapRef
                          rule: has(self.secretRef) != has(self.configMapRef)
                      key:
                        description: The Secret key whose value is the connection
                          URL. Default `uri`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      secretName:
                        description: Name of a Secret that contains the connection
                          URL. With CloudNativePG, use the Secret `<database cluster>-app`.
                          The operator never changes the Secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - secretName
                    type: object
                  pubsub:
                    description: Serves publish-subscribe (XEP-0060) at `pubsub.<domain>`
                      for each domain. Switching it off keeps its nodes. Requires
                      cluster level 8. Default false.
                    nullable: true
                    type: boolean
                  pubsubCreators:
                    description: 'Addresses and domains that may create publish-subscribe
                      nodes, at most 100. Default: a domain''s registered users and
                      bridges.'
                    items:
                      maxLength: 1023
                      minLength: 1
                      pattern: '[@.]'
                      type: string
                    maxItems: 100
                    type: array
                  push:
                    description: Clients may register for push notifications (XEP-0357).
                      Default true.
                    nullable: true
                    type: boolean
                  pushTimeoutSeconds:
                    description: Seconds during which a disconnected client with a
                      push registration can resume its session, and stays in its rooms.
                      With 0, the usual timeout applies. Requires cluster level 6.
                      Default 259200 (72 hours), unless `detachTimeoutSeconds` is
                      set in `spec.clients` or `spec.limits`.
                    format: int32
                    maximum: 2592000
                    minimum: 0
                    nullable: true
                    type: integer
                  readOnlyReactionRooms:
                    description: Read-only rooms in which all occupants may react
                      to messages with emojis, by name or address. Requires cluster
                      level 10.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 100
                    type: array
                  readOnlyRooms:
                    description: Rooms in which only owners and admins may send messages,
                      by name or address. Requires cluster level 9.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 100
                    type: array
                  roomArchiveDays:
                    additionalProperties:
                      format: int32
                      type: integer
                    description: Retention periods of up to 100 single rooms, 1 to
                      36500 days, by name or address. Requires cluster level 9.
                    maxProperties: 100
                    type: object
                  upload:
                    description: File uploads (XEP-0363).
                    nullable: true
                    properties:
                      dailySize:
                        description: 'Maximum amount of data that one user may upload
                          per day. Default: ten times the maximum file size.'
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                      days:
                        description: Retention period of uploaded files, in days.
                          By default, they last as long as archived messages, but
                          at least 30 days.
                        format: int32
                        maximum: 36500
                        minimum: 1
                        nullable: true
                        type: integer
                      enabled:
                        description: Users may upload files. Default true.
                        nullable: true
                        type: boolean
                      fileSize:
                        description: Maximum file size, such as `5Mi`. Default `64Mi`,
                          or `1Gi` if `s3` is set.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                      s3:
                        description: An S3 bucket for uploaded files. Both members
                          and clients must be able to reach it. `credentialsRef` is
                          required, and `env` is not supported. By default, files
                          are kept in the store (SQLite or PostgreSQL).
                        nullable: true
                        properties:
                          bucket:
                            description: Name of the bucket, which must exist.
                            maxLength: 255
                            minLength: 1
                            pattern: ^[A-Za-z0-9._-]+$
                            type: string
                          ca:
                            description: 'The CA used to verify the certificate of
                              the S3 endpoint. Default: the standard public CAs.'
                            nullable: true
                            properties:
                              configMapRef:
                                description: The ConfigMap that contains the CA certificates.
                                nullable: true
                                properties:
                                  key:
                                    description: Key that contains the certificates.
                                      Its value must not exceed 262 144 bytes. Default
                                      `ca.crt`.
                                    maxLength: 253
                                    minLength: 1
                                    nullable: true
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    description: Name of the Secret or ConfigMap.
                                    maxLength: 253
                                    minLength: 1
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - name
                                type: object
                              secretRef:
                                description: The Secret that contains the CA certificates.
                                nullable: true
                                properties:
                                  key:
                                    description: Key that contains the certificates.
                                      Its value must not exceed 262 144 bytes. Default
                                      `ca.crt`.
                                    maxLength: 253
                                    minLength: 1
                                    nullable: true
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    description: Name of the Secret or ConfigMap.
                                    maxLength: 253
                                    minLength: 1
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: a CA must have exactly one of secretRef and
                                configMapRef
                              rule: has(self.secretRef) != has(self.configMapRef)
                          credentialsRef:
                            description: A Secret with the keys `AWS_ACCESS_KEY_ID`
                              and `AWS_SECRET_ACCESS_KEY`. In `chat.upload.s3`, this
                              field is required. In `backup.s3` and `restoreFrom.s3`,
                              it is optional and defaults to the workload identity
                              of the service account in `podTemplate.spec.serviceAccountName`.
                              A Secret for backups may also contain `AWS_SESSION_TOKEN`.
                            properties:
                              name:
                                description: Name of the Secret.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          endpoint:
                            description: 'URL of the S3 endpoint, such as `https://s3.example.test:9000`.
                              Default: the AWS endpoint.'
                            maxLength: 512
                            minLength: 1
                            nullable: true
                            pattern: ^https?://[^\s@]+$
                            type: string
                          env:
                            additionalProperties:
                              type: string
                            description: 'Up to 16 additional environment variables
                              for the `xmpp backup` command. Examples: `HTTPS_PROXY`,
                              `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`. Do not put secrets
                              here.'
                            maxProperties: 16
                            type: object
                          prefix:
                            description: 'Prefix of the object keys in the bucket,
                              such as `xmpp/calls`. Default: none.'
                            maxLength: 512
                            minLength: 1
                            nullable: true
                            pattern: ^[A-Za-z0-9._=-]+(/[A-Za-z0-9._=-]+)*$
                            type: string
                          region:
                            description: Region of the bucket. Default `us-east-1`.
                            maxLength: 100
                            minLength: 1
                            nullable: true
                            pattern: ^[A-Za-z0-9_-]+$
                            type: string
                        required:
                        - bucket
                        type: object
                      totalSize:
                        description: Maximum total size of all files. The default
                          is 40% of a member's volume with SQLite, `4Gi` if `postgresql`
                          is set, and unlimited if `s3` is set.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                      url:
                        description: 'Public URL of the HTTPS port, such as `https://chat.example.test`.
                          Files are served under `/upload`. Default: `https://<host>`,
                          using the host of the Ingress or HTTPRoute in `clients.webSocket`.'
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^https?://[^\s@?#]+$
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: 'upload.s3 needs credentialsRef: a workload identity
                        has temporary credentials, and presigned URLs would expire
                        with them'
                      rule: '!has(self.s3) || has(self.s3.credentialsRef)'
                    - message: 'upload.s3 cannot have env: that field applies only
                        to backup Jobs'
                      rule: '!has(self.s3) || !has(self.s3.env)'
                  webClient:
                    description: Serves the web client under `/chat/` on the HTTPS
                      port, so that people can chat in a browser. The members' image
                      must contain it. Requires cluster level 7. Default false.
                    nullable: true
                    type: boolean
                type: object
              clients:
                description: Settings for XMPP client connections. By default, only
                  bridges can connect.
                nullable: true
                properties:
                  anonymous:
                    description: Anonymous login. Disabled by default.
                    nullable: true
                    properties:
                      enabled:
                        description: Allows clients to log in anonymously.
                        type: boolean
                      users:
                        description: Maximum number of anonymous clients that each
                          member admits. Default 1000, or 10000 if `spec.jitsi` is
                          set.
                        format: int64
                        maximum: 100000
                        minimum: 1
                        nullable: true
                        type: integer
                    required:
                    - enabled
                    type: object
                  clientCA:
                    description: The CAs that are trusted when users log in with a
                      client certificate instead of a password. The client certificate
                      must contain the user's address (`id-on-xmppAddr`) and be issued
                      by one of these CAs. CA changes take effect without a restart.
                      By default, certificate login is disabled.
                    nullable: true
                    properties:
                      configMapRef:
                        description: The ConfigMap that contains the CA certificates.
                        nullable: true
                        properties:
                          key:
                            description: Key that contains the certificates. Its value
                              must not exceed 262 144 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      secretRef:
                        description: The Secret that contains the CA certificates.
                        nullable: true
                        properties:
                          key:
                            description: Key that contains the certificates. Its value
                              must not exceed 262 144 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: a CA must have exactly one of secretRef and configMapRef
                      rule: has(self.secretRef) != has(self.configMapRef)
                  detachTimeoutSeconds:
                    description: 'Seconds during which a disconnected client can resume
                      its session. A client can request a shorter timeout. Default:
                      the value of `limits.detachTimeoutSeconds`. If you set neither
                      this field nor `limits.detachTimeoutSeconds`, the timeout is
                      600 seconds for chat clients, and after a member failure. In
                      Jitsi''s domains it is then 60 seconds, or 15 if jicofo or a
                      videobridge disconnects from a healthy member.'
                    format: int64
                    maximum: 86400
                    minimum: 5
                    nullable: true
                    type: integer
                  enabled:
                    description: Enables client connections, with STARTTLS on port
                      5222 and direct TLS on port 5221. If `spec.expose` is set, both
                      ports are exposed by default.
                    type: boolean
                  idleTimeoutSeconds:
                    description: Seconds that a client may be idle before the server
                      pings it. Default 30, or 600 for chat clients if `spec.chat`
                      is set.
                    format: int64
                    maximum: 86400
                    minimum: 5
                    nullable: true
                    type: integer
                  plain:
                    description: Offers the SASL mechanism PLAIN in addition to SCRAM.
                      Each PLAIN login uses a few milliseconds of CPU time. Default
                      false.
                    type: boolean
                  relays:
                    description: STUN and TURN servers for calls, at most 16.
                    items:
                      description: A STUN or TURN server that is advertised to clients
                        (XEP-0215) so that calls work across firewalls.
                      properties:
                        host:
                          description: DNS name or IP address of the server.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                        port:
                          description: 'Port of the server. Default: 3478, or 5349
                            for `turns`.'
                          format: int32
                          maximum: 65535
                          minimum: 1
                          nullable: true
                          type: integer
                        secretName:
                          description: Name of a Secret whose key `secret` contains
                            the TURN server's shared secret (`static-auth-secret`
                            in coturn). Clients receive temporary passwords that are
                            derived from this secret and expire after `ttl`.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        transport:
                          description: 'Transport protocol that clients use to reach
                            the server. Default: `udp`, or `tcp` for `turns`.'
                          enum:
                          - UDP
                          - TCP
                          - udp
                          - tcp
                          nullable: true
                          type: string
                        ttl:
                          description: Lifetime of a TURN password, such as `90m`.
                            The maximum is `720h`. Default `24h`.
                          maxLength: 8
                          minLength: 2
                          nullable: true
                          pattern: ^([1-9][0-9]{0,3}m|([1-9][0-9]?|[1-6][0-9]{2}|7[01][0-9]|720)h)$
                          type: string
                        type:
                          description: Type of the server.
                          enum:
                          - stun
                          - turn
                          - turns
                          type: string
                      required:
                      - host
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: a relay of type turn or turns must have a secretName,
                          and one of type stun must not
                        rule: (self.type == 'stun') != has(self.secretName)
                    maxItems: 16
                    type: array
                  token:
                    description: |-
                      Requires anonymous clients to present a JSON Web Token. By default, no token is required.

                      Deprecated: a later API version will have only `domains[].tokens`, which also accepts an entry for `spec.domain`. This field keeps working.
                    nullable: true
                    properties:
                      algorithm:
                        description: 'The required signature algorithm: `EdDSA`, or
                          `HS`, `RS`, `PS` or `ES` followed by `256`, `384` or `512`.
                          Default: any algorithm that matches the key type.'
                        maxLength: 5
                        nullable: true
                        pattern: ^((HS|RS|PS)(256|384|512)|ES256|ES384|ES512|EdDSA)$
                        type: string
                      audience:
                        description: 'Deprecated: use `audiences`. This audience is
                          accepted in addition to those.'
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      audiences:
                        description: 'Accepted audiences (`aud`), at most 100. Default:
                          any.'
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      issuer:
                        description: 'Deprecated: use `issuers`. This issuer is accepted
                          in addition to those.'
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      issuers:
                        description: 'Accepted issuers (`iss`), at most 100. Default:
                          any.'
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      jwks:
                        description: 'Deprecated: use `jwksRef.key`.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      jwksRef:
                        description: A Secret that contains a JSON Web Key Set.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. The value stored under
                              this key must not exceed 65 536 bytes.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      jwksUrl:
                        description: URL of a JSON Web Key Set. The members' NetworkPolicy
                          allows connections to the port in this URL.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      key:
                        description: 'Deprecated: use `keyRef.key`.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      keyRef:
                        description: A Secret that contains an HMAC secret or a PEM-encoded
                          public key.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. The value stored under
                              this key must not exceed 65 536 bytes.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      keyServer:
                        description: URL of a server that provides public keys. Each
                          key is fetched from `<URL>/<hash>.pem`, where `<hash>` is
                          the SHA-256 hash of the key ID (`kid`). The members' NetworkPolicy
                          allows connections to the port in this URL.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      roomOptional:
                        description: Accepts tokens without a `room` claim. Such tokens
                          are valid for all rooms. Default false.
                        type: boolean
                      secretName:
                        description: 'Deprecated: use `keyRef.name` or `jwksRef.name`.
                          Requires `key` or `jwks`.'
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      showClaims:
                        description: Shows `context.user` and `context.group` of each
                          token in rooms outside Jitsi. Default false.
                        type: boolean
                    type: object
                    x-kubernetes-validations:
                    - message: tokens must have exactly one of keyRef, jwksRef, jwksUrl
                        and keyServer, or the legacy field secretName
                      rule: '[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl),
                        has(self.keyServer), has(self.secretName)].exists_one(given,
                        given)'
                    - message: secretName must be set together with exactly one of
                        key and jwks
                      rule: 'has(self.secretName) ? has(self.key) != has(self.jwks)
                        : !has(self.key) && !has(self.jwks)'
                  usersFrom:
                    description: The source of users and their passwords. If this
                      field is not set, the operator does not change any users, including
                      users that it created earlier.
                    nullable: true
                    properties:
                      secretRef:
                        description: A Secret with at most 1000 users. Each key is
                          a user name, and its value is the password. Deleting a key
                          removes the user if the operator created that user, and
                          otherwise disables it.
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - secretRef
                    type: object
                  webSocket:
                    description: WebSocket and BOSH connections for browsers. Disabled
                      by default.
                    nullable: true
                    properties:
                      appProtocol:
                        description: 'The `appProtocol` value of the WebSocket port
                          in the Service `<cluster>-websocket`. Proxies use it to
                          select the backend protocol. Default: `kubernetes.io/wss`,
                          or `kubernetes.io/ws` if `plainHttp` is true.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-./_a-zA-Z0-9]+$
                        type: string
                      enabled:
                        description: Enables WebSocket (`/xmpp-websocket`) and BOSH
                          (`/http-bind`) connections over TLS.
                        type: boolean
                      exposeApi:
                        description: 'The part of the HTTP API that the Ingress or
                          HTTPRoute forwards: the incoming `Hooks`, or `All`. Default:
                          none.'
                        enum:
                        - Hooks
                        - All
                        nullable: true
                        type: string
                      httpRoute:
                        description: Creates a Gateway API HTTPRoute and a BackendTLSPolicy
                          for the WebSocket and BOSH port.
                        nullable: true
                        properties:
                          host:
                            description: 'Host name. Default: the XMPP domain.'
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                          parentRefs:
                            description: The Gateways that serve the route, at most
                              8.
                            items:
                              description: A Gateway, or one of its listeners.
                              properties:
                                name:
                                  description: Name of the Gateway.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                                namespace:
                                  description: 'Namespace of the Gateway. Default:
                                    the namespace of this XmppCluster.'
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                sectionName:
                                  description: 'Name of the listener. Default: all
                                    matching listeners.'
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  type: string
                              required:
                              - name
                              type: object
                            maxItems: 8
                            minItems: 1
                            type: array
                        required:
                        - parentRefs
                        type: object
                      ingress:
                        description: Creates an Ingress for the WebSocket and BOSH
                          port.
                        nullable: true
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            description: Annotations of the Ingress, at most 32. They
                              override annotations set by the operator.
                            maxProperties: 32
                            type: object
                          className:
                            description: 'Class of the Ingress, such as `nginx`. Default:
                              the default class of the Kubernetes cluster.'
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            type: string
                          host:
                            description: 'Host name. Default: the XMPP domain.'
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                          tlsSecretName:
                            description: 'Name of the Secret with the TLS certificate
                              for the Ingress. Default: the ingress controller''s
                              certificate.'
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        type: object
                      origins:
                        description: 'Origins of the web pages that may connect, at
                          most 64. Example: `https://meet.example.test`. By default,
                          all origins are allowed.'
                        items:
                          maxLength: 300
                          pattern: ^https?://[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}))?$
                          type: string
                        maxItems: 64
                        type: array
                      plainHttp:
                        description: Serves plain HTTP instead of HTTPS on the WebSocket
                          and BOSH port. Use this setting if your proxy terminates
                          TLS and cannot re-encrypt traffic. WebSocket connections
                          are then accepted only from trusted proxies, and passwords
                          cross the pod network unencrypted. Default false.
                        type: boolean
                      port:
                        description: The HTTPS port on which members listen. Default
                          5443.
                        format: int32
                        maximum: 65535
                        minimum: 1024
                        nullable: true
                        type: integer
                        x-kubernetes-validations:
                        - message: 'webSocket.port must not be one of the members''
                            other ports: 5221, 5222, 5223, 7222, 8443, 9090'
                          rule: '!(self in [5221, 5222, 5223, 7222, 8443, 9090])'
                    required:
                    - enabled
                    type: object
                    x-kubernetes-validations:
                    - message: webSocket can have only one of ingress and httpRoute
                      rule: '!has(self.ingress) || !has(self.httpRoute)'
                required:
                - enabled
                type: object
              commonMetadata:
                description: Labels and annotations for every object that the operator
                  creates for this resource, including pods, Jobs and volume claims.
                  An entry in a template takes precedence. Changes cause a rolling
                  restart.
                nullable: true
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: Additional annotations. Annotations set by the operator
                      cannot be overridden.
                    maxProperties: 32
                    type: object
                  labels:
                    additionalProperties:
                      type: string
                    description: Additional labels. Labels set by the operator cannot
                      be overridden.
                    maxProperties: 32
                    type: object
                type: object
              config:
                description: 'Additional settings for the members'' configuration
                  file (`node.toml`), using the same sections and keys. Example: `limits:
                  {connections_per_address: 5000}`. The settings are validated before
                  any pod is restarted. Keys that the operator manages, such as ports
                  and certificates, are rejected.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              domain:
                description: The XMPP domain. It must be a lowercase DNS name in ASCII
                  form, and cannot be changed later. Each bridge has the address `<bridge>.<domain>`.
                maxLength: 200
                minLength: 1
                pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                type: string
                x-kubernetes-validations:
                - message: 'domain is immutable: certificates, addresses and stored
                    data depend on it; create another XmppCluster instead'
                  rule: self == oldSelf
                - message: domain must be a DNS name, not an IP address
                  rule: '!self.matches(''^[0-9.]+$'')'
                - message: 'domain must not have an internationalised label (xn--bcher-kva):
                    such domains are not supported'
                  rule: '!self.matches(''(^|[.])xn--'')'
              domains:
                description: Additional user domains, at most 32. Changes do not restart
                  pods. Deleting an entry removes the domain only if the operator
                  created the domain and it has no users.
                items:
                  description: A user domain.
                  properties:
                    anonymous:
                      description: Allows anyone to log in without a password or token.
                        Default false.
                      type: boolean
                    directory:
                      description: An external directory that authenticates users.
                        If this field is set, passwords stored in the cluster (see
                        `passwords`) work only for users who are not in the directory.
                      nullable: true
                      properties:
                        caRef:
                          description: 'The PEM-encoded CA used to verify the directory''s
                            certificate. Default: the CAs in the member image.'
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. The value stored under
                                this key must not exceed 65 536 bytes.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        hook:
                          description: A web service that verifies passwords. It receives
                            one POST request per login.
                          nullable: true
                          properties:
                            secretRef:
                              description: A Secret that contains the bearer token
                                sent with each request.
                              properties:
                                key:
                                  description: Key in the Secret. The value stored
                                    under this key must not exceed 65 536 bytes.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            url:
                              description: URL of the service. HTTPS is required unless
                                the host is localhost.
                              maxLength: 2048
                              pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                              type: string
                          required:
                          - secretRef
                          - url
                          type: object
                        ldap:
                          description: An LDAP server, or Active Directory.
                          nullable: true
                          properties:
                            activeDirectory:
                              description: 'Uses the defaults for Active Directory:
                                `sAMAccountName` as the login name and `objectGUID`
                                as the unique ID. Default false.'
                              type: boolean
                            base:
                              description: Base DN for user searches.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            bindDn:
                              description: 'DN of the account used for searches. Default:
                                anonymous bind.'
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            bindPasswordRef:
                              description: A Secret that contains the password of
                                the account used for searches.
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret. The value stored
                                    under this key must not exceed 65 536 bytes.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            filter:
                              description: Search filter for users, in which `%u`
                                is replaced with the user name. Default `(uid=%u)`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            groupBase:
                              description: 'Base DN for group searches. Default: the
                                value of `base`.'
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            idAttribute:
                              description: 'The LDAP attribute that identifies a person,
                                used to detect renames and to keep a new person with
                                a reused name out of the existing account. Default:
                                the server''s ID of the entry, such as `entryUUID`
                                or `objectGUID`.'
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            loginGroups:
                              description: Search filter for the groups whose members
                                may log in. By default, all users may log in.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            sharedGroups:
                              description: Search filter for the groups whose members
                                appear in each other's rosters (contact lists).
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            syncSeconds:
                              description: Interval in seconds at which users are
                                synchronized with the directory. 0 disables synchronization.
                                Default 300.
                              format: int32
                              maximum: 86400
                              minimum: 0
                              nullable: true
                              type: integer
                            tls:
                              description: TLS mode for LDAP connections.
                              enum:
                              - Verified
                              - Unverified
                              - Disabled
                              nullable: true
                              type: string
                            urls:
                              description: URLs of the LDAP servers. All listed servers
                                must hold the same data. Use `ldaps://HOST[:PORT]`
                                for TLS, or `ldap://HOST[:PORT]` for STARTTLS.
                              items:
                                maxLength: 300
                                pattern: ^ldaps?://[^/@ ]+/?$
                                type: string
                              maxItems: 8
                              minItems: 1
                              type: array
                          required:
                          - base
                          - urls
                          type: object
                        oidc:
                          description: An OpenID Connect provider.
                          nullable: true
                          properties:
                            audiences:
                              description: Accepted audiences (`aud`).
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 100
                              minItems: 1
                              type: array
                            clearGroupsWithoutClaim:
                              description: Lets a token without the groups claim end
                                the issuer's memberships, even if its app has never
                                had the claim. Default false.
                              type: boolean
                            clientId:
                              description: The ID of the client as which the web client
                                logs users in. It must be one of `audiences`. Requires
                                cluster level 8.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            clientSecretRef:
                              description: 'A Secret that contains the secret of that
                                client. Default: a public client, whose codes the
                                browser redeems. Requires cluster level 9.'
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret. The value stored
                                    under this key must not exceed 65 536 bytes.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            displayClaim:
                              description: The claim that contains the user's display
                                name. Default `name`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            groupsClaim:
                              description: The claim that contains the user's groups.
                                Default `groups`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            idClaim:
                              description: The claim that permanently identifies a
                                person, such as `oid` for Microsoft Entra ID. Default
                                `sub`.
                              maxLength: 255
                              minLength: 1
                              nullable: true
                              type: string
                            issuer:
                              description: Issuer URL. It must exactly match the `iss`
                                claim.
                              maxLength: 2048
                              pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                              type: string
                            loginGroups:
                              description: The groups whose members may log in. By
                                default, all users may log in.
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 100
                              type: array
                            nameClaim:
                              description: The claim that contains the user's name
                                or address. Default `preferred_username`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            nameDomains:
                              description: Further domains of addresses in the name
                                claim. The part before the `@` is the user name.
                              items:
                                maxLength: 253
                                minLength: 1
                                type: string
                              maxItems: 100
                              type: array
                            requiredClaims:
                              additionalProperties:
                                items:
                                  type: string
                                type: array
                              description: 'Up to 16 claims that each token must have,
                                each with its allowed values, such as `hd: [example.test]`.'
                              maxProperties: 16
                              type: object
                            scopes:
                              description: The scopes that the web client requests
                                besides `openid`. Default `profile`, `email` and,
                                if needed and offered, `groups`. Requires cluster
                                level 9.
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 16
                              type: array
                            sharedGroups:
                              description: The groups whose members appear in each
                                other's rosters (contact lists). Use `*` to select
                                all groups.
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 100
                              type: array
                          required:
                          - audiences
                          - issuer
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: directory must have exactly one of ldap, oidc and
                          hook
                        rule: '[has(self.ldap), has(self.oidc), has(self.hook)].exists_one(given,
                          given)'
                    multiUseInvitations:
                      description: Allows invitations with which several people create
                        accounts. Requires cluster level 8. Default false.
                      nullable: true
                      type: boolean
                    name:
                      description: The domain name, in lower case. If it equals `spec.domain`,
                        this entry overrides `clients.anonymous` and `clients.token`.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    passwords:
                      description: Allows login with passwords stored in the cluster.
                        The default is normally true. If `directory` is set and `usersFrom`
                        is not, the default is false, so that users rejected by the
                        directory cannot log in with an old password.
                      nullable: true
                      type: boolean
                    reach:
                      description: With whom a domain exchanges stanzas.
                      enum:
                      - All
                      - Domain
                      - Contacts
                      nullable: true
                      type: string
                    reachAlso:
                      description: Up to 64 further addresses or domains that a closed
                        domain reaches.
                      items:
                        maxLength: 256
                        minLength: 1
                        pattern: ^[^/*, ]+$
                        type: string
                      maxItems: 64
                      type: array
                    resources:
                      description: Maximum number of concurrent sessions per user.
                        Default 16.
                      format: int32
                      maximum: 1000
                      minimum: 1
                      nullable: true
                      type: integer
                    search:
                      description: Lets the domain's users search for each other by
                        name. Requires cluster level 8. Default false.
                      nullable: true
                      type: boolean
                    selfRemoval:
                      description: Lets users delete their own accounts, which are
                        erased after 7 days. Users from `usersFrom` or a directory
                        cannot. Requires cluster level 8. Default false.
                      nullable: true
                      type: boolean
                    tls:
                      description: 'The certificate presented to clients of this domain.
                        Default: the certificate from `spec.tls`.'
                      nullable: true
                      properties:
                        secretRef:
                          description: A Secret with `tls.crt` and `tls.key`. A renewed
                            certificate takes effect immediately.
                          properties:
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - name
                          type: object
                      required:
                      - secretRef
                      type: object
                    tokens:
                      description: Allows clients to log in with a JSON Web Token.
                        Disabled by default.
                      nullable: true
                      properties:
                        algorithm:
                          description: 'The required signature algorithm: `EdDSA`,
                            or `HS`, `RS`, `PS` or `ES` followed by `256`, `384` or
                            `512`. Default: any algorithm that matches the key type.'
                          maxLength: 5
                          nullable: true
                          pattern: ^((HS|RS|PS)(256|384|512)|ES256|ES384|ES512|EdDSA)$
                          type: string
                        audience:
                          description: 'Deprecated: use `audiences`. This audience
                            is accepted in addition to those.'
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        audiences:
                          description: 'Accepted audiences (`aud`), at most 100. Default:
                            any.'
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 100
                          type: array
                        issuer:
                          description: 'Deprecated: use `issuers`. This issuer is
                            accepted in addition to those.'
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        issuers:
                          description: 'Accepted issuers (`iss`), at most 100. Default:
                            any.'
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 100
                          type: array
                        jwks:
                          description: 'Deprecated: use `jwksRef.key`.'
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[-._a-zA-Z0-9]+$
                          type: string
                        jwksRef:
                          description: A Secret that contains a JSON Web Key Set.
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. The value stored under
                                this key must not exceed 65 536 bytes.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        jwksUrl:
                          description: URL of a JSON Web Key Set. The members' NetworkPolicy
                            allows connections to the port in this URL.
                          maxLength: 2048
                          nullable: true
                          pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                          type: string
                        key:
                          description: 'Deprecated: use `keyRef.key`.'
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[-._a-zA-Z0-9]+$
                          type: string
                        keyRef:
                          description: A Secret that contains an HMAC secret or a
                            PEM-encoded public key.
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. The value stored under
                                this key must not exceed 65 536 bytes.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._a-zA-Z0-9]+$
                              type: string
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - key
                          - name
                          type: object
                        keyServer:
                          description: URL of a server that provides public keys.
                            Each key is fetched from `<URL>/<hash>.pem`, where `<hash>`
                            is the SHA-256 hash of the key ID (`kid`). The members'
                            NetworkPolicy allows connections to the port in this URL.
                          maxLength: 2048
                          nullable: true
                          pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                          type: string
                        roomOptional:
                          description: Accepts tokens without a `room` claim. Such
                            tokens are valid for all rooms. Default false.
                          type: boolean
                        secretName:
                          description: 'Deprecated: use `keyRef.name` or `jwksRef.name`.
                            Requires `key` or `jwks`.'
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        showClaims:
                          description: Shows `context.user` and `context.group` of
                            each token in rooms outside Jitsi. Default false.
                          type: boolean
                      type: object
                      x-kubernetes-validations:
                      - message: tokens must have exactly one of keyRef, jwksRef,
                          jwksUrl and keyServer, or the legacy field secretName
                        rule: '[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl),
                          has(self.keyServer), has(self.secretName)].exists_one(given,
                          given)'
                      - message: secretName must be set together with exactly one
                          of key and jwks
                        rule: 'has(self.secretName) ? has(self.key) != has(self.jwks)
                          : !has(self.key) && !has(self.jwks)'
                    usersFrom:
                      description: The source of this domain's users and their passwords.
                        If this field is not set, the operator does not change the
                        domain's users.
                      nullable: true
                      properties:
                        secretRef:
                          description: A Secret with at most 1000 users. Each key
                            is a user name, and its value is the password. Deleting
                            a key removes the user if the operator created that user,
                            and otherwise disables it.
                          properties:
                            name:
                              description: Name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - name
                          type: object
                      required:
                      - secretRef
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: 'this domain has no login method: enable passwords, anonymous,
                      tokens or a directory'
                    rule: '!has(self.passwords) || self.passwords || (has(self.anonymous)
                      && self.anonymous) || has(self.tokens) || has(self.directory)'
                  - message: 'reachAlso applies only to a closed domain: set reach
                      to Domain or Contacts'
                    rule: '!has(self.reachAlso) || has(self.reach)'
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              drainSeconds:
                description: Seconds to wait between removing a pod from the Services
                  and stopping the pod, at most 600. Set this to the cache TTL of
                  the Kubernetes DNS server. Default 30, which is the TTL in most
                  Kubernetes clusters.
                format: int32
                maximum: 600
                minimum: 0
                nullable: true
                type: integer
              erasureGracePeriodSeconds:
                description: Grace period, in seconds, before data removed by a configuration
                  change is permanently erased. It applies when you delete a user
                  from a Secret, remove a room service or a domain, or shorten the
                  retention period of messages or files. The data becomes unavailable
                  immediately, but reverting the change within the grace period restores
                  it. A value of 0 erases data immediately. Changing this value does
                  not affect pending erasures. Default 604800 (seven days).
                format: int64
                maximum: 315360000
                minimum: 0
                nullable: true
                type: integer
              expectedUsers:
                description: Expected number of users. The operator uses this number
                  to calculate the defaults for limits, memory budgets, `resources`
                  and the initial volume size. If a new value changes the pods' resources,
                  the pods restart one at a time. Existing volumes are not resized.
                  If this field is not set, the limits are sized for 10000 users,
                  and the resource requests and volumes for 1000 users.
                format: int32
                maximum: 1000000
                minimum: 1
                nullable: true
                type: integer
              expose:
                description: Exposes the members to bridges, clients and other servers
                  outside the Kubernetes network. Disabled by default.
                nullable: true
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: Annotations for the per-member Services, at most
                      16. Use them to configure a cloud load balancer, for example.
                    maxProperties: 16
                    type: object
                  clientService:
                    description: One Service, `<cluster>-clients`, that leads to all
                      members. It inherits no settings from the per-member Services.
                      Disabled by default.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Annotations for the Service, at most 16.
                        maxProperties: 16
                        type: object
                      host:
                        description: 'DNS name or IP address of the Service in `status.dns.zone`.
                          Default: the address of the load balancer, or the internal
                          addresses of the members'' Kubernetes nodes.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                        type: string
                      loadBalancerClass:
                        description: 'The load balancer implementation. Kubernetes
                          cannot change it in an existing Service. Default: that of
                          the cloud provider.'
                        maxLength: 317
                        minLength: 1
                        nullable: true
                        type: string
                      loadBalancerSourceRanges:
                        description: 'The networks that may connect through the load
                          balancer, such as `192.0.2.0/24`. Default: all.'
                        items:
                          maxLength: 49
                          minLength: 4
                          pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                          type: string
                        maxItems: 64
                        type: array
                      nodePorts:
                        additionalProperties:
                          description: A port of the Kubernetes nodes.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        description: 'Fixed NodePorts by port name, such as `xmpp-client:
                          30222`. Kubernetes chooses the others.'
                        maxProperties: 6
                        type: object
                        x-kubernetes-validations:
                        - message: the keys of nodePorts must be xmpp-component, xmpp-client,
                            xmpps-client, xmpp-websocket, xmpp-server or xmpps-server
                          rule: self.all(name, name in ['xmpp-component', 'xmpp-client',
                            'xmpps-client', 'xmpp-websocket', 'xmpp-server', 'xmpps-server'])
                      ports:
                        description: 'The ports of the Service, named as in `expose.ports`.
                          Default: those for clients and other servers, and `xmpp-websocket`
                          unless it uses plain HTTP.'
                        items:
                          maxLength: 15
                          pattern: ^(xmpp-component|xmpp-client|xmpps-client|xmpp-websocket|xmpp-server|xmpps-server)$
                          type: string
                        maxItems: 6
                        minItems: 1
                        type: array
                      type:
                        description: Type of the Service.
                        enum:
                        - None
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        - none
                        - nodePort
                        - loadBalancer
                        type: string
                    required:
                    - type
                    type: object
                    x-kubernetes-validations:
                    - message: 'loadBalancerSourceRanges would not protect a NodePort
                        or ClusterIP: set type to LoadBalancer, or use spec.networkPolicy'
                      rule: '!(self.type in [''nodePort'', ''NodePort'', ''ClusterIP''])
                        || !has(self.loadBalancerSourceRanges) || size(self.loadBalancerSourceRanges)
                        == 0'
                  dnsEndpoint:
                    description: Creates a DNSEndpoint so that ExternalDNS publishes
                      the records in `status.dns.zone`. Default false.
                    type: boolean
                  loadBalancerClass:
                    description: 'The load balancer implementation. Kubernetes cannot
                      change it in an existing Service. Default: that of the cloud
                      provider.'
                    maxLength: 317
                    minLength: 1
                    nullable: true
                    type: string
                  loadBalancerSourceRanges:
                    description: 'The networks that may connect through the load balancer,
                      such as `192.0.2.0/24`. Default: all.'
                    items:
                      maxLength: 49
                      minLength: 4
                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                      type: string
                    maxItems: 64
                    type: array
                  members:
                    description: Per-member settings in order of pod ordinal, starting
                      at 0. At most 7 entries.
                    items:
                      description: External access settings for one member.
                      properties:
                        annotations:
                          additionalProperties:
                            type: string
                          description: Annotations for this member's Service, at most
                            16. The Service also gets the annotations in `expose.annotations`.
                          maxProperties: 16
                          type: object
                        host:
                          description: 'DNS name or IP address that external bridges
                            use to reach this member. Default: the address of the
                            load balancer, or the internal address of the pod''s Kubernetes
                            node.'
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                        nodePorts:
                          additionalProperties:
                            description: A port of the Kubernetes nodes.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                          description: 'Fixed NodePorts by port name, such as `xmpp-client:
                            30222`. Kubernetes chooses the others.'
                          maxProperties: 6
                          type: object
                          x-kubernetes-validations:
                          - message: the keys of nodePorts must be xmpp-component,
                              xmpp-client, xmpps-client, xmpp-websocket, xmpp-server
                              or xmpps-server
                            rule: self.all(name, name in ['xmpp-component', 'xmpp-client',
                              'xmpps-client', 'xmpp-websocket', 'xmpp-server', 'xmpps-server'])
                      type: object
                    maxItems: 7
                    type: array
                  ports:
                    description: 'The ports of the per-member Services: `xmpp-component`,
                      `xmpp-client`, `xmpps-client`, `xmpp-websocket`, `xmpp-server`
                      or `xmpps-server`. A port is exposed only while its feature
                      is enabled. Default: all ports that `clientService` does not
                      have.'
                    items:
                      maxLength: 15
                      pattern: ^(xmpp-component|xmpp-client|xmpps-client|xmpp-websocket|xmpp-server|xmpps-server)$
                      type: string
                    maxItems: 6
                    minItems: 1
                    type: array
                  type:
                    description: Type of the Services that are created, one for each
                      member. With `None`, only `clientService` is created. `ClusterIP`
                      is for your own TCP proxy, whose address you set in `members[].host`.
                    enum:
                    - None
                    - ClusterIP
                    - NodePort
                    - LoadBalancer
                    - none
                    - nodePort
                    - loadBalancer
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: 'loadBalancerSourceRanges would not protect a NodePort
                    or ClusterIP: set type to LoadBalancer, or use spec.networkPolicy'
                  rule: '!(self.type in [''nodePort'', ''NodePort'', ''ClusterIP''])
                    || !has(self.loadBalancerSourceRanges) || size(self.loadBalancerSourceRanges)
                    == 0'
              federation:
                description: 'Federation with other XMPP servers. Set `federation:
                  {}` to let the users of `spec.domain` reach all servers. Public
                  servers also need `expose`, and a certificate from a public CA in
                  `tls`. Changes do not restart pods. Disabled by default.'
                nullable: true
                properties:
                  abuseAddress:
                    description: The address at which other servers can report abuse,
                      such as `mailto:abuse@example.test`.
                    maxLength: 256
                    minLength: 3
                    nullable: true
                    pattern: ^[a-z]+:[!-~]+$
                    type: string
                  addresses:
                    description: Fixed addresses of remote domains, which replace
                      their SRV records. At most 64.
                    items:
                      description: The fixed address of a remote domain.
                      properties:
                        directTLS:
                          description: Uses direct TLS (XEP-0368) instead of STARTTLS.
                            Default false.
                          type: boolean
                        domain:
                          description: The remote domain. Its subdomains, such as
                            its room service, need their own entries.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                          type: string
                        host:
                          description: DNS name or IP address of the server, which
                            may be private. Use the full name of a Service, such as
                            `xmpp.chat.svc.cluster.local`.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                        port:
                          description: The server's port. Default 5269, or 5270 with
                            `directTLS`.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          nullable: true
                          type: integer
                      required:
                      - domain
                      - host
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - domain
                    x-kubernetes-list-type: map
                  allow:
                    description: The remote domains of the mode `List`, each with
                      its subdomains. At most 200.
                    items:
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    maxItems: 200
                    type: array
                  allowedNetworks:
                    description: Private networks in which DNS may place remote servers,
                      such as `10.0.0.0/8`. At most 64. By default, members connect
                      only to public addresses and to those in `addresses`.
                    items:
                      maxLength: 49
                      minLength: 4
                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                      type: string
                    maxItems: 64
                    type: array
                  blocked:
                    description: Blocked remote domains, each with its subdomains.
                      At most 1000. Domains that were blocked with `kubectl xmpp federation
                      block` also stay blocked.
                    items:
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    maxItems: 1000
                    type: array
                  bridges:
                    description: The names of the bridges that federate, at most 32.
                      By default, no bridge federates.
                    items:
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                      type: string
                    maxItems: 32
                    type: array
                  ca:
                    description: CAs that are trusted for all remote servers, in addition
                      to the public CAs.
                    nullable: true
                    properties:
                      configMapRef:
                        description: The ConfigMap that contains the CA certificates.
                        nullable: true
                        properties:
                          key:
                            description: Key that contains the certificates. Its value
                              must not exceed 262 144 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      secretRef:
                        description: The Secret that contains the CA certificates.
                        nullable: true
                        properties:
                          key:
                            description: Key that contains the certificates. Its value
                              must not exceed 262 144 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: a CA must have exactly one of secretRef and configMapRef
                      rule: has(self.secretRef) != has(self.configMapRef)
                  domains:
                    description: Additional local domains that federate, at most 32.
                      Domains that are not listed do not federate.
                    items:
                      description: A local domain that federates.
                      properties:
                        allow:
                          description: The remote domains of the mode `List`, each
                            with its subdomains. At most 200.
                          items:
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                            type: string
                          maxItems: 200
                          type: array
                        mode:
                          description: The federation mode of a domain.
                          enum:
                          - Disabled
                          - Push
                          - List
                          - Open
                          nullable: true
                          type: string
                        name:
                          description: The name of a domain in `spec.domains`. If
                            it equals `spec.domain`, this entry overrides the settings
                            for that domain.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                          type: string
                        push:
                          description: In the mode `List`, also allows push notifications
                            through any app server. Default false.
                          type: boolean
                        rejectStrangers:
                          description: Rejects messages from remote users who are
                            not contacts. Default false.
                          type: boolean
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: 'allow needs a mode: set mode to List to federate
                          only with these domains'
                        rule: '!has(self.allow) || has(self.mode)'
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  mode:
                    description: The federation mode of a domain.
                    enum:
                    - Disabled
                    - Push
                    - List
                    - Open
                    nullable: true
                    type: string
                  push:
                    description: In the mode `List`, also allows push notifications
                      through any app server. Default false.
                    type: boolean
                  rejectStrangers:
                    description: Rejects messages from remote users who are not contacts.
                      Default false.
                    type: boolean
                  roomServices:
                    description: The room services and publish-subscribe services
                      that remote users may use, such as `conference.example.test`.
                      At most 32. The domain that a service belongs to needs the mode
                      `List` or `Open`. By default, all rooms are closed to remote
                      users.
                    items:
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    maxItems: 32
                    type: array
                  trusted:
                    description: Certificates or CAs that are each trusted only for
                      one remote domain. At most 64. Requires cluster level 7.
                    items:
                      description: What is trusted for one remote domain, in addition
                        to the CAs for all domains.
                      properties:
                        ca:
                          description: The certificate of its CA, or the server's
                            own certificate, which may be self-signed.
                          properties:
                            configMapRef:
                              description: The ConfigMap that contains the CA certificates.
                              nullable: true
                              properties:
                                key:
                                  description: Key that contains the certificates.
                                    Its value must not exceed 262 144 bytes. Default
                                    `ca.crt`.
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret or ConfigMap.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - name
                              type: object
                            secretRef:
                              description: The Secret that contains the CA certificates.
                              nullable: true
                              properties:
                                key:
                                  description: Key that contains the certificates.
                                    Its value must not exceed 262 144 bytes. Default
                                    `ca.crt`.
                                  maxLength: 253
                                  minLength: 1
                                  nullable: true
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: Name of the Secret or ConfigMap.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                              required:
                              - name
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: a CA must have exactly one of secretRef and configMapRef
                            rule: has(self.secretRef) != has(self.configMapRef)
                        domain:
                          description: The remote domain, with its subdomains.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                          type: string
                      required:
                      - ca
                      - domain
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - domain
                    x-kubernetes-list-type: map
                type: object
                x-kubernetes-validations:
                - message: 'allow needs a mode: set mode to List to federate only
                    with these domains'
                  rule: '!has(self.allow) || has(self.mode)'
              groups:
                description: Groups of users with their rooms, at most 32. Changes
                  do not restart pods. Deleting an entry ends what it has granted,
                  and erases no user, room or message. Entries with the same name
                  and domain are merged, and the condition `GroupsReady` names them.
                items:
                  description: A group, whose members have each other as contacts
                    and share its rooms.
                  properties:
                    domain:
                      description: 'The domain of its members. Default: `spec.domain`.'
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    everyone:
                      description: Includes all present and future users of the domain.
                        Up to 1000 share contacts. A domain can have one such group.
                      type: boolean
                    members:
                      description: Up to 100 users, by name or address, in lower case.
                        Members who were added in another way stay.
                      items:
                        maxLength: 255
                        minLength: 1
                        pattern: ^[^A-Z\s/@]+(@[a-z0-9.-]+)?$
                        type: string
                      maxItems: 100
                      type: array
                    name:
                      description: The name that apps show in the contact list. To
                        give rooms to a group of a directory, use that group's name.
                      maxLength: 255
                      minLength: 1
                      type: string
                    rooms:
                      description: Up to 16 rooms that members can enter, and that
                        their apps join automatically.
                      items:
                        description: A room of a group. If it does not exist, the
                          operator creates a private room. The operator never destroys
                          it.
                        properties:
                          name:
                            description: The name in the default room service, or
                              the address, in lower case.
                            maxLength: 255
                            minLength: 1
                            pattern: ^[^A-Z\s/@]+(@[a-z0-9.-]+)?$
                            type: string
                          title:
                            description: The title that apps show. If it is omitted,
                              the room keeps its title.
                            maxLength: 255
                            minLength: 1
                            nullable: true
                            type: string
                        required:
                        - name
                        type: object
                      maxItems: 16
                      type: array
                  required:
                  - name
                  type: object
                maxItems: 32
                type: array
              hibernated:
                description: Stops all pods of the cluster but keeps its volumes,
                  Secrets and addresses. Set it back to false to start the cluster
                  again. Default false.
                type: boolean
              image:
                description: Container image of the members. Defaults to the image
                  configured in the operator. `updatePolicy` controls when a new default
                  image is applied.
                maxLength: 512
                minLength: 1
                nullable: true
                type: string
              imagePullPolicy:
                description: Image pull policy of the member pods.
                enum:
                - Always
                - IfNotPresent
                - Never
                nullable: true
                type: string
              jitsi:
                description: Configures the cluster to replace Prosody in Jitsi Meet,
                  and enables client connections. Adding or removing this field causes
                  a rolling restart. Changing its subfields does not restart pods.
                  Removing this field ends all conferences.
                nullable: true
                properties:
                  admins:
                    description: Additional addresses that have owner permissions
                      in every room, at most 90.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 90
                    type: array
                  allowEmptyToken:
                    description: 'Allows login to the participant domain (`jitsi.domain`)
                      without a token, even if `login` is `Tokens`. This corresponds
                      to Jitsi''s `JWT_ALLOW_EMPTY`. Default: the setting of the Jitsi
                      chart, or false.'
                    nullable: true
                    type: boolean
                  authDomain:
                    description: Domain for the accounts of Jitsi components. Default
                      `auth.<jitsi.domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  directory:
                    description: The directory that checks passwords when `login`
                      is `Directory`.
                    nullable: true
                    properties:
                      caRef:
                        description: 'The PEM-encoded CA used to verify the directory''s
                          certificate. Default: the CAs in the member image.'
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. The value stored under
                              this key must not exceed 65 536 bytes.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      hook:
                        description: A web service that verifies passwords. It receives
                          one POST request per login.
                        nullable: true
                        properties:
                          secretRef:
                            description: A Secret that contains the bearer token sent
                              with each request.
                            properties:
                              key:
                                description: Key in the Secret. The value stored under
                                  this key must not exceed 65 536 bytes.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - key
                            - name
                            type: object
                          url:
                            description: URL of the service. HTTPS is required unless
                              the host is localhost.
                            maxLength: 2048
                            pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                            type: string
                        required:
                        - secretRef
                        - url
                        type: object
                      ldap:
                        description: An LDAP server, or Active Directory.
                        nullable: true
                        properties:
                          activeDirectory:
                            description: 'Uses the defaults for Active Directory:
                              `sAMAccountName` as the login name and `objectGUID`
                              as the unique ID. Default false.'
                            type: boolean
                          base:
                            description: Base DN for user searches.
                            maxLength: 2048
                            minLength: 1
                            type: string
                          bindDn:
                            description: 'DN of the account used for searches. Default:
                              anonymous bind.'
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          bindPasswordRef:
                            description: A Secret that contains the password of the
                              account used for searches.
                            nullable: true
                            properties:
                              key:
                                description: Key in the Secret. The value stored under
                                  this key must not exceed 65 536 bytes.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - key
                            - name
                            type: object
                          filter:
                            description: Search filter for users, in which `%u` is
                              replaced with the user name. Default `(uid=%u)`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          groupBase:
                            description: 'Base DN for group searches. Default: the
                              value of `base`.'
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          idAttribute:
                            description: 'The LDAP attribute that identifies a person,
                              used to detect renames and to keep a new person with
                              a reused name out of the existing account. Default:
                              the server''s ID of the entry, such as `entryUUID` or
                              `objectGUID`.'
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          loginGroups:
                            description: Search filter for the groups whose members
                              may log in. By default, all users may log in.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          sharedGroups:
                            description: Search filter for the groups whose members
                              appear in each other's rosters (contact lists).
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          syncSeconds:
                            description: Interval in seconds at which users are synchronized
                              with the directory. 0 disables synchronization. Default
                              300.
                            format: int32
                            maximum: 86400
                            minimum: 0
                            nullable: true
                            type: integer
                          tls:
                            description: TLS mode for LDAP connections.
                            enum:
                            - Verified
                            - Unverified
                            - Disabled
                            nullable: true
                            type: string
                          urls:
                            description: URLs of the LDAP servers. All listed servers
                              must hold the same data. Use `ldaps://HOST[:PORT]` for
                              TLS, or `ldap://HOST[:PORT]` for STARTTLS.
                            items:
                              maxLength: 300
                              pattern: ^ldaps?://[^/@ ]+/?$
                              type: string
                            maxItems: 8
                            minItems: 1
                            type: array
                        required:
                        - base
                        - urls
                        type: object
                      oidc:
                        description: An OpenID Connect provider.
                        nullable: true
                        properties:
                          audiences:
                            description: Accepted audiences (`aud`).
                            items:
                              maxLength: 256
                              minLength: 1
                              type: string
                            maxItems: 100
                            minItems: 1
                            type: array
                          clearGroupsWithoutClaim:
                            description: Lets a token without the groups claim end
                              the issuer's memberships, even if its app has never
                              had the claim. Default false.
                            type: boolean
                          clientId:
                            description: The ID of the client as which the web client
                              logs users in. It must be one of `audiences`. Requires
                              cluster level 8.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          clientSecretRef:
                            description: 'A Secret that contains the secret of that
                              client. Default: a public client, whose codes the browser
                              redeems. Requires cluster level 9.'
                            nullable: true
                            properties:
                              key:
                                description: Key in the Secret. The value stored under
                                  this key must not exceed 65 536 bytes.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - key
                            - name
                            type: object
                          displayClaim:
                            description: The claim that contains the user's display
                              name. Default `name`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          groupsClaim:
                            description: The claim that contains the user's groups.
                              Default `groups`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          idClaim:
                            description: The claim that permanently identifies a person,
                              such as `oid` for Microsoft Entra ID. Default `sub`.
                            maxLength: 255
                            minLength: 1
                            nullable: true
                            type: string
                          issuer:
                            description: Issuer URL. It must exactly match the `iss`
                              claim.
                            maxLength: 2048
                            pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                            type: string
                          loginGroups:
                            description: The groups whose members may log in. By default,
                              all users may log in.
                            items:
                              maxLength: 256
                              minLength: 1
                              type: string
                            maxItems: 100
                            type: array
                          nameClaim:
                            description: The claim that contains the user's name or
                              address. Default `preferred_username`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          nameDomains:
                            description: Further domains of addresses in the name
                              claim. The part before the `@` is the user name.
                            items:
                              maxLength: 253
                              minLength: 1
                              type: string
                            maxItems: 100
                            type: array
                          requiredClaims:
                            additionalProperties:
                              items:
                                type: string
                              type: array
                            description: 'Up to 16 claims that each token must have,
                              each with its allowed values, such as `hd: [example.test]`.'
                            maxProperties: 16
                            type: object
                          scopes:
                            description: The scopes that the web client requests besides
                              `openid`. Default `profile`, `email` and, if needed
                              and offered, `groups`. Requires cluster level 9.
                            items:
                              maxLength: 256
                              minLength: 1
                              type: string
                            maxItems: 16
                            type: array
                          sharedGroups:
                            description: The groups whose members appear in each other's
                              rosters (contact lists). Use `*` to select all groups.
                            items:
                              maxLength: 256
                              minLength: 1
                              type: string
                            maxItems: 100
                            type: array
                        required:
                        - audiences
                        - issuer
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: directory must have exactly one of ldap, oidc and hook
                      rule: '[has(self.ldap), has(self.oidc), has(self.hook)].exists_one(given,
                        given)'
                  domain:
                    description: Domain for participants (`xmpp.domain` in the Jitsi
                      chart). It may equal `spec.domain`. Default `meet.jitsi`.
                    maxLength: 200
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  features:
                    description: Conference features and restrictions. The settings
                      of the Jitsi chart take precedence over the defaults.
                    nullable: true
                    properties:
                      allModerators:
                        description: Every participant is a moderator. Default false.
                        nullable: true
                        type: boolean
                      asyncTranscription:
                        description: The videobridge transcribes a new conference
                          when a moderator asks for captions. Requires cluster level
                          9. Default false.
                        nullable: true
                        type: boolean
                      avModeration:
                        description: Moderators can control who may enable their microphone
                          and camera. Default true.
                        nullable: true
                        type: boolean
                      breakoutRooms:
                        description: Moderators can open breakout rooms. Default true.
                        nullable: true
                        type: boolean
                      endConference:
                        description: Moderators can end a conference for all participants.
                          Default true.
                        nullable: true
                        type: boolean
                      fileSharing:
                        description: Each conference keeps a list of the files that
                          participants share. Default false.
                        nullable: true
                        type: boolean
                      filterDirectMessages:
                        description: Participants can send messages only through a
                          conference, not to accounts. Requires cluster level 9. Default
                          true; false in an installation from before that level, until
                          it is set.
                        nullable: true
                        type: boolean
                      filterMessages:
                        description: Rejects messages from non-moderators while a
                          moderator has restricted the chat. Default false.
                        nullable: true
                        type: boolean
                      hostsAreModerators:
                        description: If `waitForHost` is true, every host becomes
                          a moderator. Default true.
                        nullable: true
                        type: boolean
                      lobby:
                        description: Moderators can require new participants to wait
                          in a lobby. Default true.
                        nullable: true
                        type: boolean
                      lobbyAutostart:
                        description: Every conference starts with the lobby enabled.
                          Requires cluster level 6. Default false.
                        nullable: true
                        type: boolean
                      maxParticipants:
                        description: Maximum number of participants per conference,
                          excluding Jitsi components. Default 1000.
                        format: int32
                        maximum: 1000
                        minimum: 1
                        nullable: true
                        type: integer
                      messageModeration:
                        description: Authors can edit and delete chat messages, and
                          moderators can delete all. Requires cluster level 9. Default
                          true; false in an installation from before that level, until
                          it is set.
                        nullable: true
                        type: boolean
                      polls:
                        description: Participants can create polls. Default true.
                        nullable: true
                        type: boolean
                      presenceIdentity:
                        description: All participants see `context.user` and `context.group`
                          of each token. Requires cluster level 9. Default false.
                        nullable: true
                        type: boolean
                      storeMessages:
                        description: Messages of participants can enter archives and
                          offline queues. Requires cluster level 9. Default false.
                        nullable: true
                        type: boolean
                      tenants:
                        description: Enables conference URLs of the form `/<tenant>/<room>`.
                          Default true.
                        nullable: true
                        type: boolean
                      tokenAffiliation:
                        description: Assigns the moderator role based on the participant's
                          token. Default false.
                        nullable: true
                        type: boolean
                      tokenLobbyAutostart:
                        description: Every conference starts with the lobby enabled,
                          and a token whose `context.room.lobby_autostart` is false
                          disables that lobby. Requires cluster level 6. Default false.
                        nullable: true
                        type: boolean
                      tokenLobbyBypass:
                        description: A token whose `context.user.lobby_bypass` is
                          true bypasses the lobby. Requires cluster level 6. Default
                          false.
                        nullable: true
                        type: boolean
                      tokenLobbyOnDemand:
                        description: A token whose `context.user.lobby` is true enables
                          the lobby, and its holder waits there. All other tokens
                          bypass the lobby. Requires cluster level 6. Default false.
                        nullable: true
                        type: boolean
                      tokenNames:
                        description: Participants cannot change a display name that
                          their token sets. Requires cluster level 6. Default false.
                        nullable: true
                        type: boolean
                      tokenNoWildcard:
                        description: Tokens that are valid for all rooms, or whose
                          `sub` is `*`, cannot enter a conference. Requires cluster
                          level 6. Default false.
                        nullable: true
                        type: boolean
                      validateNicks:
                        description: Restricts nicknames to ASCII letters, digits
                          and `_`, and prevents nickname changes. Default true.
                        nullable: true
                        type: boolean
                      verifySubject:
                        description: Requires a token's `sub` claim to be either `*`
                          or the name of the room's tenant. For a room without a tenant,
                          the claim must be `*` or the value of `jitsi.domain`. Default
                          false.
                        nullable: true
                        type: boolean
                      waitForHost:
                        description: Guests wait in the lobby until a host (a participant
                          with a token or password) joins. Default false.
                        nullable: true
                        type: boolean
                    type: object
                  fullname:
                    description: 'Name prefix of the Jitsi chart''s objects. Set it
                      if the chart uses `fullnameOverride` or `nameOverride`. Default:
                      `<release>-jitsi-meet`, or `<release>` if the release name contains
                      `jitsi-meet`.'
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  guestDomain:
                    description: Domain for guests. Default `guest.<jitsi.domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  guests:
                    description: 'Allows login to the guest domain without a password
                      or token (`enableGuests` in the Jitsi chart). Default: the setting
                      of the Jitsi chart, or false.'
                    nullable: true
                    type: boolean
                  hiddenDomain:
                    description: Domain for the recorder and the transcriber. Default
                      `hidden.<jitsi.domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  internalMucDomain:
                    description: Domain of the rooms in which videobridges announce
                      themselves. Default `internal-muc.<jitsi.domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  login:
                    description: How participants log in.
                    enum:
                    - Anonymous
                    - Passwords
                    - Tokens
                    - Directory
                    nullable: true
                    type: string
                  mucDomain:
                    description: Domain for conference rooms. Default `muc.<jitsi.domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  proxy:
                    description: The HAProxy DaemonSet through which Jitsi pods connect
                      to the members.
                    nullable: true
                    properties:
                      image:
                        description: A container image that contains `haproxy` 2.6
                          or later. Default `docker.io/library/haproxy:3.2-alpine`.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      podTemplate:
                        description: Customizes the proxy pods. The main container
                          is named `haproxy`. A proxy pod must run on every Node that
                          runs a Jitsi pod. By default, proxy pods run on all Nodes
                          and tolerate all taints.
                        nullable: true
                        properties:
                          metadata:
                            description: Labels and annotations of the pods.
                            nullable: true
                            properties:
                              annotations:
                                additionalProperties:
                                  type: string
                                description: Additional annotations. Annotations set
                                  by the operator cannot be overridden.
                                maxProperties: 32
                                type: object
                              labels:
                                additionalProperties:
                                  type: string
                                description: Additional labels. Labels set by the
                                  operator cannot be overridden.
                                maxProperties: 32
                                type: object
                            type: object
                          spec:
                            description: Fields of a pod's `spec`, such as `affinity`,
                              `tolerations`, `imagePullSecrets` or `containers`.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                    type: object
                  relays:
                    description: 'STUN and TURN servers, at most 16. The Secret of
                      a TURN server may store the shared secret under the key `secret`
                      or, as in the Jitsi chart, under `TURN_CREDENTIALS`. Default:
                      the relays of the Jitsi chart, or `clients.relays`.'
                    items:
                      description: A STUN or TURN server that is advertised to clients
                        (XEP-0215) so that calls work across firewalls.
                      properties:
                        host:
                          description: DNS name or IP address of the server.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                        port:
                          description: 'Port of the server. Default: 3478, or 5349
                            for `turns`.'
                          format: int32
                          maximum: 65535
                          minimum: 1
                          nullable: true
                          type: integer
                        secretName:
                          description: Name of a Secret whose key `secret` contains
                            the TURN server's shared secret (`static-auth-secret`
                            in coturn). Clients receive temporary passwords that are
                            derived from this secret and expire after `ttl`.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        transport:
                          description: 'Transport protocol that clients use to reach
                            the server. Default: `udp`, or `tcp` for `turns`.'
                          enum:
                          - UDP
                          - TCP
                          - udp
                          - tcp
                          nullable: true
                          type: string
                        ttl:
                          description: Lifetime of a TURN password, such as `90m`.
                            The maximum is `720h`. Default `24h`.
                          maxLength: 8
                          minLength: 2
                          nullable: true
                          pattern: ^([1-9][0-9]{0,3}m|([1-9][0-9]?|[1-6][0-9]{2}|7[01][0-9]|720)h)$
                          type: string
                        type:
                          description: Type of the server.
                          enum:
                          - stun
                          - turn
                          - turns
                          type: string
                      required:
                      - host
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: a relay of type turn or turns must have a secretName,
                          and one of type stun must not
                        rule: (self.type == 'stun') != has(self.secretName)
                    maxItems: 16
                    type: array
                  release:
                    description: Name of the Jitsi Helm release. The operator reads
                      the credentials of the Jitsi components and the settings of
                      Prosody from the release. These settings are the defaults of
                      `login`, `tokens`, `directory`, `allowEmptyToken`, `guests`,
                      `features`, `relays` and `admins`.
                    maxLength: 53
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  secrets:
                    description: Secrets with the credentials of the Jitsi components,
                      to use instead of the Secrets of the Helm release. This corresponds
                      to `existingSecretName` in the Jitsi chart.
                    nullable: true
                    properties:
                      jibri:
                        description: Secret with the keys `JIBRI_XMPP_USER` and `JIBRI_XMPP_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      jicofo:
                        description: Secret with the key `JICOFO_AUTH_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      jigasi:
                        description: Secret with the keys `JIGASI_XMPP_USER` and `JIGASI_XMPP_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      jvb:
                        description: Secret with the keys `JVB_AUTH_USER` and `JVB_AUTH_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      recorder:
                        description: Secret with the keys `JIBRI_RECORDER_USER` and
                          `JIBRI_RECORDER_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      transcriber:
                        description: Secret with the keys `JIGASI_TRANSCRIBER_USER`
                          and `JIGASI_TRANSCRIBER_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    type: object
                  tokens:
                    description: Specifies which tokens are accepted when `login`
                      is `Tokens`.
                    nullable: true
                    properties:
                      algorithm:
                        description: 'The required signature algorithm: `EdDSA`, or
                          `HS`, `RS`, `PS` or `ES` followed by `256`, `384` or `512`.
                          Default: any algorithm that matches the key type.'
                        maxLength: 5
                        nullable: true
                        pattern: ^((HS|RS|PS)(256|384|512)|ES256|ES384|ES512|EdDSA)$
                        type: string
                      audience:
                        description: 'Deprecated: use `audiences`. This audience is
                          accepted in addition to those.'
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      audiences:
                        description: 'Accepted audiences (`aud`), at most 100. Default:
                          any.'
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      issuer:
                        description: 'Deprecated: use `issuers`. This issuer is accepted
                          in addition to those.'
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      issuers:
                        description: 'Accepted issuers (`iss`), at most 100. Default:
                          any.'
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      jwks:
                        description: 'Deprecated: use `jwksRef.key`.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      jwksRef:
                        description: A Secret that contains a JSON Web Key Set.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. The value stored under
                              this key must not exceed 65 536 bytes.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      jwksUrl:
                        description: URL of a JSON Web Key Set. The members' NetworkPolicy
                          allows connections to the port in this URL.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      key:
                        description: 'Deprecated: use `keyRef.key`.'
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      keyRef:
                        description: A Secret that contains an HMAC secret or a PEM-encoded
                          public key.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. The value stored under
                              this key must not exceed 65 536 bytes.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      keyServer:
                        description: URL of a server that provides public keys. Each
                          key is fetched from `<URL>/<hash>.pem`, where `<hash>` is
                          the SHA-256 hash of the key ID (`kid`). The members' NetworkPolicy
                          allows connections to the port in this URL.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      roomOptional:
                        description: Accepts tokens without a `room` claim. Such tokens
                          are valid for all rooms. Default false.
                        type: boolean
                      secretName:
                        description: 'Deprecated: use `keyRef.name` or `jwksRef.name`.
                          Requires `key` or `jwks`.'
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      showClaims:
                        description: Shows `context.user` and `context.group` of each
                          token in rooms outside Jitsi. Default false.
                        type: boolean
                    type: object
                    x-kubernetes-validations:
                    - message: tokens must have exactly one of keyRef, jwksRef, jwksUrl
                        and keyServer, or the legacy field secretName
                      rule: '[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl),
                        has(self.keyServer), has(self.secretName)].exists_one(given,
                        given)'
                    - message: secretName must be set together with exactly one of
                        key and jwks
                      rule: 'has(self.secretName) ? has(self.key) != has(self.jwks)
                        : !has(self.key) && !has(self.jwks)'
                  usersFrom:
                    description: The source of participants and their passwords when
                      `login` is `Passwords`.
                    nullable: true
                    properties:
                      secretRef:
                        description: A Secret with at most 1000 users. Each key is
                          a user name, and its value is the password. Deleting a key
                          removes the user if the operator created that user, and
                          otherwise disables it.
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - secretRef
                    type: object
                type: object
                x-kubernetes-validations:
                - message: set jitsi.release, jitsi.fullname, or both jitsi.secrets.jicofo
                    and jitsi.secrets.jvb
                  rule: has(self.release) || has(self.fullname) || (has(self.secrets)
                    && has(self.secrets.jicofo) && has(self.secrets.jvb))
                - message: '''jitsi.login: Tokens'' and jitsi.tokens must be set together'
                  rule: (has(self.login) && self.login == 'Tokens') == has(self.tokens)
                - message: '''jitsi.login: Directory'' and jitsi.directory must be
                    set together'
                  rule: (has(self.login) && self.login == 'Directory') == has(self.directory)
              jobTemplate:
                description: Labels, annotations, resources and pod settings of the
                  Jobs that create, verify and restore backups.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of the CronJobs, the Jobs
                      and their pods.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations. Annotations set by the
                          operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator
                          cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                  podTemplate:
                    description: Further customizations of the pods, merged like `spec.podTemplate`.
                      The container is named `xmpp`.
                    nullable: true
                    properties:
                      metadata:
                        description: Labels and annotations of the pods.
                        nullable: true
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            description: Additional annotations. Annotations set by
                              the operator cannot be overridden.
                            maxProperties: 32
                            type: object
                          labels:
                            additionalProperties:
                              type: string
                            description: Additional labels. Labels set by the operator
                              cannot be overridden.
                            maxProperties: 32
                            type: object
                        type: object
                      spec:
                        description: Fields of a pod's `spec`, such as `affinity`,
                          `tolerations`, `imagePullSecrets` or `containers`.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                  resources:
                    description: CPU and memory of a Job. By default, it requests
                      `100m` and `64Mi`, and is limited to `1Gi` and to the CPU limit
                      of the members. A passphrase needs 256 MiB of memory.
                    nullable: true
                    properties:
                      limits:
                        description: 'The most that the container may use: `cpu`,
                          `memory`, `ephemeral-storage`, `hugepages-<size>`, or an
                          extended resource such as `example.com/device`.'
                        maxProperties: 16
                        nullable: true
                        properties:
                          cpu:
                            description: CPU, such as `1`, `0.5` or `500m`.
                            maxLength: 32
                            minimum: 0
                            not:
                              maxLength: 1
                              maximum: 1
                              minLength: 2
                              minimum: 2
                            nullable: true
                            pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)(m|[eE][-+]?0?[0-9])?$
                            x-kubernetes-preserve-unknown-fields: true
                          ephemeral-storage:
                            description: Space on the Kubernetes node for logs and
                              temporary files, such as `1Gi`.
                            maxLength: 32
                            minimum: 0
                            nullable: true
                            pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                            x-kubernetes-int-or-string: true
                          memory:
                            description: Memory, such as `256Mi`.
                            maxLength: 32
                            minimum: 0
                            nullable: true
                            pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                            x-kubernetes-int-or-string: true
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      requests:
                        description: The resources that are reserved for the container.
                          The names are those of `limits`.
                        maxProperties: 16
                        nullable: true
                        properties:
                          cpu:
                            description: CPU, such as `1`, `0.5` or `500m`.
                            maxLength: 32
                            minimum: 0
                            not:
                              maxLength: 1
                              maximum: 1
                              minLength: 2
                              minimum: 2
                            nullable: true
                            pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)(m|[eE][-+]?0?[0-9])?$
                            x-kubernetes-preserve-unknown-fields: true
                          ephemeral-storage:
                            description: Space on the Kubernetes node for logs and
                              temporary files, such as `1Gi`.
                            maxLength: 32
                            minimum: 0
                            nullable: true
                            pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                            x-kubernetes-int-or-string: true
                          memory:
                            description: Memory, such as `256Mi`.
                            maxLength: 32
                            minimum: 0
                            nullable: true
                            pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                            x-kubernetes-int-or-string: true
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    type: object
                type: object
              limits:
                description: Limits on stanzas, connections and queues, and memory
                  budgets for server modules such as `roster`. These settings apply
                  to all members.
                nullable: true
                properties:
                  budgets:
                    additionalProperties:
                      description: A quantity of bytes.
                      maxLength: 32
                      minimum: 0
                      pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                      x-kubernetes-int-or-string: true
                    description: 'Memory budgets by module name, such as `roster:
                      256Mi`. The container''s memory limit must be at least twice
                      the sum of the budgets. Changes do not restart pods. Modules
                      that are not listed keep their current budget. The default budgets
                      are calculated from `expectedUsers`.'
                    maxProperties: 32
                    type: object
                  connections:
                    description: 'Maximum number of connections per member, counting
                      both bridges and clients. Default: three times `expectedUsers`
                      or 10000, whichever is higher.'
                    format: int64
                    maximum: 1000000
                    minimum: 1000
                    nullable: true
                    type: integer
                  detachTimeoutSeconds:
                    description: Seconds to keep stanzas queued for a disconnected
                      bridge before returning them to their senders as errors. Default
                      30.
                    format: int64
                    maximum: 3600
                    minimum: 5
                    nullable: true
                    type: integer
                  maxStanzaBytes:
                    description: Maximum stanza size in bytes. Default 262144.
                    format: int64
                    maximum: 1048576
                    minimum: 10000
                    nullable: true
                    type: integer
                  sessionQueueBytes:
                    description: Maximum number of bytes queued for one bridge. Default
                      16777216.
                    format: int64
                    maximum: 268435456
                    minimum: 65536
                    nullable: true
                    type: integer
                  sessionQueueStanzas:
                    description: Maximum number of stanzas queued for one bridge.
                      Default 10000.
                    format: int64
                    maximum: 1000000
                    minimum: 1
                    nullable: true
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: limits.sessionQueueBytes must be at least twice limits.maxStanzaBytes
                  rule: '(has(self.sessionQueueBytes) ? self.sessionQueueBytes : 16777216)
                    >= 2 * (has(self.maxStanzaBytes) ? self.maxStanzaBytes : 262144)'
              networkPolicy:
                description: Narrows, extends or disables the operator's NetworkPolicies.
                  By default, the ports for bridges, clients, other servers and metrics
                  are open to all sources, and members may connect to what the spec
                  names. Changes do not restart pods.
                nullable: true
                properties:
                  bridgePeers:
                    description: 'The sources that may connect to the port for bridges.
                      An empty list allows none. Default: all.'
                    items:
                      description: The other end of a connection, as in the lists
                        `from` and `to` of a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: Selects IP addresses.
                          nullable: true
                          properties:
                            cidr:
                              description: The network, such as `192.0.2.0/24`.
                              maxLength: 49
                              minLength: 4
                              pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                              type: string
                            except:
                              description: Excluded parts of that network.
                              items:
                                maxLength: 49
                                minLength: 4
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                type: string
                              maxItems: 64
                              type: array
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: 'Selects namespaces. Default: the cluster''s
                            namespace.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                        podSelector:
                          description: 'Selects pods. Default: all pods of the selected
                            namespaces.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: a peer must have either an ipBlock, or at least one
                          of podSelector and namespaceSelector
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    nullable: true
                    type: array
                  clientPeers:
                    description: 'The sources that may connect to the ports for clients
                      and browsers, including proxies. An empty list allows none.
                      Default: all.'
                    items:
                      description: The other end of a connection, as in the lists
                        `from` and `to` of a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: Selects IP addresses.
                          nullable: true
                          properties:
                            cidr:
                              description: The network, such as `192.0.2.0/24`.
                              maxLength: 49
                              minLength: 4
                              pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                              type: string
                            except:
                              description: Excluded parts of that network.
                              items:
                                maxLength: 49
                                minLength: 4
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                type: string
                              maxItems: 64
                              type: array
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: 'Selects namespaces. Default: the cluster''s
                            namespace.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                        podSelector:
                          description: 'Selects pods. Default: all pods of the selected
                            namespaces.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: a peer must have either an ipBlock, or at least one
                          of podSelector and namespaceSelector
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    nullable: true
                    type: array
                  egress:
                    description: Further egress rules for the members' pods, for example
                      for the control plane of a service mesh.
                    items:
                      description: Allowed outgoing connections, as in the `egress`
                        list of a NetworkPolicy.
                      properties:
                        ports:
                          description: 'The ports. For a Service, name its target
                            port. Default: all.'
                          items:
                            description: A port or a range of ports.
                            properties:
                              endPort:
                                description: The last port of a range that begins
                                  at `port`.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                nullable: true
                                type: integer
                              port:
                                description: 'The number or the name of a pod''s port.
                                  Default: all.'
                                maxLength: 15
                                maximum: 65535
                                minimum: 1
                                nullable: true
                                x-kubernetes-int-or-string: true
                              protocol:
                                description: '`TCP`, `UDP` or `SCTP`. Default `TCP`.'
                                maxLength: 4
                                nullable: true
                                pattern: ^(TCP|UDP|SCTP)$
                                type: string
                            type: object
                          maxItems: 32
                          type: array
                        to:
                          description: 'The destinations. Default: all.'
                          items:
                            description: The other end of a connection, as in the
                              lists `from` and `to` of a NetworkPolicy.
                            properties:
                              ipBlock:
                                description: Selects IP addresses.
                                nullable: true
                                properties:
                                  cidr:
                                    description: The network, such as `192.0.2.0/24`.
                                    maxLength: 49
                                    minLength: 4
                                    pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                    type: string
                                  except:
                                    description: Excluded parts of that network.
                                    items:
                                      maxLength: 49
                                      minLength: 4
                                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - cidr
                                type: object
                              namespaceSelector:
                                description: 'Selects namespaces. Default: the cluster''s
                                  namespace.'
                                nullable: true
                                properties:
                                  matchExpressions:
                                    description: Requirements that must all be met.
                                    items:
                                      description: A requirement for one label.
                                      properties:
                                        key:
                                          description: Key of the label.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                        operator:
                                          description: '`In`, `NotIn`, `Exists` or
                                            `DoesNotExist`.'
                                          maxLength: 12
                                          pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                          type: string
                                        values:
                                          description: The values for `In` and `NotIn`.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 64
                                          type: array
                                      required:
                                      - key
                                      - operator
                                      type: object
                                    maxItems: 16
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    description: Labels that must all be present.
                                    maxProperties: 16
                                    type: object
                                type: object
                              podSelector:
                                description: 'Selects pods. Default: all pods of the
                                  selected namespaces.'
                                nullable: true
                                properties:
                                  matchExpressions:
                                    description: Requirements that must all be met.
                                    items:
                                      description: A requirement for one label.
                                      properties:
                                        key:
                                          description: Key of the label.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                        operator:
                                          description: '`In`, `NotIn`, `Exists` or
                                            `DoesNotExist`.'
                                          maxLength: 12
                                          pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                          type: string
                                        values:
                                          description: The values for `In` and `NotIn`.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 64
                                          type: array
                                      required:
                                      - key
                                      - operator
                                      type: object
                                    maxItems: 16
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    description: Labels that must all be present.
                                    maxProperties: 16
                                    type: object
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: a peer must have either an ipBlock, or at least
                                one of podSelector and namespaceSelector
                              rule: has(self.ipBlock) != (has(self.podSelector) ||
                                has(self.namespaceSelector))
                          maxItems: 32
                          type: array
                      type: object
                    maxItems: 32
                    type: array
                  enabled:
                    description: Set to false to delete the operator's NetworkPolicies,
                      and use your own. Default true.
                    nullable: true
                    type: boolean
                  ingress:
                    description: Further ingress rules for the members' pods, for
                      example for a sidecar.
                    items:
                      description: Allowed incoming connections, as in the `ingress`
                        list of a NetworkPolicy.
                      properties:
                        from:
                          description: 'The sources. Default: all.'
                          items:
                            description: The other end of a connection, as in the
                              lists `from` and `to` of a NetworkPolicy.
                            properties:
                              ipBlock:
                                description: Selects IP addresses.
                                nullable: true
                                properties:
                                  cidr:
                                    description: The network, such as `192.0.2.0/24`.
                                    maxLength: 49
                                    minLength: 4
                                    pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                    type: string
                                  except:
                                    description: Excluded parts of that network.
                                    items:
                                      maxLength: 49
                                      minLength: 4
                                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - cidr
                                type: object
                              namespaceSelector:
                                description: 'Selects namespaces. Default: the cluster''s
                                  namespace.'
                                nullable: true
                                properties:
                                  matchExpressions:
                                    description: Requirements that must all be met.
                                    items:
                                      description: A requirement for one label.
                                      properties:
                                        key:
                                          description: Key of the label.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                        operator:
                                          description: '`In`, `NotIn`, `Exists` or
                                            `DoesNotExist`.'
                                          maxLength: 12
                                          pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                          type: string
                                        values:
                                          description: The values for `In` and `NotIn`.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 64
                                          type: array
                                      required:
                                      - key
                                      - operator
                                      type: object
                                    maxItems: 16
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    description: Labels that must all be present.
                                    maxProperties: 16
                                    type: object
                                type: object
                              podSelector:
                                description: 'Selects pods. Default: all pods of the
                                  selected namespaces.'
                                nullable: true
                                properties:
                                  matchExpressions:
                                    description: Requirements that must all be met.
                                    items:
                                      description: A requirement for one label.
                                      properties:
                                        key:
                                          description: Key of the label.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                        operator:
                                          description: '`In`, `NotIn`, `Exists` or
                                            `DoesNotExist`.'
                                          maxLength: 12
                                          pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                          type: string
                                        values:
                                          description: The values for `In` and `NotIn`.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 64
                                          type: array
                                      required:
                                      - key
                                      - operator
                                      type: object
                                    maxItems: 16
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    description: Labels that must all be present.
                                    maxProperties: 16
                                    type: object
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: a peer must have either an ipBlock, or at least
                                one of podSelector and namespaceSelector
                              rule: has(self.ipBlock) != (has(self.podSelector) ||
                                has(self.namespaceSelector))
                          maxItems: 32
                          type: array
                        ports:
                          description: 'The ports. Default: all.'
                          items:
                            description: A port or a range of ports.
                            properties:
                              endPort:
                                description: The last port of a range that begins
                                  at `port`.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                nullable: true
                                type: integer
                              port:
                                description: 'The number or the name of a pod''s port.
                                  Default: all.'
                                maxLength: 15
                                maximum: 65535
                                minimum: 1
                                nullable: true
                                x-kubernetes-int-or-string: true
                              protocol:
                                description: '`TCP`, `UDP` or `SCTP`. Default `TCP`.'
                                maxLength: 4
                                nullable: true
                                pattern: ^(TCP|UDP|SCTP)$
                                type: string
                            type: object
                          maxItems: 32
                          type: array
                      type: object
                    maxItems: 32
                    type: array
                  jobEgress:
                    description: 'Limits the Jobs for backups to the members, DNS,
                      what the spec names for them, and these rules. The list may
                      be empty. Default: Jobs may connect to any destination.'
                    items:
                      description: Allowed outgoing connections, as in the `egress`
                        list of a NetworkPolicy.
                      properties:
                        ports:
                          description: 'The ports. For a Service, name its target
                            port. Default: all.'
                          items:
                            description: A port or a range of ports.
                            properties:
                              endPort:
                                description: The last port of a range that begins
                                  at `port`.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                nullable: true
                                type: integer
                              port:
                                description: 'The number or the name of a pod''s port.
                                  Default: all.'
                                maxLength: 15
                                maximum: 65535
                                minimum: 1
                                nullable: true
                                x-kubernetes-int-or-string: true
                              protocol:
                                description: '`TCP`, `UDP` or `SCTP`. Default `TCP`.'
                                maxLength: 4
                                nullable: true
                                pattern: ^(TCP|UDP|SCTP)$
                                type: string
                            type: object
                          maxItems: 32
                          type: array
                        to:
                          description: 'The destinations. Default: all.'
                          items:
                            description: The other end of a connection, as in the
                              lists `from` and `to` of a NetworkPolicy.
                            properties:
                              ipBlock:
                                description: Selects IP addresses.
                                nullable: true
                                properties:
                                  cidr:
                                    description: The network, such as `192.0.2.0/24`.
                                    maxLength: 49
                                    minLength: 4
                                    pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                    type: string
                                  except:
                                    description: Excluded parts of that network.
                                    items:
                                      maxLength: 49
                                      minLength: 4
                                      pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - cidr
                                type: object
                              namespaceSelector:
                                description: 'Selects namespaces. Default: the cluster''s
                                  namespace.'
                                nullable: true
                                properties:
                                  matchExpressions:
                                    description: Requirements that must all be met.
                                    items:
                                      description: A requirement for one label.
                                      properties:
                                        key:
                                          description: Key of the label.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                        operator:
                                          description: '`In`, `NotIn`, `Exists` or
                                            `DoesNotExist`.'
                                          maxLength: 12
                                          pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                          type: string
                                        values:
                                          description: The values for `In` and `NotIn`.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 64
                                          type: array
                                      required:
                                      - key
                                      - operator
                                      type: object
                                    maxItems: 16
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    description: Labels that must all be present.
                                    maxProperties: 16
                                    type: object
                                type: object
                              podSelector:
                                description: 'Selects pods. Default: all pods of the
                                  selected namespaces.'
                                nullable: true
                                properties:
                                  matchExpressions:
                                    description: Requirements that must all be met.
                                    items:
                                      description: A requirement for one label.
                                      properties:
                                        key:
                                          description: Key of the label.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                        operator:
                                          description: '`In`, `NotIn`, `Exists` or
                                            `DoesNotExist`.'
                                          maxLength: 12
                                          pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                          type: string
                                        values:
                                          description: The values for `In` and `NotIn`.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 64
                                          type: array
                                      required:
                                      - key
                                      - operator
                                      type: object
                                    maxItems: 16
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    description: Labels that must all be present.
                                    maxProperties: 16
                                    type: object
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: a peer must have either an ipBlock, or at least
                                one of podSelector and namespaceSelector
                              rule: has(self.ipBlock) != (has(self.podSelector) ||
                                has(self.namespaceSelector))
                          maxItems: 32
                          type: array
                      type: object
                    maxItems: 32
                    nullable: true
                    type: array
                  metricsPeers:
                    description: 'The sources that may connect to the port for metrics.
                      An empty list allows none. Default: all.'
                    items:
                      description: The other end of a connection, as in the lists
                        `from` and `to` of a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: Selects IP addresses.
                          nullable: true
                          properties:
                            cidr:
                              description: The network, such as `192.0.2.0/24`.
                              maxLength: 49
                              minLength: 4
                              pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                              type: string
                            except:
                              description: Excluded parts of that network.
                              items:
                                maxLength: 49
                                minLength: 4
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                type: string
                              maxItems: 64
                              type: array
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: 'Selects namespaces. Default: the cluster''s
                            namespace.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                        podSelector:
                          description: 'Selects pods. Default: all pods of the selected
                            namespaces.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: a peer must have either an ipBlock, or at least one
                          of podSelector and namespaceSelector
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    nullable: true
                    type: array
                  serverPeers:
                    description: 'The sources that may connect to the ports for federation.
                      An empty list allows none. Default: all.'
                    items:
                      description: The other end of a connection, as in the lists
                        `from` and `to` of a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: Selects IP addresses.
                          nullable: true
                          properties:
                            cidr:
                              description: The network, such as `192.0.2.0/24`.
                              maxLength: 49
                              minLength: 4
                              pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                              type: string
                            except:
                              description: Excluded parts of that network.
                              items:
                                maxLength: 49
                                minLength: 4
                                pattern: ^[0-9a-fA-F:.]+/[0-9]{1,3}$
                                type: string
                              maxItems: 64
                              type: array
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: 'Selects namespaces. Default: the cluster''s
                            namespace.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                        podSelector:
                          description: 'Selects pods. Default: all pods of the selected
                            namespaces.'
                          nullable: true
                          properties:
                            matchExpressions:
                              description: Requirements that must all be met.
                              items:
                                description: A requirement for one label.
                                properties:
                                  key:
                                    description: Key of the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: '`In`, `NotIn`, `Exists` or `DoesNotExist`.'
                                    maxLength: 12
                                    pattern: ^(In|NotIn|Exists|DoesNotExist)$
                                    type: string
                                  values:
                                    description: The values for `In` and `NotIn`.
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - key
                                - operator
                                type: object
                              maxItems: 16
                              type: array
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: Labels that must all be present.
                              maxProperties: 16
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: a peer must have either an ipBlock, or at least one
                          of podSelector and namespaceSelector
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    nullable: true
                    type: array
                type: object
              paused:
                description: 'Pauses reconciliation: the operator only updates the
                  status and renews certificates. The cluster keeps running. Default
                  false.'
                type: boolean
              podTemplate:
                description: Customizes the member pods, for example with scheduling
                  rules or additional containers. The main container is named `xmpp-node`.
                  Changes cause a rolling restart.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of the pods.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations. Annotations set by the
                          operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator
                          cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                  spec:
                    description: Fields of a pod's `spec`, such as `affinity`, `tolerations`,
                      `imagePullSecrets` or `containers`.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                type: object
              replicas:
                default: 3
                description: 'Number of members: 1 (no fault tolerance), 3, 5 or 7.
                  Default 3.'
                format: int32
                maximum: 7
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: 'replicas must be 1, 3, 5 or 7: an even number of members
                    does not improve fault tolerance'
                  rule: self in [1, 3, 5, 7]
              resources:
                description: Resources of each member, as in a container. The default
                  requests are 100m of CPU and 128Mi of memory. The default memory
                  limit is 1Gi, or 1900Mi with `clients`, and at least the memory
                  request. These defaults follow `expectedUsers`. A cluster that has
                  served clients with the former default of 1Gi keeps it until you
                  set a limit or `expectedUsers`.
                nullable: true
                properties:
                  limits:
                    description: 'The most that the container may use: `cpu`, `memory`,
                      `ephemeral-storage`, `hugepages-<size>`, or an extended resource
                      such as `example.com/device`.'
                    maxProperties: 16
                    nullable: true
                    properties:
                      cpu:
                        description: CPU, such as `1`, `0.5` or `500m`.
                        maxLength: 32
                        minimum: 0
                        not:
                          maxLength: 1
                          maximum: 1
                          minLength: 2
                          minimum: 2
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)(m|[eE][-+]?0?[0-9])?$
                        x-kubernetes-preserve-unknown-fields: true
                      ephemeral-storage:
                        description: Space on the Kubernetes node for logs and temporary
                          files, such as `1Gi`.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                      memory:
                        description: Memory, such as `256Mi`.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  requests:
                    description: The resources that are reserved for the container.
                      The names are those of `limits`.
                    maxProperties: 16
                    nullable: true
                    properties:
                      cpu:
                        description: CPU, such as `1`, `0.5` or `500m`.
                        maxLength: 32
                        minimum: 0
                        not:
                          maxLength: 1
                          maximum: 1
                          minLength: 2
                          minimum: 2
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)(m|[eE][-+]?0?[0-9])?$
                        x-kubernetes-preserve-unknown-fields: true
                      ephemeral-storage:
                        description: Space on the Kubernetes node for logs and temporary
                          files, such as `1Gi`.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                      memory:
                        description: Memory, such as `256Mi`.
                        maxLength: 32
                        minimum: 0
                        nullable: true
                        pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                        x-kubernetes-int-or-string: true
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                type: object
              restoreFrom:
                description: A backup from which to initialize the cluster. Ignored
                  if the cluster already has data.
                nullable: true
                properties:
                  identityRef:
                    description: A Secret that contains the private key for decrypting
                      the backup. This is the key that `xmpp backup key` generated.
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret. The value stored under this
                          key must be 1 to 1024 bytes long. Default `secret`.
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
                  isolated:
                    description: 'Restore as an isolated drill, even if the operator
                      cannot see the original, as in another Kubernetes cluster. A
                      restore beside its running original is always isolated. The
                      annotation `xmppcluster.dev/take-over` ends the isolation. Default:
                      false.'
                    nullable: true
                    type: boolean
                  name:
                    description: 'Name of the backup, such as `xmpp-20261221T030000Z-0123456789abcdef.backup`.
                      Default: the newest one.'
                    maxLength: 255
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_][A-Za-z0-9._-]*\.backup$
                    type: string
                  passphraseRef:
                    description: A Secret that contains the passphrase for decrypting
                      the backup.
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret. The value stored under this
                          key must be 1 to 1024 bytes long. Default `secret`.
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
                  s3:
                    description: The S3 bucket that contains the backup.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket, which must exist.
                        maxLength: 255
                        minLength: 1
                        pattern: ^[A-Za-z0-9._-]+$
                        type: string
                      ca:
                        description: 'The CA used to verify the certificate of the
                          S3 endpoint. Default: the standard public CAs.'
                        nullable: true
                        properties:
                          configMapRef:
                            description: The ConfigMap that contains the CA certificates.
                            nullable: true
                            properties:
                              key:
                                description: Key that contains the certificates. Its
                                  value must not exceed 262 144 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          secretRef:
                            description: The Secret that contains the CA certificates.
                            nullable: true
                            properties:
                              key:
                                description: Key that contains the certificates. Its
                                  value must not exceed 262 144 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                        type: object
                        x-kubernetes-validations:
                        - message: a CA must have exactly one of secretRef and configMapRef
                          rule: has(self.secretRef) != has(self.configMapRef)
                      credentialsRef:
                        description: A Secret with the keys `AWS_ACCESS_KEY_ID` and
                          `AWS_SECRET_ACCESS_KEY`. In `chat.upload.s3`, this field
                          is required. In `backup.s3` and `restoreFrom.s3`, it is
                          optional and defaults to the workload identity of the service
                          account in `podTemplate.spec.serviceAccountName`. A Secret
                          for backups may also contain `AWS_SESSION_TOKEN`.
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      endpoint:
                        description: 'URL of the S3 endpoint, such as `https://s3.example.test:9000`.
                          Default: the AWS endpoint.'
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^https?://[^\s@]+$
                        type: string
                      env:
                        additionalProperties:
                          type: string
                        description: 'Up to 16 additional environment variables for
                          the `xmpp backup` command. Examples: `HTTPS_PROXY`, `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`.
                          Do not put secrets here.'
                        maxProperties: 16
                        type: object
                      prefix:
                        description: 'Prefix of the object keys in the bucket, such
                          as `xmpp/calls`. Default: none.'
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^[A-Za-z0-9._=-]+(/[A-Za-z0-9._=-]+)*$
                        type: string
                      region:
                        description: Region of the bucket. Default `us-east-1`.
                        maxLength: 100
                        minLength: 1
                        nullable: true
                        pattern: ^[A-Za-z0-9_-]+$
                        type: string
                    required:
                    - bucket
                    type: object
                  volume:
                    description: The volume that contains the backup.
                    nullable: true
                    properties:
                      claimName:
                        description: Name of the PersistentVolumeClaim.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - claimName
                    type: object
                type: object
                x-kubernetes-validations:
                - message: restoreFrom must have exactly one of volume and s3
                  rule: has(self.volume) != has(self.s3)
                - message: restoreFrom must have exactly one of identityRef and passphraseRef
                    to decrypt the backup
                  rule: has(self.identityRef) != has(self.passphraseRef)
              roomServices:
                description: Additional chat room services, at most 32. Changes do
                  not restart pods. If you delete the entry of a service that the
                  operator created, its rooms are disabled immediately and erased
                  after `erasureGracePeriodSeconds`.
                items:
                  description: A chat room service and the settings that apply to
                    all its rooms.
                  properties:
                    creators:
                      description: Addresses and user domains that may create rooms,
                        at most 100. By default, anyone can create rooms.
                      items:
                        maxLength: 1023
                        minLength: 1
                        type: string
                      maxItems: 100
                      type: array
                    defaults:
                      description: Default settings for new rooms. Existing rooms
                        are not affected.
                      nullable: true
                      properties:
                        allowInvites:
                          description: All occupants of a members-only room may invite
                            others.
                          nullable: true
                          type: boolean
                        archived:
                          description: Stores messages in the room's history and archive.
                            Default true.
                          nullable: true
                          type: boolean
                        changeSubject:
                          description: Allows all occupants who can send messages
                            to change the subject.
                          nullable: true
                          type: boolean
                        logged:
                          description: Notifies occupants that the room is publicly
                            logged.
                          nullable: true
                          type: boolean
                        maxOccupants:
                          description: Maximum number of occupants.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          nullable: true
                          type: integer
                        membersOnly:
                          description: Only room members may join.
                          nullable: true
                          type: boolean
                        moderated:
                          description: Only room members, and occupants granted voice
                            by a moderator, may send messages.
                          nullable: true
                          type: boolean
                        nonAnonymous:
                          description: Shows real addresses to all occupants instead
                            of only to moderators.
                          nullable: true
                          type: boolean
                        persistent:
                          description: Keeps the room after the last occupant leaves.
                          nullable: true
                          type: boolean
                        public:
                          description: Includes the room in the public room list.
                          nullable: true
                          type: boolean
                      type: object
                    domain:
                      description: Domain of the rooms.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    fixed:
                      description: Room configuration fields that room owners cannot
                        change. Omit the `muc#roomconfig_` prefix, as in `persistentroom`.
                      items:
                        maxLength: 32
                        minLength: 1
                        type: string
                      maxItems: 32
                      type: array
                    owners:
                      description: Addresses that have owner permissions in every
                        room, at most 100.
                      items:
                        maxLength: 1023
                        minLength: 1
                        type: string
                      maxItems: 100
                      type: array
                    senders:
                      description: Up to 100 addresses and domains that may use the
                        service. The addresses in `owners` may also use it. By default,
                        anyone can use the service.
                      items:
                        maxLength: 1023
                        minLength: 1
                        type: string
                      maxItems: 100
                      type: array
                    unlocked:
                      description: Allows users to join a new room before its owner
                        has configured it. Default false.
                      type: boolean
                    wildcard:
                      description: Pattern for tenant domains, such as `conference.*.example.test`,
                        where `*` matches exactly one DNS label. Each tenant has separate
                        rooms.
                      maxLength: 253
                      nullable: true
                      pattern: ^[-a-z0-9.]+\.\*\.[-a-z0-9.]+$
                      type: string
                  required:
                  - domain
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - domain
                x-kubernetes-list-type: map
              rooms:
                description: Settings for the chat room service. If this field is
                  not set, the operator leaves the service's current settings unchanged.
                nullable: true
                properties:
                  creators:
                    description: Addresses that may create rooms, at most 100. By
                      default, anyone can create rooms.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 100
                    type: array
                  domain:
                    description: 'Domain of the room service. Changing it closes all
                      existing rooms. Default: `conference.<XMPP domain>`.'
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  enabled:
                    description: Enables chat rooms. Setting it to `false` closes
                      all rooms, including persistent rooms.
                    type: boolean
                  owners:
                    description: Addresses that have owner permissions in every room,
                      at most 100.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 100
                    type: array
                required:
                - enabled
                type: object
              secretTemplate:
                description: Additional labels and annotations for the Secrets that
                  the operator creates for this resource, including those with the
                  keys of its CAs.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of the objects.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations. Annotations set by the
                          operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator
                          cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                type: object
              serviceTemplate:
                description: Additional labels and annotations for the cluster's Services,
                  and their IP families.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of all Services.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations. Annotations set by the
                          operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator
                          cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                  spec:
                    description: The IP families of all Services, except for that
                      of the proxy for Jitsi.
                    nullable: true
                    properties:
                      ipFamilies:
                        description: '`IPv4`, `IPv6` or both. Kubernetes cannot change
                          the first one in an existing Service. Default: those of
                          the Kubernetes cluster.'
                        items:
                          maxLength: 4
                          pattern: ^IPv[46]$
                          type: string
                        maxItems: 2
                        minItems: 1
                        nullable: true
                        type: array
                      ipFamilyPolicy:
                        description: '`SingleStack`, `PreferDualStack` or `RequireDualStack`.
                          Default `SingleStack`.'
                        maxLength: 16
                        nullable: true
                        pattern: ^(SingleStack|PreferDualStack|RequireDualStack)$
                        type: string
                    type: object
                type: object
              storage:
                description: The persistent volumes of the members.
                nullable: true
                properties:
                  size:
                    description: Size of each volume, at least `64Mi`. Volumes can
                      be expanded if the storage class allows it, but cannot shrink.
                      The `VolumesReady` condition reports a pending or failed resize.
                      Default `1Gi`, or `10Gi` if `chat` is set. If `expectedUsers`
                      is set, the default for a new cluster is large enough for one
                      year of message history.
                    maxLength: 32
                    minimum: 0
                    nullable: true
                    pattern: ^\+?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[kMGTPE]|[eE]\+?[01]?[0-9])?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: storage.size must be at least 64Mi
                      rule: quantity(string(self)).compareTo(quantity('64Mi')) >=
                        0
                  storageClassName:
                    description: 'Storage class for new volumes. Existing volumes
                      keep their class until you replace them. Default: the default
                      class of the Kubernetes cluster.'
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  whenDeleted:
                    description: Whether the cluster's data is kept when the XmppCluster
                      is deleted.
                    enum:
                    - Retain
                    - Delete
                    nullable: true
                    type: string
                type: object
              tls:
                description: The certificate that members present to bridges and clients.
                  By default, the operator creates a CA and issues the certificate.
                nullable: true
                properties:
                  bridgeCA:
                    description: Requires every bridge to present a client certificate
                      in addition to its secret. The certificate must be valid for
                      the bridge's address and issued by one of the CAs that this
                      field references. CA changes take effect without a restart.
                      By default, no client certificate is required.
                    nullable: true
                    properties:
                      configMapRef:
                        description: The ConfigMap that contains the CA certificates.
                        nullable: true
                        properties:
                          key:
                            description: Key that contains the certificates. Its value
                              must not exceed 262 144 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      secretRef:
                        description: The Secret that contains the CA certificates.
                        nullable: true
                        properties:
                          key:
                            description: Key that contains the certificates. Its value
                              must not exceed 262 144 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: a CA must have exactly one of secretRef and configMapRef
                      rule: has(self.secretRef) != has(self.configMapRef)
                  generated:
                    description: If set, the operator creates its own CA and uses
                      it to issue and renew the server certificate.
                    nullable: true
                    type: object
                  issuerRef:
                    description: The cert-manager issuer that issues and renews the
                      certificate. The operator creates a Certificate resource for
                      the XMPP domain.
                    nullable: true
                    properties:
                      group:
                        description: API group of the issuer. Default `cert-manager.io`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      kind:
                        description: 'Kind of the issuer: `Issuer` (default), `ClusterIssuer`,
                          or the kind of an external issuer.'
                        maxLength: 63
                        minLength: 1
                        nullable: true
                        type: string
                      name:
                        description: Name of the issuer.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  secretRef:
                    description: A Secret of type `kubernetes.io/tls` with the keys
                      `tls.crt`, `tls.key` and `ca.crt`, for example from cert-manager.
                      The operator copies `ca.crt` into each bridge's Secret. A new
                      certificate takes effect without a restart.
                    nullable: true
                    properties:
                      name:
                        description: Name of the Secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                type: object
                x-kubernetes-validations:
                - message: tls must have exactly one of generated, secretRef and issuerRef
                  rule: '(has(self.generated) ? 1 : 0) + (has(self.secretRef) ? 1
                    : 0) + (has(self.issuerRef) ? 1 : 0) == 1'
              trustedCA:
                description: CAs that members and Jobs trust in addition to the public
                  ones, such as your company's. They verify key servers, issuers,
                  directories, buckets, databases, webhooks and other XMPP servers,
                  except where a `ca` of such a service replaces the public CAs. A
                  change restarts the members one by one.
                nullable: true
                properties:
                  configMapRef:
                    description: The ConfigMap that contains the CA certificates.
                    nullable: true
                    properties:
                      key:
                        description: Key that contains the certificates. Its value
                          must not exceed 262 144 bytes. Default `ca.crt`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      name:
                        description: Name of the Secret or ConfigMap.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  secretRef:
                    description: The Secret that contains the CA certificates.
                    nullable: true
                    properties:
                      key:
                        description: Key that contains the certificates. Its value
                          must not exceed 262 144 bytes. Default `ca.crt`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      name:
                        description: Name of the Secret or ConfigMap.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                type: object
                x-kubernetes-validations:
                - message: a CA must have exactly one of secretRef and configMapRef
                  rule: has(self.secretRef) != has(self.configMapRef)
              updatePolicy:
                description: Controls when the pods are updated after an operator
                  upgrade.
                enum:
                - OnRequest
                - Automatic
                nullable: true
                type: string
              updateWindow:
                description: 'The maintenance window in which updates may start. Applies
                  when `updatePolicy` is `Automatic`. Default: any time.'
                nullable: true
                properties:
                  days:
                    description: 'Days of the week in cron format, such as `Sat,Sun`
                      or `1-5`. Default: every day.'
                    maxLength: 64
                    minLength: 1
                    nullable: true
                    pattern: ^(\*|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?(,([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)*)$
                    type: string
                  hours:
                    description: 'Hours of the day in cron format. For example, `2-4`
                      means 02:00 to 04:59. Default: all hours.'
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    pattern: ^(\*|[0-9]{1,2}(-[0-9]{1,2})?(,[0-9]{1,2}(-[0-9]{1,2})?)*)$
                    type: string
                  timeZone:
                    description: Time zone for `days` and `hours`, such as `Europe/Oslo`.
                      Default `Etc/UTC`.
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_+/-]+$
                    type: string
                type: object
              volumeClaimTemplate:
                description: Additional labels and annotations for the PersistentVolumeClaims
                  of the members, and for the one that the operator creates for backups.
                  Changes also apply to existing claims.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of the objects.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations. Annotations set by the
                          operator cannot be overridden.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Additional labels. Labels set by the operator
                          cannot be overridden.
                        maxProperties: 32
                        type: object
                    type: object
                type: object
              web:
                description: 'Enables the administration web pages. They are served
                  only on the loopback address of each pod, so use `kubectl xmpp web`
                  to open them. Adding or removing this field restarts the pods one
                  at a time. Changing web accounts does not restart pods. Default:
                  disabled.'
                nullable: true
                properties:
                  adminsFrom:
                    description: Administrator accounts. They can view all pages,
                      download backups, and change users, rooms and domains.
                    nullable: true
                    properties:
                      secretRef:
                        description: A Secret in which each key is an account name
                          and each value is a password of 8 to 1024 bytes. Deleting
                          a key removes the account. A cluster can have a maximum
                          of 100 web accounts.
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - secretRef
                    type: object
                  readOnlyFrom:
                    description: Accounts that can view the pages but cannot change
                      the cluster.
                    nullable: true
                    properties:
                      secretRef:
                        description: A Secret in which each key is an account name
                          and each value is a password of 8 to 1024 bytes. Deleting
                          a key removes the account. A cluster can have a maximum
                          of 100 web accounts.
                        properties:
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                    required:
                    - secretRef
                    type: object
                type: object
                x-kubernetes-validations:
                - message: 'web requires accounts: set adminsFrom, readOnlyFrom or
                    both'
                  rule: has(self.adminsFrom) || has(self.readOnlyFrom)
            required:
            - domain
            type: object
            x-kubernetes-validations:
            - message: 'jitsi needs clients: set spec.clients.enabled to true, or
                remove spec.clients'
              rule: '!has(self.jitsi) || !has(self.clients) || self.clients.enabled'
            - message: 'chat needs clients: set spec.clients.enabled to true, or remove
                spec.clients'
              rule: '!has(self.chat) || !has(self.clients) || self.clients.enabled'
            - message: 'domains need clients: set clients.enabled to true'
              rule: '!has(self.domains) || size(self.domains) == 0 || has(self.jitsi)
                || has(self.chat) || (has(self.clients) && self.clients.enabled)'
          status:
            default:
              conditions:
              - lastTransitionTime: "1970-01-01T00:00:00Z"
                message: 'no operator has observed this resource: check that the operator
                  is running and that its Helm value watchNamespaces includes this
                  namespace'
                reason: NotServed
                status: Unknown
                type: Ready
            description: The state of the cluster.
            nullable: true
            properties:
              backup:
                description: The last backup, if `spec.backup` is set.
                nullable: true
                properties:
                  deadline:
                    description: Time by which the next backup must succeed. After
                      that, `BackupsReady` is false.
                    nullable: true
                    type: string
                  lastResult:
                    description: 'Result of the last backup attempt: `Succeeded` or
                      `Failed`.'
                    nullable: true
                    type: string
                  lastSuccessTime:
                    description: Completion time of the last successful backup.
                    nullable: true
                    type: string
                  lastTime:
                    description: Completion time of the last backup attempt.
                    nullable: true
                    type: string
                  lastVerifiedTime:
                    description: Completion time of the last successful verification.
                    nullable: true
                    type: string
                type: object
              bridges:
                description: The bridges, sorted by name.
                items:
                  description: Status of a bridge.
                  properties:
                    connections:
                      description: Number of connections of a shared bridge.
                      format: int32
                      nullable: true
                      type: integer
                    lastError:
                      description: The reason the bridge cannot connect, and how to
                        fix it.
                      nullable: true
                      type: string
                    name:
                      default: ""
                      description: Name of the bridge.
                      type: string
                    namespace:
                      description: Namespace of the bridge's XmppBridge and Secret.
                        Absent for a bridge in `spec.bridges`.
                      nullable: true
                      type: string
                    registeredOn:
                      description: The member to which the bridge is connected. For
                        a shared bridge, this is the member that holds the bridge's
                        oldest connection.
                      nullable: true
                      type: string
                    rotatingSince:
                      description: Start time of the current secret rotation. The
                        cluster accepts both the old and the new secret for ten minutes.
                      nullable: true
                      type: string
                    secretGeneration:
                      description: Generation (version number) of the newest secret
                        that the XMPP cluster has for this bridge.
                      format: int64
                      nullable: true
                      type: integer
                    secretName:
                      default: ""
                      description: Name of the Secret that contains the bridge's shared
                        secret.
                      type: string
                    since:
                      description: Time at which the bridge connected.
                      nullable: true
                      type: string
                    state:
                      default: ""
                      description: '`Registered` (connected), `Detached` (disconnected,
                        with stanzas still being queued), `Absent` (disconnected),
                        or `Pending` (not yet added to the cluster).'
                      type: string
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              certificates:
                description: The certificates that members present and the CAs that
                  they trust, with their expiry dates.
                items:
                  description: The expiry of a certificate with its whole chain, or
                    of a bundle of trusted CAs.
                  properties:
                    name:
                      default: ""
                      description: '`server` (for bridges and clients), `service`
                        (for the URLs of applications), `members` (between members),
                        `public-ca`, `internal-ca`, or the field of the spec that
                        references it.'
                      type: string
                    notAfter:
                      default: ""
                      description: The earliest expiry in the chain. For a bundle
                        of trusted CAs, the latest expiry.
                      type: string
                    source:
                      default: ""
                      description: The Secret or ConfigMap that provides the certificate,
                        or the CA that issues it.
                      type: string
                    subject:
                      default: ""
                      description: Subject of the certificate that expires at `notAfter`.
                      type: string
                    warnAfter:
                      default: ""
                      description: Time from which `CertificatesReady` warns of the
                        expiry.
                      type: string
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              clusterId:
                description: ID of the cluster. It never changes.
                nullable: true
                type: string
              conditions:
                default: []
                description: The conditions of the cluster.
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
                      minimum: 0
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
              dns:
                default:
                  srv: ""
                description: DNS records that bridges use to discover the members.
                properties:
                  srv:
                    default: ""
                    description: DNS name of the SRV records inside the Kubernetes
                      cluster.
                    type: string
                  zone:
                    description: Records to add to the DNS zone of the XMPP domain.
                      Bridges need these records if they are configured with the domain
                      but no server address. If `spec.expose` is not set, the host
                      names in the records resolve only inside the Kubernetes cluster.
                      With `spec.federation`, the list includes the records for other
                      XMPP servers.
                    items:
                      type: string
                    type: array
                type: object
              federation:
                description: Status of federation. Present while federation is enabled.
                nullable: true
                properties:
                  names:
                    default: []
                    description: The domains, room services and bridges that federate,
                      sorted.
                    items:
                      type: string
                    type: array
                type: object
              jitsi:
                description: Status of Jitsi Meet. Present after `spec.jitsi` has
                  been applied.
                nullable: true
                properties:
                  domain:
                    default: ""
                    description: Domain of participants.
                    type: string
                  jicofo:
                    default: false
                    description: Whether jicofo is connected.
                    type: boolean
                  server:
                    default: ""
                    description: Host to which Jitsi's pods connect (`XMPP_SERVER`).
                    type: string
                  videobridges:
                    default: 0
                    description: Number of videobridges that are connected.
                    format: int32
                    type: integer
                type: object
              leader:
                description: Name of the leader's pod. Absent if there is no leader.
                nullable: true
                type: string
              level:
                description: The cluster level, which determines the features and
                  data formats in use. The cluster level is raised when all members
                  support the next level. Members cannot be downgraded to a release
                  that does not support the current cluster level.
                format: int32
                nullable: true
                type: integer
              members:
                description: The members, in the order of their ordinals.
                items:
                  description: Status of a member.
                  properties:
                    address:
                      description: The `host:port` address at which bridges outside
                        the Kubernetes network reach this member. Present only if
                        the member's own Service exposes the port for bridges.
                      nullable: true
                      type: string
                    caughtUp:
                      default: false
                      description: Whether the member has caught up with the leader's
                        log, as reported by the leader.
                      type: boolean
                    certificateSerial:
                      description: Serial number of the certificate that the member
                        presents to bridges and clients.
                      nullable: true
                      type: string
                    id:
                      description: Raft node ID, as 16 hexadecimal digits. Absent
                        if the member is unreachable.
                      nullable: true
                      type: string
                    message:
                      description: The reason the member is not ready.
                      nullable: true
                      type: string
                    name:
                      default: ""
                      description: Name of the member's pod.
                      type: string
                    peerCertificateSerial:
                      description: Serial number of the member's internal certificate.
                      nullable: true
                      type: string
                    ready:
                      default: false
                      description: Whether the member accepts stanzas.
                      type: boolean
                    role:
                      default: ""
                      description: '`Leader`, `Follower`, `Learner`, `Candidate`,
                        `Uninitialized`, or `Unreachable`.'
                      type: string
                    version:
                      description: Software version of the member.
                      nullable: true
                      type: string
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              observedGeneration:
                description: The generation of the spec that this status describes.
                format: int64
                nullable: true
                type: integer
              plan:
                description: The operator's next step, or the reason it is waiting.
                nullable: true
                properties:
                  message:
                    default: ""
                    description: Why the operator is taking this step, or why it is
                      waiting.
                    type: string
                  step:
                    default: ""
                    description: Name of the operator's next step, or `Wait` if the
                      operator is waiting.
                    type: string
                type: object
              refusedBridges:
                description: Up to 16 XmppBridges in allowed namespaces that did not
                  get their names.
                items:
                  description: An XmppBridge that did not get its name.
                  properties:
                    message:
                      default: ""
                      description: Why it is refused, and what to do.
                      type: string
                    name:
                      default: ""
                      description: Name of the XmppBridge.
                      type: string
                    namespace:
                      default: ""
                      description: Namespace of the XmppBridge.
                      type: string
                  type: object
                type: array
              registered:
                default: ""
                description: Number of connected bridges out of all bridges, such
                  as `2/2`.
                type: string
              replicas:
                default: 0
                description: Number of pods that the operator currently wants to run.
                  It differs from `spec.replicas` while members join or leave.
                format: int32
                type: integer
              selector:
                default: ""
                description: Label selector of the members' pods.
                type: string
              votes:
                default: ""
                description: Number of ready voting members out of the desired number,
                  such as `3/3`.
                type: string
            type: object
        required:
        - spec
        title: XmppCluster
        type: object
        x-kubernetes-validations:
        - message: metadata.name must have at most 40 characters, because it is used
            in pod names and labels
          rule: self.metadata.name.size() <= 40
        - message: metadata.name must begin with a letter, as it becomes the name
            of a Service
          rule: self.metadata.name.matches('^[a-z]')
        - message: metadata.name must not contain '.', as it becomes a label of DNS
            names
          rule: '!self.metadata.name.contains(''.'')'
    selectableFields:
    - jsonPath: .spec.domain
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
---
# Source: xmpp-operator/templates/aggregate.yaml
# Adds XmppClusters and XmppBridges to the ClusterRoles `view`, `edit` and `admin` of Kubernetes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: xmpp-operator-view
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters", "xmppclusters/status", "xmppbridges", "xmppbridges/status"]
    verbs: ["get", "list", "watch"]
---
# Source: xmpp-operator/templates/aggregate.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: xmpp-operator-edit
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters", "xmppclusters/scale", "xmppbridges"]
    verbs: ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]
---
# Source: xmpp-operator/templates/rbac.yaml
# The zones of the members.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: xmpp-operator-nodes-xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
rules:
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["get"]
---
# Source: xmpp-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: xmpp-operator-nodes-xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: xmpp-operator-nodes-xmpp-operator
subjects:
  - kind: ServiceAccount
    name: xmpp-operator
    namespace: xmpp-operator
---
# Source: xmpp-operator/templates/rbac.yaml
# What the operator does with clusters, in one namespace or in all. A test compares it with what the program asks for.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: xmpp-operator
  namespace: xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters"]
    verbs: ["list", "patch", "watch"]
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters/status"]
    verbs: ["patch"]
  - apiGroups: [""]
    resources: ["configmaps"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: [""]
    resources: ["secrets", "services"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: [""]
    resources: ["persistentvolumeclaims"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["batch"]
    resources: ["cronjobs"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["batch"]
    resources: ["jobs"]
    verbs: ["create", "delete", "list", "patch", "watch"]
  - apiGroups: ["apps"]
    resources: ["statefulsets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["apps"]
    resources: ["controllerrevisions"]
    verbs: ["get"]
  - apiGroups: ["policy"]
    resources: ["poddisruptionbudgets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["networkpolicies"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["events.k8s.io"]
    resources: ["events"]
    verbs: ["create", "list", "patch"]
  # Only if a cluster asks for them: ways in for browsers, certificates of cert-manager, records of ExternalDNS, the proxy for Jitsi.
  - apiGroups: ["apps"]
    resources: ["daemonsets"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["ingresses"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["backendtlspolicies", "httproutes"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["cert-manager.io"]
    resources: ["certificates"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["externaldns.k8s.io"]
    resources: ["dnsendpoints"]
    verbs: ["create", "delete", "get", "patch"]
---
# Source: xmpp-operator/templates/rbac.yaml
# Which replica acts.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: xmpp-operator-lease
  namespace: xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
rules:
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    verbs: ["create"]
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    resourceNames: ["xmpp-operator"]
    verbs: ["get", "update"]
---
# Source: xmpp-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: xmpp-operator
  namespace: xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: xmpp-operator
subjects:
  - kind: ServiceAccount
    name: xmpp-operator
    namespace: xmpp-operator
---
# Source: xmpp-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: xmpp-operator-lease
  namespace: xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: xmpp-operator-lease
subjects:
  - kind: ServiceAccount
    name: xmpp-operator
    namespace: xmpp-operator
---
# Source: xmpp-operator/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: xmpp-operator
  namespace: xmpp-operator
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: xmpp-operator
      app.kubernetes.io/instance: "xmpp-operator"
  template:
    metadata:
      labels:
        app.kubernetes.io/component: operator
        app.kubernetes.io/instance: xmpp-operator
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: xmpp-operator
        app.kubernetes.io/part-of: xmpp-cluster
        app.kubernetes.io/version: 0.9.0
        helm.sh/chart: xmpp-operator-0.9.0
    spec:
      serviceAccountName: xmpp-operator
      enableServiceLinks: false
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: xmpp-operator
          image: "localhost/xmpp-operator:0.9.0"
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: XMPP_OPERATOR_NAMESPACES
              value: "xmpp-operator"
            - name: XMPP_OPERATOR_LEASE
              value: "xmpp-operator"
            - name: XMPP_NODE_IMAGE
              value: "localhost/xmpp-node:0.9.0"
            - name: XMPP_OPERATOR_READ_NODES
              value: "true"
            - name: XMPP_LOG
              value: "info"
          ports:
            - name: metrics
              containerPort: 9090
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
          resources:
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: xmpp-operator
              app.kubernetes.io/instance: "xmpp-operator"
---
# Source: xmpp-operator/templates/admission.yaml
# Members before 0.5.0 contact their original if they are restored into another namespace, sooner than an operator can stop them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: xmpp-operator-copies
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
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
# Source: xmpp-operator/templates/admission.yaml
# The CRD cannot check the names of resources, because it takes extended resources, and fractions of a CPU.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: xmpp-operator-resources
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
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
    - expression: >-
        dyn(object.spec).?resources.?requests.orValue({}).all(name, name.matches('^(cpu|memory|ephemeral-storage|hugepages-.+|.+/.+)$'))
      message: the keys of spec.resources.requests must be cpu, memory, ephemeral-storage, hugepages-<size> or <domain>/<name>
    - expression: >-
        dyn(object.spec).?resources.?limits.orValue({}).all(name, name.matches('^(cpu|memory|ephemeral-storage|hugepages-.+|.+/.+)$'))
      message: the keys of spec.resources.limits must be cpu, memory, ephemeral-storage, hugepages-<size> or <domain>/<name>
    - expression: >-
        dyn(object.spec).?jobTemplate.?resources.?requests.orValue({}).all(name, name.matches('^(cpu|memory|ephemeral-storage|hugepages-.+|.+/.+)$'))
      message: the keys of spec.jobTemplate.resources.requests must be cpu, memory, ephemeral-storage, hugepages-<size> or <domain>/<name>
    - expression: >-
        dyn(object.spec).?jobTemplate.?resources.?limits.orValue({}).all(name, name.matches('^(cpu|memory|ephemeral-storage|hugepages-.+|.+/.+)$'))
      message: the keys of spec.jobTemplate.resources.limits must be cpu, memory, ephemeral-storage, hugepages-<size> or <domain>/<name>
---
# Source: xmpp-operator/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: xmpp-operator-copies
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
spec:
  policyName: xmpp-operator-copies
  validationActions: ["Deny"]
---
# Source: xmpp-operator/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: xmpp-operator-resources
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: xmpp-operator
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: xmpp-operator
    app.kubernetes.io/part-of: xmpp-cluster
    app.kubernetes.io/version: 0.9.0
    helm.sh/chart: xmpp-operator-0.9.0
spec:
  policyName: xmpp-operator-resources
  validationActions: ["Deny"]
