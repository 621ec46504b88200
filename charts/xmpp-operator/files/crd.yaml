apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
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
        description: Auto-generated derived type for XmppClusterSpec via `CustomResource`
        properties:
          spec:
            description: A resilient XMPP cluster for Call Bridges.
            properties:
              backup:
                description: "Makes backups on a schedule. Default: none are made."
                nullable: true
                properties:
                  keep:
                    description: >-
                      Number of backups that are kept. Older ones of the same cluster are removed.
                      Default 14.
                    format: int32
                    maximum: 1000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  passphraseRef:
                    description: >-
                      A Secret with the passphrase that opens the backups. Keep a copy of it outside
                      this Kubernetes cluster.
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret. Its value must have 1 to 1024 bytes. Default `secret`.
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
                    description: |-
                      Public keys that backups are encrypted for, as `xmpp backup key` prints them. Any of the private keys opens them, and nobody else
                      can read them.
                    items:
                      maxLength: 100
                      pattern: ^age1[a-z0-9]+$
                      type: string
                    maxItems: 8
                    minItems: 1
                    type: array
                  s3:
                    description: A bucket for the backups.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket, which must exist.
                        maxLength: 255
                        minLength: 1
                        pattern: ^[A-Za-z0-9._-]+$
                        type: string
                      ca:
                        description: "The CA of the store's certificate. Default: the usual public ones."
                        nullable: true
                        properties:
                          configMapRef:
                            description: The ConfigMap with the CAs.
                            nullable: true
                            properties:
                              key:
                                description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the object.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          secretRef:
                            description: The Secret with the CAs.
                            nullable: true
                            properties:
                              key:
                                description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the object.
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
                        description: |-
                          A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, and `AWS_SESSION_TOKEN` if a backup needs one. Default, only for
                          backups: the identity that the cloud gives to the service account in `podTemplate.spec.serviceAccountName`.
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
                        description: "URL of the store, such as `https://s3.example.test:9000`. Default: that of AWS."
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^https?://[^\s@]+$
                        type: string
                      env:
                        additionalProperties:
                          type: string
                        description: >-
                          Further variables for `xmpp backup`, at most 16, such as `HTTPS_PROXY` or
                          `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`. Not for secrets.
                        maxProperties: 16
                        type: object
                      prefix:
                        description: "Folder in the bucket, such as `xmpp/calls`. Default: none."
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
                    description: |-
                      When backups are made, as in a CronJob: minute, hour, day of the month, month, day of the week. `0 3 * * *` is three o'clock each
                      night.
                    maxLength: 100
                    minLength: 1
                    pattern: >-
                      ^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[^\s=]+(
                      +[^\s=]+){4})$
                    type: string
                  timeZone:
                    description: Time zone of the schedule, such as `Europe/Oslo`. Default `Etc/UTC`.
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_+/-]+$
                    type: string
                  volume:
                    description: A volume for the backups.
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
                        description: >-
                          Size of a new volume. The operator creates the claim `<cluster>-backups`, lets
                          it grow with this field, and never deletes its volume.
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                        type: string
                      storageClassName:
                        description: "Storage class of a new volume. Default: the default class of the Kubernetes cluster."
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: a volume for backups must have exactly one of claimName and size
                      rule: has(self.claimName) != has(self.size)
                    - message: storageClassName is for a new volume, which needs a size
                      rule: "!has(self.storageClassName) || has(self.size)"
                required:
                - schedule
                type: object
                x-kubernetes-validations:
                - message: backup must have exactly one of volume and s3
                  rule: has(self.volume) != has(self.s3)
                - message: "backup must have exactly one of recipients and passphraseRef: a backup is always encrypted"
                  rule: has(self.recipients) != has(self.passphraseRef)
              bridges:
                description: The bridges that may connect, at most 256. Their names are unique.
                items:
                  description: A bridge that may connect.
                  properties:
                    limits:
                      description: Limits of this bridge, in addition to those of the cluster.
                      nullable: true
                      properties:
                        bytesPerSecond:
                          description: >-
                            Most bytes a second that members read from the bridge. A faster bridge is
                            slowed down, and nothing is refused.
                          format: int64
                          maximum: 1073741824.0
                          minimum: 1024.0
                          nullable: true
                          type: integer
                        queueBytes:
                          description: >-
                            Most bytes that may wait for the bridge. Values above
                            `limits.sessionQueueBytes` have no effect.
                          format: int64
                          maximum: 268435456.0
                          minimum: 65536.0
                          nullable: true
                          type: integer
                        queueStanzas:
                          description: >-
                            Most stanzas that may wait for the bridge. Values above
                            `limits.sessionQueueStanzas` have no effect.
                          format: int64
                          maximum: 1000000.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        stanzasPerSecond:
                          description: >-
                            Most stanzas a second that members read from the bridge. A faster bridge is
                            slowed down, and nothing is refused.
                          format: int64
                          maximum: 1000000.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                      type: object
                    name:
                      description: "Name of the bridge, which is the first label of its address: at most 40 characters of `a-z`, `0-9` and `-`."
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                      type: string
                    secretRef:
                      description: "Your own Secret with the secret of the bridge. Default: the operator creates the Secret `<cluster>-bridge-<name>`."
                      nullable: true
                      properties:
                        key:
                          description: Key in the Secret. Its value must have 1 to 1024 bytes. Default `secret`.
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
                      description: >-
                        Lets up to 16 replicas of the bridge connect at the same time. Each
                        conversation stays with one of them. Default false.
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
                description: |-
                  History, OMEMO, avatars, files, push and the change of passwords; `{}` switches all of them on. Where the spec does not say
                  otherwise, it also brings clients, rooms, the port for browsers with an Ingress, and volumes of `10Gi`. Removing the field switches
                  the services off; what is stored stays.
                nullable: true
                properties:
                  archive:
                    description: Messages of users and rooms are archived (XEP-0313). Default true.
                    nullable: true
                    type: boolean
                  archiveDailySize:
                    description: What one user may save in a day while messages are archived. Default `100Mi`.
                    maxLength: 32
                    minLength: 1
                    nullable: true
                    pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                    type: string
                  archiveDays:
                    description: "Days after which archived messages are erased. Default: they stay."
                    format: int32
                    maximum: 36500.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  passwordChange:
                    description: Users may change their own passwords (XEP-0077). Default true.
                    nullable: true
                    type: boolean
                  pep:
                    description: >-
                      Users have PEP (XEP-0163), and with it OMEMO, avatars, vCards and bookmarks.
                      Default true.
                    nullable: true
                    type: boolean
                  postgresql:
                    description: |-
                      Keeps the store in PostgreSQL. Adding, changing or removing this field moves the store while the cluster runs. Default: SQLite on
                      the volume of each member.
                    nullable: true
                    properties:
                      ca:
                        description: >-
                          The CA of the server's certificate, such as the Secret `<cluster>-ca` of
                          CloudNativePG.
                        nullable: true
                        properties:
                          configMapRef:
                            description: The ConfigMap with the CAs.
                            nullable: true
                            properties:
                              key:
                                description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the object.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          secretRef:
                            description: The Secret with the CAs.
                            nullable: true
                            properties:
                              key:
                                description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the object.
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
                        description: Key of the URL in that Secret. Default `uri`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      secretName:
                        description: >-
                          Name of a Secret with the connection URL, such as the `<cluster>-app` of
                          CloudNativePG. The operator never changes it.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - secretName
                    type: object
                  push:
                    description: Clients may register for push notifications (XEP-0357). Default true.
                    nullable: true
                    type: boolean
                  upload:
                    description: The upload of files (XEP-0363).
                    nullable: true
                    properties:
                      dailySize:
                        description: "What one user may upload in a day. Default: ten of the largest files."
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                        type: string
                      days:
                        description: Days after which files are erased. Default 30.
                        format: int32
                        maximum: 36500.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      enabled:
                        description: Users may upload files. Default true.
                        nullable: true
                        type: boolean
                      fileSize:
                        description: The largest file, such as `5Mi`. Default `10Mi`, with `s3` `1Gi`.
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                        type: string
                      s3:
                        description: |-
                          A bucket for the files, which members and clients must both reach. It needs `credentialsRef`, and has no `env`. Default:
                          they are in the store.
                        nullable: true
                        properties:
                          bucket:
                            description: Name of the bucket, which must exist.
                            maxLength: 255
                            minLength: 1
                            pattern: ^[A-Za-z0-9._-]+$
                            type: string
                          ca:
                            description: "The CA of the store's certificate. Default: the usual public ones."
                            nullable: true
                            properties:
                              configMapRef:
                                description: The ConfigMap with the CAs.
                                nullable: true
                                properties:
                                  key:
                                    description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                    maxLength: 253
                                    minLength: 1
                                    nullable: true
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    description: Name of the object.
                                    maxLength: 253
                                    minLength: 1
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                    type: string
                                required:
                                - name
                                type: object
                              secretRef:
                                description: The Secret with the CAs.
                                nullable: true
                                properties:
                                  key:
                                    description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                    maxLength: 253
                                    minLength: 1
                                    nullable: true
                                    pattern: ^[-._a-zA-Z0-9]+$
                                    type: string
                                  name:
                                    description: Name of the object.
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
                            description: |-
                              A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, and `AWS_SESSION_TOKEN` if a backup needs one. Default, only for
                              backups: the identity that the cloud gives to the service account in `podTemplate.spec.serviceAccountName`.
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
                            description: "URL of the store, such as `https://s3.example.test:9000`. Default: that of AWS."
                            maxLength: 512
                            minLength: 1
                            nullable: true
                            pattern: ^https?://[^\s@]+$
                            type: string
                          env:
                            additionalProperties:
                              type: string
                            description: >-
                              Further variables for `xmpp backup`, at most 16, such as `HTTPS_PROXY` or
                              `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`. Not for secrets.
                            maxProperties: 16
                            type: object
                          prefix:
                            description: "Folder in the bucket, such as `xmpp/calls`. Default: none."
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
                        description: "What all files may take together. Default: two fifths of a member's volume; `4Gi` with `postgresql`; no limit with `s3`."
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                        type: string
                      url:
                        description: |-
                          URL at which clients reach the port for browsers, such as `https://chat.example.test`. Files are below `/upload`. Default:
                          `https://` and the host of the Ingress or HTTPRoute of `clients.webSocket`.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^https?://[^\s@?#]+$
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: "upload.s3 needs credentialsRef: a workload identity has temporary credentials, and presigned URLs would expire with them"
                      rule: "!has(self.s3) || has(self.s3.credentialsRef)"
                    - message: upload.s3 cannot have env, which is only for the Jobs of backups
                      rule: "!has(self.s3) || !has(self.s3.env)"
                type: object
              clients:
                description: "Lets XMPP clients connect too. Default: only bridges can connect."
                nullable: true
                properties:
                  anonymous:
                    description: "Lets clients connect without a password. Default: they cannot."
                    nullable: true
                    properties:
                      enabled:
                        description: Lets clients connect without a password.
                        type: boolean
                      users:
                        description: >-
                          Most such clients that one member adds to the cluster. Default 1000, and 10000
                          with `spec.jitsi`.
                        format: int64
                        maximum: 100000.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                    required:
                    - enabled
                    type: object
                  clientCA:
                    description: |-
                      Lets users log in with a certificate instead of a password. It must contain the user's address (`id-on-xmppAddr`), and be issued
                      by one of these CAs. Changed CAs are used without a restart. Default: users need a password.
                    nullable: true
                    properties:
                      configMapRef:
                        description: The ConfigMap with the CAs.
                        nullable: true
                        properties:
                          key:
                            description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the object.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      secretRef:
                        description: The Secret with the CAs.
                        nullable: true
                        properties:
                          key:
                            description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the object.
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
                    description: |-
                      Seconds for which the session of a disconnected client waits to be resumed; a client can ask for less. Default:
                      `limits.detachTimeoutSeconds`. If neither is set, the session waits 600 seconds after its member has failed.
                    format: int64
                    maximum: 86400.0
                    minimum: 5.0
                    nullable: true
                    type: integer
                  enabled:
                    description: "Lets clients connect: with STARTTLS on port 5222, and with TLS from the first byte on port 5221. `expose` covers both ports."
                    type: boolean
                  idleTimeoutSeconds:
                    description: |-
                      Seconds for which a client may be silent before a member pings it. Phones need some minutes to save their
                      batteries. Default 30.
                    format: int64
                    maximum: 86400.0
                    minimum: 5.0
                    nullable: true
                    type: integer
                  plain:
                    description: >-
                      Offers the SASL mechanism PLAIN beside SCRAM. Each login by PLAIN costs a
                      member some milliseconds. Default false.
                    type: boolean
                  relays:
                    description: STUN and TURN servers for calls, at most 16.
                    items:
                      description: >-
                        A STUN or TURN server of which clients are told (XEP-0215), so that calls get
                        through firewalls.
                      properties:
                        host:
                          description: Its DNS name or IP address.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                        port:
                          description: "Its port. Default: 3478, and 5349 for `turns`."
                          format: int32
                          maximum: 65535.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        secretName:
                          description: |-
                            Name of a Secret whose key `secret` is shared with the TURN server (`static-auth-secret` of coturn). Clients get passwords that are
                            made of it and end after `ttl`.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        transport:
                          description: How a relay is reached.
                          enum:
                          - udp
                          - tcp
                          nullable: true
                          type: string
                        ttl:
                          description: How long a password is valid, such as `90m`, at most `720h`. Default `24h`.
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
                      - message: >-
                          a relay of type turn or turns must have a secretName, and one of type stun must
                          not
                        rule: (self.type == 'stun') != has(self.secretName)
                    maxItems: 16
                    type: array
                  token:
                    description: "Requires a token of clients without a password. Default: they need none."
                    nullable: true
                    properties:
                      algorithm:
                        description: "The only algorithm that is accepted, such as `RS256`. Default: all that fit the key."
                        maxLength: 5
                        nullable: true
                        pattern: ^((HS|RS|PS)(256|384|512)|ES256|ES384|EdDSA)$
                        type: string
                      audience:
                        description: One more value for `audiences`.
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      audiences:
                        description: "Accepted audiences (`aud`), at most 100. Default: any."
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      issuer:
                        description: One more value for `issuers`.
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      issuers:
                        description: "Accepted issuers (`iss`), at most 100. Default: any."
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      jwks:
                        description: The older form of `jwksRef.key`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      jwksRef:
                        description: A JSON Web Key Set.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                        description: >-
                          URL of a JSON Web Key Set. The members' NetworkPolicy lets them connect to its
                          port.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      key:
                        description: The older form of `keyRef.key`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      keyRef:
                        description: A secret for HMAC, or a public key in PEM.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                        description: |-
                          URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid>.pem`. The members' NetworkPolicy lets them connect
                          to its port.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      roomOptional:
                        description: A token without the claim `room` is valid, for all rooms. Default false.
                        type: boolean
                      secretName:
                        description: With `key` or `jwks`, the older form of `keyRef.name` or `jwksRef.name`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: >-
                        tokens must have exactly one of keyRef, jwksRef, jwksUrl and keyServer, or else
                        secretName
                      rule: "[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl), has(self.keyServer), has(self.secretName)].exists_one(given, given)"
                    - message: secretName needs exactly one of key and jwks, and they need secretName
                      rule: "has(self.secretName) ? has(self.key) != has(self.jwks) : !has(self.key) && !has(self.jwks)"
                  usersFrom:
                    description: >-
                      The source of users and their passwords. Without it the operator changes no
                      users, not even those that it created before.
                    nullable: true
                    properties:
                      secretRef:
                        description: |-
                          A Secret with at most 1000 users. Each key is the name of a user, and its value is the password. Deleting a key
                          removes that user, if the operator created it. A user that already existed takes its password from the Secret but is never
                          removed.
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
                    description: "Lets browsers connect by WebSocket. Default: they cannot."
                    nullable: true
                    properties:
                      appProtocol:
                        description: |-
                          `appProtocol` of the port in the Service `<cluster>-websocket`, by which a proxy chooses how it speaks to members. Default:
                          `kubernetes.io/wss`, or `kubernetes.io/ws` with `plainHttp`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-./_a-zA-Z0-9]+$
                        type: string
                      enabled:
                        description: >-
                          Lets browsers connect by WebSocket (`/xmpp-websocket`) and BOSH (`/http-bind`),
                          inside TLS.
                        type: boolean
                      httpRoute:
                        description: >-
                          Makes an HTTPRoute of the Gateway API that leads to this port, and a
                          BackendTLSPolicy.
                        nullable: true
                        properties:
                          host:
                            description: "Host name. Default: the XMPP domain."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                          parentRefs:
                            description: The Gateways that serve the route, at most 8.
                            items:
                              description: A Gateway, or one of its listeners.
                              properties:
                                name:
                                  description: Name of the Gateway.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                                namespace:
                                  description: "Its namespace. Default: that of this resource."
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                sectionName:
                                  description: "Name of the listener. Default: all that fit."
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
                        description: Makes an Ingress that leads to this port.
                        nullable: true
                        properties:
                          annotations:
                            additionalProperties:
                              type: string
                            description: Annotations of the Ingress, at most 32. They replace those of the operator.
                            maxProperties: 32
                            type: object
                          className:
                            description: "Class of the Ingress, such as `nginx`. Default: the default class of the Kubernetes cluster."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            type: string
                          host:
                            description: "Host name. Default: the XMPP domain."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                          tlsSecretName:
                            description: "Secret with the certificate that browsers see. Default: that of the ingress controller."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        type: object
                      origins:
                        description: "Origins of the web pages that may connect, such as `https://meet.example.test`, at most 64. Default: all."
                        items:
                          maxLength: 300
                          pattern: >-
                            ^https?://[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}))?$
                          type: string
                        maxItems: 64
                        type: array
                      plainHttp:
                        description: |-
                          The port speaks plain HTTP, for proxies that end TLS and cannot begin it again. Only trusted proxies get a WebSocket there, and
                          passwords cross the pod network unencrypted. Default false.
                        type: boolean
                      port:
                        description: Port of the members for it. Default 5443.
                        format: int32
                        maximum: 65535.0
                        minimum: 1024.0
                        nullable: true
                        type: integer
                        x-kubernetes-validations:
                        - message: "webSocket.port must not be one of the members' other ports: 5221, 5222, 5223, 7222, 8443, 9090"
                          rule: "!(self in [5221, 5222, 5223, 7222, 8443, 9090])"
                    required:
                    - enabled
                    type: object
                    x-kubernetes-validations:
                    - message: webSocket can have only one of ingress and httpRoute
                      rule: "!has(self.ingress) || !has(self.httpRoute)"
                required:
                - enabled
                type: object
              config:
                description: |-
                  Further settings of the members, by the sections and keys of a node's configuration file, such as
                  `limits: {connections_per_address: 5000}`. They are checked before any pod is replaced. Keys that the operator owns, such as
                  ports and certificates, are refused.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              domain:
                description: >-
                  The XMPP domain, a DNS name in lower case and ASCII form. The address of a
                  bridge is `<bridge>.<domain>`. Immutable.
                maxLength: 200
                minLength: 1
                pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                type: string
                x-kubernetes-validations:
                - message: "domain is immutable: certificates, addresses and the log are made for it; create another XmppCluster instead"
                  rule: self == oldSelf
                - message: domain must be a DNS name, not an IP address
                  rule: "!self.matches('^[0-9.]+$')"
                - message: "domain must not have an internationalised label (xn--bcher-kva): such addresses are not served"
                  rule: "!self.matches('(^|[.])xn--')"
              domains:
                description: |-
                  Further domains of users, at most 32. A change replaces no pod. Deleting an entry removes the domain, if the operator created it
                  and it has no users.
                items:
                  description: A domain of users.
                  properties:
                    anonymous:
                      description: Lets anybody log in without password and token. Default false.
                      type: boolean
                    directory:
                      description: >-
                        The directory that checks log-ins. Then `passwords` concerns only users who are
                        not in it.
                      nullable: true
                      properties:
                        caRef:
                          description: "The CA of its certificate, in PEM. Default: the CAs in the members' image."
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                          description: A web service that gets one POST for each log-in.
                          nullable: true
                          properties:
                            secretRef:
                              description: What it gets as the bearer token of each request.
                              properties:
                                key:
                                  description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                              description: Its URL, with HTTPS unless it is at localhost.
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
                              description: "Takes the defaults for Active Directory: users log in by `sAMAccountName`, and `objectGUID` identifies them. Default false."
                              type: boolean
                            base:
                              description: The entry below which the users are.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            bindDn:
                              description: "The account that searches. Default: anonymous."
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            bindPasswordRef:
                              description: Its password.
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                              description: Finds a user, with `%u` for the name. Default `(uid=%u)`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            groupBase:
                              description: "The entry below which the groups are. Default: `base`."
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            idAttribute:
                              description: >-
                                An attribute such as `entryUUID` that identifies a person, so that another one
                                of the same name is refused.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            loginGroups:
                              description: "A filter for the groups whose members may log in. Default: all users may."
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            sharedGroups:
                              description: A filter for the groups whose members have each other in their rosters.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            syncSeconds:
                              description: >-
                                How often the leader compares the directory with the users, or 0 for never.
                                Default 300.
                              format: int32
                              maximum: 86400.0
                              minimum: 0.0
                              nullable: true
                              type: integer
                            tls:
                              description: How connections to an LDAP server are protected.
                              enum:
                              - Verified
                              - Unverified
                              - Disabled
                              nullable: true
                              type: string
                            urls:
                              description: >-
                                Servers with the same data, each `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]`
                                with STARTTLS.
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
                          description: An issuer of OpenID Connect.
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
                            displayClaim:
                              description: The claim with the name that colleagues see. Default `name`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            groupsClaim:
                              description: The claim with the user's groups. Default `groups`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            issuer:
                              description: Its URL, exactly as in the claim `iss`.
                              maxLength: 2048
                              pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                              type: string
                            loginGroups:
                              description: "The groups whose members may log in. Default: all users may."
                              items:
                                maxLength: 256
                                minLength: 1
                                type: string
                              maxItems: 100
                              type: array
                            nameClaim:
                              description: The claim with the user's name or address. Default `preferred_username`.
                              maxLength: 2048
                              minLength: 1
                              nullable: true
                              type: string
                            sharedGroups:
                              description: The groups whose members have each other in their rosters, or `*` for all.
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
                        rule: "[has(self.ldap), has(self.oidc), has(self.hook)].exists_one(given, given)"
                    name:
                      description: >-
                        Its name, a DNS name in lower case. An entry for `spec.domain` replaces
                        `clients.anonymous` and `clients.token`.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                      type: string
                    passwords:
                      description: |-
                        Lets its users log in with their passwords. Default true, but false with a `directory` and no `usersFrom`: whom the directory refuses
                        must not keep a password from before.
                      nullable: true
                      type: boolean
                    resources:
                      description: Most clients that one of its users may have at once. Default 16.
                      format: int32
                      maximum: 1000.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    tls:
                      description: "The certificate that its clients are shown. Default: that of `spec.tls`."
                      nullable: true
                      properties:
                        secretRef:
                          description: >-
                            A Secret with `tls.crt` and `tls.key`. Members use a renewed certificate at
                            once.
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
                      description: "Lets clients log in with a JSON Web Token. Default: they cannot."
                      nullable: true
                      properties:
                        algorithm:
                          description: "The only algorithm that is accepted, such as `RS256`. Default: all that fit the key."
                          maxLength: 5
                          nullable: true
                          pattern: ^((HS|RS|PS)(256|384|512)|ES256|ES384|EdDSA)$
                          type: string
                        audience:
                          description: One more value for `audiences`.
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        audiences:
                          description: "Accepted audiences (`aud`), at most 100. Default: any."
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 100
                          type: array
                        issuer:
                          description: One more value for `issuers`.
                          maxLength: 256
                          minLength: 1
                          nullable: true
                          type: string
                        issuers:
                          description: "Accepted issuers (`iss`), at most 100. Default: any."
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 100
                          type: array
                        jwks:
                          description: The older form of `jwksRef.key`.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[-._a-zA-Z0-9]+$
                          type: string
                        jwksRef:
                          description: A JSON Web Key Set.
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                          description: >-
                            URL of a JSON Web Key Set. The members' NetworkPolicy lets them connect to its
                            port.
                          maxLength: 2048
                          nullable: true
                          pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                          type: string
                        key:
                          description: The older form of `keyRef.key`.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[-._a-zA-Z0-9]+$
                          type: string
                        keyRef:
                          description: A secret for HMAC, or a public key in PEM.
                          nullable: true
                          properties:
                            key:
                              description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                          description: |-
                            URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid>.pem`. The members' NetworkPolicy lets them connect
                            to its port.
                          maxLength: 2048
                          nullable: true
                          pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                          type: string
                        roomOptional:
                          description: A token without the claim `room` is valid, for all rooms. Default false.
                          type: boolean
                        secretName:
                          description: With `key` or `jwks`, the older form of `keyRef.name` or `jwksRef.name`.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: >-
                          tokens must have exactly one of keyRef, jwksRef, jwksUrl and keyServer, or else
                          secretName
                        rule: "[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl), has(self.keyServer), has(self.secretName)].exists_one(given, given)"
                      - message: secretName needs exactly one of key and jwks, and they need secretName
                        rule: "has(self.secretName) ? has(self.key) != has(self.jwks) : !has(self.key) && !has(self.jwks)"
                    usersFrom:
                      description: >-
                        The source of its users and their passwords. Without it the operator changes no
                        users there.
                      nullable: true
                      properties:
                        secretRef:
                          description: |-
                            A Secret with at most 1000 users. Each key is the name of a user, and its value is the password. Deleting a key
                            removes that user, if the operator created it. A user that already existed takes its password from the Secret but is never
                            removed.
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
                  - message: "nobody could log in at this domain: allow passwords, anonymous, tokens or a directory"
                    rule: "!has(self.passwords) || self.passwords || (has(self.anonymous) && self.anonymous) || has(self.tokens) || has(self.directory)"
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              drainSeconds:
                description: |-
                  Seconds between taking a pod out of the Services and stopping it, at most 600: as long as name servers keep its address. Default
                  30, as in most clusters.
                format: int32
                maximum: 600.0
                minimum: 0.0
                nullable: true
                type: integer
              erasureGracePeriodSeconds:
                description: |-
                  Seconds for which data is kept after an edit has removed it: users of a Secret, room services, domains, and history or files beyond
                  a shorter retention. It goes out of service at once, and reverting the edit brings it back. With 0 it is erased at once. A change
                  does not move the deadlines of pending erasures. Default 604800, which is seven days.
                format: int64
                maximum: 315360000.0
                minimum: 0.0
                nullable: true
                type: integer
              expose:
                description: "Lets bridges outside the Kubernetes network connect. Default: they cannot."
                nullable: true
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: >-
                      Annotations of these Services, at most 16. A cloud provider's load balancer may
                      need some.
                    maxProperties: 16
                    type: object
                  dnsEndpoint:
                    description: >-
                      Publishes the records of `status.dns.zone` by ExternalDNS, as a DNSEndpoint.
                      Default false.
                    type: boolean
                  members:
                    description: "Settings of single members, at most 7: the first entry is for the member with the ordinal 0, and so on."
                    items:
                      description: How one member is reached from outside.
                      properties:
                        annotations:
                          additionalProperties:
                            type: string
                          description: Annotations of this member's Service, at most 16, in addition to those of all.
                          maxProperties: 16
                          type: object
                        host:
                          description: |-
                            DNS name or IP address by which bridges outside reach this member. Default: the address of the load balancer, or that of the
                            pod's machine inside the Kubernetes network.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                      type: object
                    maxItems: 7
                    type: array
                  type:
                    description: Type of the Services that are created, one for each member.
                    enum:
                    - none
                    - nodePort
                    - loadBalancer
                    type: string
                required:
                - type
                type: object
              hibernated:
                description: |-
                  Stops all pods of the cluster. Volumes, Secrets and addresses stay, and the cluster goes on as it was once this is false again.
                  Default false.
                type: boolean
              image:
                description: "Image of the members. Default: the one that the operator was installed with, see `updatePolicy`."
                maxLength: 512
                minLength: 1
                nullable: true
                type: string
              imagePullPolicy:
                description: When the kubelet pulls an image.
                enum:
                - Always
                - IfNotPresent
                - Never
                nullable: true
                type: string
              jitsi:
                description: |-
                  Serves Jitsi Meet in place of Prosody, and with it clients. Adding or removing this field replaces the pods, one after the other;
                  a change inside it does not. Removing it ends all conferences.
                nullable: true
                properties:
                  admins:
                    description: Further addresses that own all rooms, at most 90.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 90
                    type: array
                  allowEmptyToken:
                    description: "With `login: Tokens`, lets participants without a token log in at the same domain (`JWT_ALLOW_EMPTY`). Default false."
                    type: boolean
                  authDomain:
                    description: Domain of Jitsi's programs. Default `auth.<domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  directory:
                    description: "The directory that checks passwords with `login: Directory`."
                    nullable: true
                    properties:
                      caRef:
                        description: "The CA of its certificate, in PEM. Default: the CAs in the members' image."
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                        description: A web service that gets one POST for each log-in.
                        nullable: true
                        properties:
                          secretRef:
                            description: What it gets as the bearer token of each request.
                            properties:
                              key:
                                description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                            description: Its URL, with HTTPS unless it is at localhost.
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
                            description: "Takes the defaults for Active Directory: users log in by `sAMAccountName`, and `objectGUID` identifies them. Default false."
                            type: boolean
                          base:
                            description: The entry below which the users are.
                            maxLength: 2048
                            minLength: 1
                            type: string
                          bindDn:
                            description: "The account that searches. Default: anonymous."
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          bindPasswordRef:
                            description: Its password.
                            nullable: true
                            properties:
                              key:
                                description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                            description: Finds a user, with `%u` for the name. Default `(uid=%u)`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          groupBase:
                            description: "The entry below which the groups are. Default: `base`."
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          idAttribute:
                            description: >-
                              An attribute such as `entryUUID` that identifies a person, so that another one
                              of the same name is refused.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          loginGroups:
                            description: "A filter for the groups whose members may log in. Default: all users may."
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          sharedGroups:
                            description: A filter for the groups whose members have each other in their rosters.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          syncSeconds:
                            description: >-
                              How often the leader compares the directory with the users, or 0 for never.
                              Default 300.
                            format: int32
                            maximum: 86400.0
                            minimum: 0.0
                            nullable: true
                            type: integer
                          tls:
                            description: How connections to an LDAP server are protected.
                            enum:
                            - Verified
                            - Unverified
                            - Disabled
                            nullable: true
                            type: string
                          urls:
                            description: >-
                              Servers with the same data, each `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]`
                              with STARTTLS.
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
                        description: An issuer of OpenID Connect.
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
                          displayClaim:
                            description: The claim with the name that colleagues see. Default `name`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          groupsClaim:
                            description: The claim with the user's groups. Default `groups`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          issuer:
                            description: Its URL, exactly as in the claim `iss`.
                            maxLength: 2048
                            pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                            type: string
                          loginGroups:
                            description: "The groups whose members may log in. Default: all users may."
                            items:
                              maxLength: 256
                              minLength: 1
                              type: string
                            maxItems: 100
                            type: array
                          nameClaim:
                            description: The claim with the user's name or address. Default `preferred_username`.
                            maxLength: 2048
                            minLength: 1
                            nullable: true
                            type: string
                          sharedGroups:
                            description: The groups whose members have each other in their rosters, or `*` for all.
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
                      rule: "[has(self.ldap), has(self.oidc), has(self.hook)].exists_one(given, given)"
                  domain:
                    description: >-
                      Domain of participants (`xmpp.domain` of the chart). It may be `spec.domain`.
                      Default `meet.jitsi`.
                    maxLength: 200
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  features:
                    description: The rules of conferences.
                    nullable: true
                    properties:
                      allModerators:
                        description: Everybody is a moderator. Default false.
                        nullable: true
                        type: boolean
                      avModeration:
                        description: Moderators can decide who may switch on microphone and camera. Default true.
                        nullable: true
                        type: boolean
                      breakoutRooms:
                        description: Moderators can open breakout rooms. Default true.
                        nullable: true
                        type: boolean
                      endConference:
                        description: Moderators can end a conference for all. Default true.
                        nullable: true
                        type: boolean
                      fileSharing:
                        description: Conferences keep lists of shared files. Default false.
                        nullable: true
                        type: boolean
                      filterMessages:
                        description: >-
                          While moderators restrict the chat, members refuse the messages of others.
                          Default false.
                        nullable: true
                        type: boolean
                      hostsAreModerators:
                        description: With `waitForHost`, each such host is a moderator. Default true.
                        nullable: true
                        type: boolean
                      lobby:
                        description: Moderators can let newcomers wait in a lobby. Default true.
                        nullable: true
                        type: boolean
                      maxParticipants:
                        description: Most participants of a conference, without Jitsi's programs. Default 1000.
                        format: int32
                        maximum: 1000.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      polls:
                        description: Participants can make polls. Default true.
                        nullable: true
                        type: boolean
                      tenants:
                        description: URLs of the form `/tenant/room` work. Default true.
                        nullable: true
                        type: boolean
                      tokenAffiliation:
                        description: A token says whether its owner is a moderator. Default false.
                        nullable: true
                        type: boolean
                      validateNicks:
                        description: >-
                          A nick consists of ASCII letters, digits and `_`, and cannot change. Default
                          true.
                        nullable: true
                        type: boolean
                      verifySubject:
                        description: >-
                          The claim `sub` of a token must be `*`, the tenant, or without one the domain.
                          Default false.
                        nullable: true
                        type: boolean
                      waitForHost:
                        description: >-
                          Guests wait in the lobby until somebody with a token or password has come.
                          Default false.
                        nullable: true
                        type: boolean
                    type: object
                  fullname:
                    description: |-
                      What the names of the chart's objects begin with, if its values have `fullnameOverride` or `nameOverride`. Default:
                      `<release>-jitsi-meet`, or the release if its name contains `jitsi-meet`.
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  guestDomain:
                    description: Domain of guests. Default `guest.<domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  guests:
                    description: >-
                      Lets participants without password or token log in at the domain of guests
                      (`enableGuests` of the chart). Default false.
                    type: boolean
                  hiddenDomain:
                    description: Domain of recorder and transcriber. Default `hidden.<domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  internalMucDomain:
                    description: >-
                      Domain of the rooms in which videobridges announce themselves. Default
                      `internal-muc.<domain>`.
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
                    description: Domain of conferences. Default `muc.<domain>`.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  proxy:
                    description: The HAProxy on each Node, through which Jitsi's pods reach the members.
                    nullable: true
                    properties:
                      image:
                        description: >-
                          An image with the program `haproxy`, version 2.6 or later. Default
                          `docker.io/library/haproxy:3.2-alpine`.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      podTemplate:
                        description: |-
                          Additions to its pods, whose container is `haproxy`. They must run on every Node that has a pod of Jitsi. Default: they run on all
                          Nodes, whatever taints these have.
                        nullable: true
                        properties:
                          metadata:
                            description: Labels and annotations of the pods.
                            nullable: true
                            properties:
                              annotations:
                                additionalProperties:
                                  type: string
                                description: Annotations, except those of the operator.
                                maxProperties: 32
                                type: object
                              labels:
                                additionalProperties:
                                  type: string
                                description: Labels, except those of the operator.
                                maxProperties: 32
                                type: object
                            type: object
                          spec:
                            description: >-
                              Fields of a pod's `spec`, such as `affinity`, `tolerations`, `imagePullSecrets`
                              or `containers`.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        type: object
                    type: object
                  relays:
                    description: |-
                      STUN and TURN servers, at most 16. Their Secrets may have the chart's key `TURN_CREDENTIALS` in place of `secret`. Default: those
                      of `clients.relays`.
                    items:
                      description: >-
                        A STUN or TURN server of which clients are told (XEP-0215), so that calls get
                        through firewalls.
                      properties:
                        host:
                          description: Its DNS name or IP address.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$
                          type: string
                        port:
                          description: "Its port. Default: 3478, and 5349 for `turns`."
                          format: int32
                          maximum: 65535.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        secretName:
                          description: |-
                            Name of a Secret whose key `secret` is shared with the TURN server (`static-auth-secret` of coturn). Clients get passwords that are
                            made of it and end after `ttl`.
                          maxLength: 253
                          minLength: 1
                          nullable: true
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        transport:
                          description: How a relay is reached.
                          enum:
                          - udp
                          - tcp
                          nullable: true
                          type: string
                        ttl:
                          description: How long a password is valid, such as `90m`, at most `720h`. Default `24h`.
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
                      - message: >-
                          a relay of type turn or turns must have a secretName, and one of type stun must
                          not
                        rule: (self.type == 'stun') != has(self.secretName)
                    maxItems: 16
                    type: array
                  release:
                    description: >-
                      Name of the release of Jitsi's Helm chart. The operator takes the accounts of
                      Jitsi's programs from the Secrets of that release.
                    maxLength: 53
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  secrets:
                    description: >-
                      Secrets that take the place of those of the release, as `existingSecretName`
                      does in the chart.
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
                        description: Secret with the keys `JIBRI_RECORDER_USER` and `JIBRI_RECORDER_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      transcriber:
                        description: >-
                          Secret with the keys `JIGASI_TRANSCRIBER_USER` and
                          `JIGASI_TRANSCRIBER_PASSWORD`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    type: object
                  tokens:
                    description: "The tokens that are accepted with `login: Tokens`."
                    nullable: true
                    properties:
                      algorithm:
                        description: "The only algorithm that is accepted, such as `RS256`. Default: all that fit the key."
                        maxLength: 5
                        nullable: true
                        pattern: ^((HS|RS|PS)(256|384|512)|ES256|ES384|EdDSA)$
                        type: string
                      audience:
                        description: One more value for `audiences`.
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      audiences:
                        description: "Accepted audiences (`aud`), at most 100. Default: any."
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      issuer:
                        description: One more value for `issuers`.
                        maxLength: 256
                        minLength: 1
                        nullable: true
                        type: string
                      issuers:
                        description: "Accepted issuers (`iss`), at most 100. Default: any."
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 100
                        type: array
                      jwks:
                        description: The older form of `jwksRef.key`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      jwksRef:
                        description: A JSON Web Key Set.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                        description: >-
                          URL of a JSON Web Key Set. The members' NetworkPolicy lets them connect to its
                          port.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      key:
                        description: The older form of `keyRef.key`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      keyRef:
                        description: A secret for HMAC, or a public key in PEM.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret. Its value may have at most 65 536 bytes.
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
                        description: |-
                          URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid>.pem`. The members' NetworkPolicy lets them connect
                          to its port.
                        maxLength: 2048
                        nullable: true
                        pattern: ^https?://[^/@ ]+(/[!-~]*)?$
                        type: string
                      roomOptional:
                        description: A token without the claim `room` is valid, for all rooms. Default false.
                        type: boolean
                      secretName:
                        description: With `key` or `jwks`, the older form of `keyRef.name` or `jwksRef.name`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: >-
                        tokens must have exactly one of keyRef, jwksRef, jwksUrl and keyServer, or else
                        secretName
                      rule: "[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl), has(self.keyServer), has(self.secretName)].exists_one(given, given)"
                    - message: secretName needs exactly one of key and jwks, and they need secretName
                      rule: "has(self.secretName) ? has(self.key) != has(self.jwks) : !has(self.key) && !has(self.jwks)"
                  usersFrom:
                    description: "The source of participants and their passwords, for `login: Passwords`."
                    nullable: true
                    properties:
                      secretRef:
                        description: |-
                          A Secret with at most 1000 users. Each key is the name of a user, and its value is the password. Deleting a key
                          removes that user, if the operator created it. A user that already existed takes its password from the Secret but is never
                          removed.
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
                - message: jitsi must have release, or fullname, or both secrets.jicofo and secrets.jvb
                  rule: >-
                    has(self.release) || has(self.fullname) || (has(self.secrets) &&
                    has(self.secrets.jicofo) && has(self.secrets.jvb))
                - message: jitsi.login Tokens and jitsi.tokens need each other
                  rule: (has(self.login) && self.login == 'Tokens') == has(self.tokens)
                - message: jitsi.login Directory and jitsi.directory need each other
                  rule: (has(self.login) && self.login == 'Directory') == has(self.directory)
              limits:
                description: >-
                  Limits of stanzas, connections and queues, and the budgets of modules, the same
                  for all members.
                nullable: true
                properties:
                  budgets:
                    additionalProperties:
                      description: A quantity of bytes.
                      maxLength: 32
                      minLength: 1
                      pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                      type: string
                    description: |-
                      Memory that modules may use, by their names, such as `roster: 256Mi`. The memory limit must be at least twice their sum. A change
                      replaces no pod. Budgets that are not named here keep their values, by default a quarter of `config.limits.state_bytes`.
                    maxProperties: 32
                    type: object
                  connections:
                    description: Most connections of a member, of bridges and clients together. Default 10000.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1000.0
                    nullable: true
                    type: integer
                  detachTimeoutSeconds:
                    description: >-
                      Seconds for which stanzas wait for a disconnected bridge before they are
                      returned as errors. Default 30.
                    format: int64
                    maximum: 3600.0
                    minimum: 5.0
                    nullable: true
                    type: integer
                  maxStanzaBytes:
                    description: Largest stanza in bytes. Default 262144.
                    format: int64
                    maximum: 1048576.0
                    minimum: 10000.0
                    nullable: true
                    type: integer
                  sessionQueueBytes:
                    description: Most bytes that may wait for one bridge. Default 16777216.
                    format: int64
                    maximum: 268435456.0
                    minimum: 65536.0
                    nullable: true
                    type: integer
                  sessionQueueStanzas:
                    description: Most stanzas that may wait for one bridge. Default 10000.
                    format: int64
                    maximum: 1000000.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: limits.sessionQueueBytes must be at least twice limits.maxStanzaBytes
                  rule: "(has(self.sessionQueueBytes) ? self.sessionQueueBytes : 16777216) >= 2 * (has(self.maxStanzaBytes) ? self.maxStanzaBytes : 262144)"
              paused:
                description: >-
                  Stops the operator from changing anything but the status and certificates that
                  are due. The cluster keeps running. Default false.
                type: boolean
              podTemplate:
                description: |-
                  Additions to the members' pods: where they run, and what else runs in them. The member's own container is `xmpp-node`. A change
                  replaces the pods, one after the other.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of the pods.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Annotations, except those of the operator.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Labels, except those of the operator.
                        maxProperties: 32
                        type: object
                    type: object
                  spec:
                    description: >-
                      Fields of a pod's `spec`, such as `affinity`, `tolerations`, `imagePullSecrets`
                      or `containers`.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                type: object
              replicas:
                default: 3
                description: "Number of members: 1 (survives no failure), 3, 5 or 7. Default 3."
                format: int32
                maximum: 7.0
                minimum: 1.0
                type: integer
                x-kubernetes-validations:
                - message: "replicas must be 1, 3, 5 or 7: an even number survives no more failures than the odd one below"
                  rule: self in [1, 3, 5, 7]
              resources:
                description: "CPU and memory of a member. Default: requests of 100m and 128Mi, and a memory limit of 1Gi, or of the request if that is higher."
                nullable: true
                properties:
                  limits:
                    description: CPU and memory that a member cannot exceed.
                    nullable: true
                    properties:
                      cpu:
                        description: CPU, such as `500m`.
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?m?$
                        type: string
                      memory:
                        description: Memory, such as `256Mi`.
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                        type: string
                    type: object
                  requests:
                    description: CPU and memory that are reserved for a member.
                    nullable: true
                    properties:
                      cpu:
                        description: CPU, such as `500m`.
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?m?$
                        type: string
                      memory:
                        description: Memory, such as `256Mi`.
                        maxLength: 32
                        minLength: 1
                        nullable: true
                        pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                        type: string
                    type: object
                type: object
              restoreFrom:
                description: >-
                  A backup with which the cluster begins, in place of an empty state. It has an
                  effect only as long as the cluster has no data.
                nullable: true
                properties:
                  identityRef:
                    description: >-
                      A Secret with the private key that opens the backup, as `xmpp backup key` wrote
                      it.
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret. Its value must have 1 to 1024 bytes. Default `secret`.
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
                  name:
                    description: "Name of the backup, such as `xmpp-20261221T030000Z-0123456789abcdef.backup`. Default: the newest one."
                    maxLength: 255
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_][A-Za-z0-9._-]*\.backup$
                    type: string
                  passphraseRef:
                    description: A Secret with the passphrase that opens the backup.
                    nullable: true
                    properties:
                      key:
                        description: Key in the Secret. Its value must have 1 to 1024 bytes. Default `secret`.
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
                    description: The bucket with the backup.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket, which must exist.
                        maxLength: 255
                        minLength: 1
                        pattern: ^[A-Za-z0-9._-]+$
                        type: string
                      ca:
                        description: "The CA of the store's certificate. Default: the usual public ones."
                        nullable: true
                        properties:
                          configMapRef:
                            description: The ConfigMap with the CAs.
                            nullable: true
                            properties:
                              key:
                                description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the object.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                            required:
                            - name
                            type: object
                          secretRef:
                            description: The Secret with the CAs.
                            nullable: true
                            properties:
                              key:
                                description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                                maxLength: 253
                                minLength: 1
                                nullable: true
                                pattern: ^[-._a-zA-Z0-9]+$
                                type: string
                              name:
                                description: Name of the object.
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
                        description: |-
                          A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, and `AWS_SESSION_TOKEN` if a backup needs one. Default, only for
                          backups: the identity that the cloud gives to the service account in `podTemplate.spec.serviceAccountName`.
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
                        description: "URL of the store, such as `https://s3.example.test:9000`. Default: that of AWS."
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        pattern: ^https?://[^\s@]+$
                        type: string
                      env:
                        additionalProperties:
                          type: string
                        description: >-
                          Further variables for `xmpp backup`, at most 16, such as `HTTPS_PROXY` or
                          `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`. Not for secrets.
                        maxProperties: 16
                        type: object
                      prefix:
                        description: "Folder in the bucket, such as `xmpp/calls`. Default: none."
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
                    description: The volume with the backup.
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
                - message: >-
                    restoreFrom must have exactly one of identityRef and passphraseRef, which opens
                    the backup
                  rule: has(self.identityRef) != has(self.passphraseRef)
              roomServices:
                description: |-
                  Further domains of chat rooms, at most 32. A change replaces no pod. Deleting an entry takes its rooms out of service, if
                  the operator created the service, and erases them after `erasureGracePeriodSeconds`.
                items:
                  description: A domain of chat rooms, and the rules for all rooms there.
                  properties:
                    creators:
                      description: "Addresses, and domains of users, that may create rooms, at most 100. Default: everybody may."
                      items:
                        maxLength: 1023
                        minLength: 1
                        type: string
                      maxItems: 100
                      type: array
                    defaults:
                      description: >-
                        Settings of new rooms that differ from the usual ones. Existing rooms keep
                        theirs.
                      nullable: true
                      properties:
                        allowInvites:
                          description: All occupants of a members-only room may invite others.
                          nullable: true
                          type: boolean
                        changeSubject:
                          description: All who may speak may change the subject.
                          nullable: true
                          type: boolean
                        logged:
                          description: Occupants are told that somebody logs the room.
                          nullable: true
                          type: boolean
                        maxOccupants:
                          description: Most occupants.
                          format: int32
                          maximum: 1000.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                        membersOnly:
                          description: Only members may enter.
                          nullable: true
                          type: boolean
                        moderated:
                          description: Only members may speak, and others whom a moderator lets speak.
                          nullable: true
                          type: boolean
                        nonAnonymous:
                          description: All occupants see real addresses, and not only moderators.
                          nullable: true
                          type: boolean
                        persistent:
                          description: The room stays when it is empty.
                          nullable: true
                          type: boolean
                        public:
                          description: It is in the list that everybody can read.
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
                      description: >-
                        Fields of the owners' form that owners cannot change, each without
                        `muc#roomconfig_`, such as `persistentroom`.
                      items:
                        maxLength: 32
                        minLength: 1
                        type: string
                      maxItems: 32
                      type: array
                    owners:
                      description: Addresses that own all rooms, at most 100.
                      items:
                        maxLength: 1023
                        minLength: 1
                        type: string
                      maxItems: 100
                      type: array
                    senders:
                      description: "Addresses and domains that may use the service beside these owners, at most 100. Default: everybody may."
                      items:
                        maxLength: 1023
                        minLength: 1
                        type: string
                      maxItems: 100
                      type: array
                    unlocked:
                      description: A new room is open before its owner has configured it. Default false.
                      type: boolean
                    wildcard:
                      description: "Domains of tenants, with `*` for one inner label: `conference.*.example.test`. Each tenant has rooms of its own."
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
                description: Chat rooms. Without this field, the operator leaves them as they are.
                nullable: true
                properties:
                  creators:
                    description: "Addresses that may create rooms, at most 100. Default: everybody may."
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 100
                    type: array
                  domain:
                    description: "Domain of the rooms. If it changes, all rooms end. Default: `conference.` and the XMPP domain."
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    pattern: ^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$
                    type: string
                  enabled:
                    description: Offers chat rooms. `false` ends all rooms, also the persistent ones.
                    type: boolean
                  owners:
                    description: Addresses that own all rooms, at most 100.
                    items:
                      maxLength: 1023
                      minLength: 1
                      type: string
                    maxItems: 100
                    type: array
                required:
                - enabled
                type: object
              serviceTemplate:
                description: Additions to the Services of the cluster.
                nullable: true
                properties:
                  metadata:
                    description: Labels and annotations of all Services.
                    nullable: true
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Annotations, except those of the operator.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: Labels, except those of the operator.
                        maxProperties: 32
                        type: object
                    type: object
                type: object
              storage:
                description: The members' volumes.
                nullable: true
                properties:
                  size:
                    description: |-
                      Size of each volume, at least `64Mi`. Volumes grow if the storage class allows that, and never shrink; the condition
                      `VolumesReady` reports a size that has not taken effect. Default `1Gi`, and `10Gi` with `chat`.
                    maxLength: 32
                    minLength: 1
                    nullable: true
                    pattern: ^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$
                    type: string
                    x-kubernetes-validations:
                    - message: storage.size must be at least 64Mi
                      rule: quantity(self).compareTo(quantity('64Mi')) >= 0
                  storageClassName:
                    description: "Storage class of new volumes. Existing ones keep their class until you have them replaced. Default: the default class of the Kubernetes cluster."
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  whenDeleted:
                    description: Whether the data of a deleted cluster is kept.
                    enum:
                    - Retain
                    - Delete
                    nullable: true
                    type: string
                type: object
              tls:
                description: "The certificate that members present to bridges and clients. Default: the operator makes a CA and issues one."
                nullable: true
                properties:
                  bridgeCA:
                    description: |-
                      Requires a certificate of every bridge, in addition to its secret. It must be for the bridge's address and issued by one of
                      these CAs. Changed CAs are used without a restart. Default: bridges need no certificate.
                    nullable: true
                    properties:
                      configMapRef:
                        description: The ConfigMap with the CAs.
                        nullable: true
                        properties:
                          key:
                            description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the object.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      secretRef:
                        description: The Secret with the CAs.
                        nullable: true
                        properties:
                          key:
                            description: Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: Name of the object.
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
                    description: The operator makes a CA, issues the certificate and renews it.
                    nullable: true
                    type: object
                  issuerRef:
                    description: >-
                      The certificate is issued and renewed by cert-manager. The operator makes a
                      Certificate for the XMPP domain.
                    nullable: true
                    properties:
                      group:
                        description: Its API group. Default `cert-manager.io`.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      kind:
                        description: "Its kind: `Issuer` (default), `ClusterIssuer`, or that of another issuer."
                        maxLength: 63
                        minLength: 1
                        nullable: true
                        type: string
                      name:
                        description: Its name.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  secretRef:
                    description: |-
                      The certificate comes from a Secret of type `kubernetes.io/tls`, such as cert-manager writes. Its keys are `tls.crt`,
                      `tls.key` and `ca.crt`; the latter is copied into the Secrets of bridges. A new certificate is used without a restart.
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
                  rule: "(has(self.generated) ? 1 : 0) + (has(self.secretRef) ? 1 : 0) + (has(self.issuerRef) ? 1 : 0) == 1"
              updatePolicy:
                description: When members take over what a new operator would change about their pods.
                enum:
                - OnRequest
                - Automatic
                nullable: true
                type: string
              updateWindow:
                description: "When a cluster with `updatePolicy: Automatic` may begin an update. Default: at any time."
                nullable: true
                properties:
                  days:
                    description: "Days of the week, as in a CronJob, such as `Sat,Sun` or `1-5`. Default: all."
                    maxLength: 64
                    minLength: 1
                    nullable: true
                    pattern: >-
                      ^(\*|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?(,([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)*)$
                    type: string
                  hours:
                    description: "Hours of the day, as in a CronJob: `2-4` is from two o'clock until shortly before five. Default: all."
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    pattern: ^(\*|[0-9]{1,2}(-[0-9]{1,2})?(,[0-9]{1,2}(-[0-9]{1,2})?)*)$
                    type: string
                  timeZone:
                    description: Time zone of days and hours, such as `Europe/Oslo`. Default `Etc/UTC`.
                    maxLength: 100
                    minLength: 1
                    nullable: true
                    pattern: ^[A-Za-z0-9_+/-]+$
                    type: string
                type: object
            required:
            - domain
            type: object
            x-kubernetes-validations:
            - message: "jitsi needs clients: set clients.enabled to true, or remove clients"
              rule: "!has(self.jitsi) || !has(self.clients) || self.clients.enabled"
            - message: "chat needs clients: set clients.enabled to true, or remove clients"
              rule: "!has(self.chat) || !has(self.clients) || self.clients.enabled"
            - message: "domains need clients: set clients.enabled to true"
              rule: "!has(self.domains) || size(self.domains) == 0 || has(self.jitsi) || has(self.chat) || (has(self.clients) && self.clients.enabled)"
          status:
            default:
              conditions:
              - lastTransitionTime: "1970-01-01T00:00:00Z"
                message: "no operator has observed this resource: check that one runs, and that the value watchNamespaces of its chart contains this namespace"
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
                  lastResult:
                    description: "What became of it: `Succeeded` or `Failed`."
                    nullable: true
                    type: string
                  lastSuccessTime:
                    description: End of the last successful attempt.
                    nullable: true
                    type: string
                  lastTime:
                    description: End of the last attempt.
                    nullable: true
                    type: string
                type: object
              bridges:
                description: The bridges, sorted by name.
                items:
                  description: A bridge.
                  properties:
                    connections:
                      description: Number of its connections, if it is shared.
                      format: int32
                      nullable: true
                      type: integer
                    lastError:
                      description: Why it cannot connect, and what to do.
                      nullable: true
                      type: string
                    name:
                      default: ""
                      description: Its name.
                      type: string
                    registeredOn:
                      description: >-
                        The member to which it is connected. If the bridge is shared, the member of its
                        oldest connection.
                      nullable: true
                      type: string
                    rotatingSince:
                      description: >-
                        Time since when the cluster accepts both the old and the new secret. It does so
                        for ten minutes.
                      nullable: true
                      type: string
                    secretGeneration:
                      description: Generation of its newest secret in the cluster.
                      format: int64
                      nullable: true
                      type: integer
                    secretName:
                      default: ""
                      description: Name of the Secret with its secret.
                      type: string
                    since:
                      description: Time at which it connected.
                      nullable: true
                      type: string
                    state:
                      default: ""
                      description: |-
                        `Registered` (connected), `Detached` (disconnected, and its stanzas wait), `Absent` (disconnected), or `Pending` (the cluster does
                        not know it yet).
                      type: string
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              clusterId:
                description: Id of the cluster, which never changes.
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
              dns:
                default:
                  srv: ""
                description: DNS records by which bridges find the members.
                properties:
                  srv:
                    default: ""
                    description: Owner name of the SRV records inside the Kubernetes cluster.
                    type: string
                  zone:
                    description: |-
                      Lines for the DNS zone of the XMPP domain. Bridges that know only the domain need them. Without `spec.expose` they lead to names
                      that only the name servers of the Kubernetes cluster know.
                    items:
                      type: string
                    type: array
                type: object
              jitsi:
                description: Jitsi Meet, if `spec.jitsi` is set and the cluster serves it.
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
                description: |-
                  The level of the cluster: which rules and data formats are in force. It rises when all members support the next one, and then they
                  cannot go back to a release that does not.
                format: int32
                nullable: true
                type: integer
              members:
                description: The members, in the order of their ordinals.
                items:
                  description: A member.
                  properties:
                    address:
                      description: >-
                        Address for bridges outside the Kubernetes network, as `host:port`, if the
                        cluster is exposed.
                      nullable: true
                      type: string
                    caughtUp:
                      default: false
                      description: Whether its log is complete but for the latest entries, according to the leader.
                      type: boolean
                    certificateSerial:
                      description: Serial number of the certificate that it presents to bridges and clients.
                      nullable: true
                      type: string
                    id:
                      description: Its Raft identity, 16 hexadecimal digits. Absent if the member does not answer.
                      nullable: true
                      type: string
                    message:
                      description: Why it is not ready.
                      nullable: true
                      type: string
                    name:
                      default: ""
                      description: Name of its pod.
                      type: string
                    peerCertificateSerial:
                      description: Serial number of its internal certificate.
                      nullable: true
                      type: string
                    ready:
                      default: false
                      description: Whether it accepts stanzas.
                      type: boolean
                    role:
                      default: ""
                      description: "`Leader`, `Follower`, `Learner`, `Candidate`, `Uninitialized`, or `Unreachable`."
                      type: string
                    version:
                      description: Version of its software.
                      nullable: true
                      type: string
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              observedGeneration:
                description: Generation of the spec to which this status belongs.
                format: int64
                nullable: true
                type: integer
              plan:
                description: The next step of the operator, or what it waits for.
                nullable: true
                properties:
                  message:
                    default: ""
                    description: Why the step is due, or what the operator waits for.
                    type: string
                  step:
                    default: ""
                    description: The step, or `Wait`.
                    type: string
                type: object
              registered:
                default: ""
                description: Number of connected bridges, and number of bridges in the spec, such as `2/2`.
                type: string
              replicas:
                default: 0
                description: >-
                  Number of pods that there should be now. It differs from `spec.replicas` while
                  members join or leave.
                format: int32
                type: integer
              selector:
                default: ""
                description: Label selector of the members' pods.
                type: string
              votes:
                default: ""
                description: Number of ready members that vote, and number of wanted members, such as `3/3`.
                type: string
            type: object
        required:
        - spec
        title: XmppCluster
        type: object
        x-kubernetes-validations:
        - message: >-
            metadata.name must have at most 40 characters, as names of pods and labels are
            made of it
          rule: self.metadata.name.size() <= 40
        - message: metadata.name must begin with a letter, as it becomes the name of a Service
          rule: self.metadata.name.matches('^[a-z]')
        - message: metadata.name must not contain '.', as it becomes a label of DNS names
          rule: "!self.metadata.name.contains('.')"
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
