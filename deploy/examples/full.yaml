# Shows all fields except the browser settings under `clients`, which are in browsers.yaml. Only some fields of
# `jitsi` and of a room service's `defaults` are shown; see docs/reference/crd.md for the rest.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  # Bridges get addresses such as cb1.calls.example.test. Immutable.
  domain: calls.example.test
  # 1, 3, 5 or 7.
  replicas: 5
  # Applications in these namespaces may request bridges with XmppBridge resources; see application.yaml.
  bridgeResources:
    allowedNamespaces: [team-a]
    assignments:
      - {name: alerts, namespace: team-a}
  bridges:
    # The operator creates the Secret xmpp-bridge-cb1 with the bridge's connection settings.
    - name: cb1
    # This bridge uses an existing Secret, which the operator never changes.
    - name: cb2
      secretRef:
        name: legacy-bridge
        key: password
      # Traffic above the rate limit is delayed. Up to 5000 stanzas can be queued for this bridge.
      limits:
        stanzasPerSecond: 500
        bytesPerSecond: 1048576
        queueStanzas: 5000
        queueBytes: 8388608
    # Up to 16 replicas can connect with this name. Each conversation is routed to one replica.
    - name: cb3
      shared: true
  # The operator writes each application's URL and credentials to a Secret, such as xmpp-app-shop.
  applications:
    - name: shop
      events: [message.missed]
      webhook:
        url: http://backend.shop.svc:8080/chat
  storage:
    # Can be increased if the storage class allows volume expansion.
    size: 2Gi
    storageClassName: fast
    # Retain (default) keeps the volumes and CA for a new XmppCluster with the same name. Delete removes them.
    whenDeleted: Delete
  # Set exactly one of `generated: {}` (default), `secretRef` and `issuerRef` (cert-manager).
  tls:
    secretRef:
      name: calls-tls
    # Bridges must also present a certificate issued by this CA, which can be in a Secret or a ConfigMap.
    bridgeCA:
      secretRef:
        name: device-ca
        key: tls.crt
  # none (default), nodePort or loadBalancer. The operator creates one Service per member.
  expose:
    type: loadBalancer
    annotations:
      example.com/load-balancer-kind: internal
    # Entry n sets the external host name or address, and the Service annotations, of the member xmpp-n.
    members:
      - host: xmpp-0.calls.example.test
        annotations:
          external-dns.kubernetes.io/hostname: xmpp-0.calls.example.test
        nodePorts:
          xmpp-component: 30223
    ports: [xmpp-component]
    loadBalancerClass: example.com/internal
    loadBalancerSourceRanges: [192.0.2.0/24]
    # One more Service, which leads clients and other servers to all members.
    clientService:
      type: loadBalancer
    # ExternalDNS publishes the records of status.dns.zone.
    dnsEndpoint: true
  # Accept XMPP clients on ports 5222 (STARTTLS) and 5221 (direct TLS).
  clients:
    enabled: true
    # Allow SASL PLAIN, which sends the password over the TLS connection.
    plain: true
    # Users can log in without a password by presenting a certificate for their JID, issued by this CA.
    clientCA:
      configMapRef:
        name: people-ca
        key: ca.crt
    # User names and passwords. You can also add users with `xmpp user add` in a member pod.
    usersFrom:
      secretRef:
        name: users
  # Chat rooms. The domain defaults to conference.calls.example.test.
  rooms:
    enabled: true
    domain: rooms.calls.example.test
    creators:
      - juliet@calls.example.test
    owners:
      - admin@calls.example.test
  # History, OMEMO, avatars, file uploads, push and password changes. `chat: {}` enables all of them.
  chat:
    archive: true
    archiveDays: 365
    expireOffline: true
    roomArchiveDays:
      support: 30
    archiveDailySize: 100Mi
    pep: true
    push: true
    pushTimeoutSeconds: 172800
    passwordChange: false
    webClient: true
    organization: Example Ltd
    pubsub: true
    pubsubCreators:
      - admin@calls.example.test
    upload:
      url: https://files.calls.example.test
      fileSize: 100Mi
      dailySize: 1Gi
      totalSize: 1Ti
      days: 90
      # Without an S3 bucket, files are kept in the store.
      s3:
        bucket: files
        endpoint: https://s3.example.test
        credentialsRef:
          name: files-s3
    # Without PostgreSQL, each member keeps the store in SQLite on its volume.
    postgresql:
      secretName: chat-db-app
      ca:
        secretRef:
          name: chat-db-ca
  # Additional user domains. Each can allow any combination of password, anonymous and token login.
  domains:
    - name: staff.example.test
      tls:
        secretRef:
          name: staff-tls
      usersFrom:
        secretRef:
          name: staff
      resources: 4
    - name: web.example.test
      passwords: false
      anonymous: false
      # Exactly one of keyRef, jwksRef, jwksUrl and keyServer.
      tokens:
        keyRef:
          name: web-tokens
          key: public.pem
        algorithm: RS256
        issuers: [portal]
        audiences: [xmpp]
        roomOptional: true
  # The members of a group have each other as contacts, and their apps join its rooms.
  groups:
    - name: Everyone
      everyone: true
      rooms:
        - name: general
          title: General
    - name: Sales
      domain: example.test
      members: [juliet]
  # Additional chat room services.
  roomServices:
    - domain: rooms.staff.example.test
      creators: [staff.example.test]
      owners: [nurse@staff.example.test]
      senders: [staff.example.test, web.example.test]
      defaults:
        persistent: true
      fixed: [persistentroom]
      unlocked: true
      wildcard: rooms.*.staff.example.test
  # Jitsi Meet in the same namespace. See jitsi/kubernetes for a complete example.
  jitsi:
    release: jitsi
    secrets:
      jvb: my-videobridges
    login: Passwords
    usersFrom:
      secretRef:
        name: hosts
    guests: true
    features:
      waitForHost: true
    proxy:
      image: registry.example.test/haproxy:3.2
  # Limits, budgets, resources and the first volumes follow from this, unless you set them.
  expectedUsers: 20000
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
    limits:
      cpu: "2"
      memory: 5Gi
  # Applied to the member pods as a strategic merge patch.
  podTemplate:
    metadata:
      labels:
        example.com/team: calls
    spec:
      priorityClassName: high
      imagePullSecrets:
        - name: registry
      nodeSelector:
        example.com/pool: calls
      tolerations:
        - key: example.com/pool
          value: calls
      # Never schedule two members on the same Node.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
      containers:
        # The main container.
        - name: xmpp-node
          env:
            - name: TZ
              value: UTC
  # CAs that members and Jobs trust in addition to the public ones.
  trustedCA:
    configMapRef:
      name: company-ca
  # Labels and annotations of all objects.
  commonMetadata:
    labels:
      example.com/cost-center: "42"
  # Labels and annotations of all Services, and their IP families.
  serviceTemplate:
    metadata:
      labels:
        example.com/team: calls
    spec:
      ipFamilyPolicy: PreferDualStack
  # The same for Secrets and PersistentVolumeClaims.
  secretTemplate:
    metadata:
      labels:
        example.com/team: calls
  volumeClaimTemplate:
    metadata:
      labels:
        example.com/snapshots: daily
  # Ports without a list are open to all sources. There are also clientPeers and serverPeers.
  networkPolicy:
    enabled: true
    bridgePeers:
      - ipBlock:
          cidr: 192.0.2.0/24
    metricsPeers:
      - namespaceSelector:
          matchLabels:
            kubernetes.io/metadata.name: monitoring
    # Further rules for the members. There is also ingress.
    egress:
      - to:
          - namespaceSelector:
              matchLabels:
                kubernetes.io/metadata.name: istio-system
        ports:
          - port: 15012
    # Without this list, Jobs may connect anywhere.
    jobEgress: []
  # Delay before a pod is stopped. Set it to the cache TTL of the Kubernetes DNS server.
  drainSeconds: 30
  image: registry.example.test/xmpp-node:0.9.0
  imagePullPolicy: Always
  # OnRequest (default) waits for your approval. Automatic updates one cluster at a time during updateWindow.
  updatePolicy: Automatic
  updateWindow:
    days: Sat,Sun
    hours: 2-4
    timeZone: Europe/Oslo
  limits:
    maxStanzaBytes: 131072
    connections: 5000
    sessionQueueStanzas: 20000
    sessionQueueBytes: 33554432
    detachTimeoutSeconds: 60
    budgets:
      roster: 96Mi
  erasureGracePeriodSeconds: 1209600
  # `kubectl xmpp web` opens the pages. Each key of these Secrets is an account name, and its value is the password.
  web:
    adminsFrom:
      secretRef:
        name: web-admins
    readOnlyFrom:
      secretRef:
        name: web-viewers
  # Additional node settings; see docs/reference/configuration.md.
  config:
    limits:
      connections_per_address: 2000
  # Exactly one of `s3` and `volume`, and exactly one of `recipients` and `passphraseRef`.
  backup:
    schedule: "0 3 * * *"
    timeZone: Europe/Oslo
    keep: 30
    # Reads the newest backup every Sunday.
    verify:
      schedule: "0 5 * * 0"
    # Public keys used to encrypt the backups. Create a key pair with `xmpp backup key`.
    # Replace this key: nobody has its private key, so its backups cannot be restored.
    recipients:
      - age17xdruqz9wv9ard72998f3gncda5d4gf2hhslgppgk5ud7k05f5uqzgqhdj
    s3:
      bucket: backups
      prefix: xmpp/calls
      endpoint: https://s3.example.test:9000
      region: eu-north-1
      # Keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
      credentialsRef:
        name: backup-store
      ca:
        configMapRef:
          name: store-ca
  # The Jobs that create, verify and restore backups.
  jobTemplate:
    metadata:
      labels:
        sidecar.istio.io/inject: "false"
    resources:
      limits:
        cpu: 500m
  # Federation with other XMPP servers. `federation: {}` allows all domains.
  federation:
    # Disabled, Push, List or Open.
    mode: List
    allow: [partner.test]
    push: true
    rejectStrangers: true
    roomServices: [rooms.calls.example.test]
    blocked: [spam.partner.test]
    abuseAddress: mailto:abuse@example.test
    allowedNetworks: [10.20.0.0/16]
    addresses:
      - domain: partner.test
        host: xmpp.partner.test
        directTLS: true
  # Initializes a new cluster from a backup, by default the newest one. Ignored if the cluster has data.
  restoreFrom:
    name: xmpp-20261221T030000Z-0123456789abcdef.backup
    identityRef:
      name: backup-key
      key: backup.key
    volume:
      claimName: former-backups
  # Set to true to stop all pods and keep the data.
  hibernated: false
  # Set to true to pause reconciliation. The cluster keeps running.
  paused: false
