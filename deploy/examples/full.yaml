# Every field there is, but for those of `clients` that concern browsers: they are in browsers.yaml.
# Of `jitsi` and of a room service's `defaults` there are only some: docs/reference/crd.md has all.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  # Bridges are cb1.calls.example.test and so on. Immutable.
  domain: calls.example.test
  # 1, 3, 5 or 7.
  replicas: 5
  bridges:
    # The operator makes the Secret xmpp-bridge-cb1 with all that the bridge needs.
    - name: cb1
    # A secret that the bridge has already; the operator only reads this Secret.
    - name: cb2
      secretRef:
        name: legacy-bridge
        key: password
      # It waits when it is faster; 5000 stanzas may wait for it.
      limits:
        stanzasPerSecond: 500
        bytesPerSecond: 1048576
        queueStanzas: 5000
        queueBytes: 8388608
    # Up to 16 connections of this name at once; each conversation stays at one of them.
    - name: cb3
      shared: true
  storage:
    # May grow where the class allows it.
    size: 2Gi
    storageClassName: fast
    # Retain (default) keeps volumes and CA for a new resource of the same name; Delete does not.
    whenDeleted: Delete
  # Exactly one of `generated: {}` (default), `secretRef`, and `issuerRef` for a certificate of cert-manager.
  tls:
    secretRef:
      name: calls-tls
    # Bridges must show a certificate of this CA beside their secret; a Secret or a ConfigMap.
    bridgeCA:
      secretRef:
        name: device-ca
        key: tls.crt
  # none (default), nodePort or loadBalancer: one Service a member.
  expose:
    type: loadBalancer
    annotations:
      example.com/load-balancer-kind: internal
    # Entry n is for the member xmpp-n: the name or address outside, and annotations of its Service alone.
    members:
      - host: xmpp-0.calls.example.test
        annotations:
          external-dns.kubernetes.io/hostname: xmpp-0.calls.example.test
  # ExternalDNS publishes the records of status.dns.zone.
    dnsEndpoint: true
  # XMPP clients beside the bridges, on 5222 and 5221.
  clients:
    enabled: true
    # Passwords may be sent as they are, inside TLS.
    plain: true
    # Who shows a certificate of this CA with a user's JID needs no password.
    clientCA:
      configMapRef:
        name: people-ca
        key: ca.crt
    # Names of users and their passwords; others by `xmpp user add` in a member's pod.
    usersFrom:
      secretRef:
        name: users
  # Chat rooms at conference.calls.example.test; a domain can be given.
  rooms:
    enabled: true
    domain: rooms.calls.example.test
    creators:
      - juliet@calls.example.test
    owners:
      - admin@calls.example.test
  # History, OMEMO, avatars, files, push and the change of passwords. `chat: {}` is enough.
  chat:
    archive: true
    archiveDays: 365
    archiveDailySize: 100Mi
    pep: true
    push: true
    passwordChange: false
    upload:
      url: https://files.calls.example.test
      fileSize: 100Mi
      dailySize: 1Gi
      totalSize: 1Ti
      days: 90
      # Without it, files are in the store.
      s3:
        bucket: files
        endpoint: https://s3.example.test
        credentialsRef:
          name: files-s3
    # Without it, each member has the store on its volume.
    postgresql:
      secretName: chat-db-app
      ca:
        secretRef:
          name: chat-db-ca
  # Further domains of users. Each allows passwords, anonymous users, tokens, or several of these.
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
  # Further domains of chat rooms.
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
  # Jitsi Meet in the same namespace; jitsi/kubernetes has a whole example.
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
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
    limits:
      cpu: "2"
      memory: 2Gi
  # Merged over the members' pods, as `kubectl patch` does.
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
      # Never two members on one Node.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
      containers:
        # The member's own container.
        - name: xmpp-node
          env:
            - name: TZ
              value: UTC
  # Labels and annotations of all Services.
  serviceTemplate:
    metadata:
      labels:
        example.com/team: calls
  # As long as name servers keep the address of a pod that is about to be stopped.
  drainSeconds: 30
  image: registry.example.test/xmpp-node:0.2.0
  imagePullPolicy: Always
  # OnRequest (default) waits for your consent; Automatic updates one cluster after another, in these hours.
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
  # Any other key of a node's configuration, see docs/reference/configuration.md.
  config:
    limits:
      connections_per_address: 2000
  # Exactly one of `s3` and `volume`, and exactly one of `recipients` and `passphraseRef`.
  backup:
    schedule: "0 3 * * *"
    timeZone: Europe/Oslo
    keep: 30
    # Only the private keys of these open the backups: `xmpp backup key` makes a pair.
    recipients:
      - age1sp59yq44dxcgcefsek5w0hjav5g7nlj8p7pm63xqg7xpxz5gts2qqka0lk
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
  # Only a new cluster begins with a backup: by default with the newest one there.
  restoreFrom:
    name: xmpp-20261221T030000Z-0123456789abcdef.backup
    identityRef:
      name: backup-key
      key: backup.key
    volume:
      claimName: former-backups
  # true: there are no pods, and everything else stays.
  hibernated: false
  # true: the operator changes nothing; the cluster runs on.
  paused: false
