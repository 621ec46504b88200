# One row for each mutable field of the spec: its path, and a new value. `0` in a path is the first entry of a list.
# fields.rs explains the other keys, and fails if a field has no row.
secrets:
  one: {a: first value of one, b: second value of one, secret: secret of one, AWS_ACCESS_KEY_ID: one, AWS_SECRET_ACCESS_KEY: key of one}
  two: {a: first value of two, b: second value of two, secret: secret of two, AWS_ACCESS_KEY_ID: two, AWS_SECRET_ACCESS_KEY: key of two}
  ann: {ann: correct horse}
  bob: {bob: correct horse}
  db1: {uri: "postgres://first/xmpp", other: "postgres://other/xmpp"}
  db2: {uri: "postgres://second/xmpp"}
  tls1: &certificates {tls.crt: CERTIFICATE, tls.key: KEY, ca.crt: CERTIFICATE, other.crt: ANOTHER CERTIFICATE}
  tls2: *certificates
  xmpp-issued: *certificates
  keys1:
    a: 0123456789abcdef0123456789abcdef-a1
    b: 0123456789abcdef0123456789abcdef-b1
    c: '{"keys":[{"kty":"oct","kid":"c1","k":"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY"}]}'
    d: '{"keys":[{"kty":"oct","kid":"d1","k":"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY"}]}'
  keys2:
    a: 0123456789abcdef0123456789abcdef-a2
    c: '{"keys":[{"kty":"oct","kid":"c2","k":"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY"}]}'
  jitsi-jitsi-meet-jicofo-secret: {JICOFO_AUTH_PASSWORD: of jicofo}
  jitsi-jitsi-meet-jvb-secret: {JVB_AUTH_PASSWORD: of jvb}
  other-jitsi-meet-jicofo-secret: &accounts
    {JICOFO_AUTH_PASSWORD: x1, JVB_AUTH_PASSWORD: x2, JIBRI_XMPP_PASSWORD: x3, JIBRI_RECORDER_PASSWORD: x4, JIGASI_XMPP_PASSWORD: x5, JIGASI_TRANSCRIBER_PASSWORD: x6}
  other-jitsi-meet-jvb-secret: *accounts
  accounts: *accounts

claim:
  metadata: {labels: {}}
  spec: {storageClassName: standard, resources: {requests: {storage: 1Gi}}}
  status: {phase: Bound, capacity: {storage: 1Gi}}

groups:
  # Members and their pods
  - at: {"": {}}
    rows:
      hibernated: true
      imagePullPolicy: Always
      expectedUsers: 20000
      config: {limits: {state_bytes: 134217728}}
      limits.budgets: {roster: 100Mi}
      limits.connections: 2000
      limits.detachTimeoutSeconds: 77
      limits.maxStanzaBytes: 20000
      limits.sessionQueueBytes: 33554432
      limits.sessionQueueStanzas: 50000
      resources.limits.cpu: "2"
      resources.limits.memory: 2Gi
      resources.requests.cpu: 200m
      resources.requests.memory: 256Mi
      resources.limits.ephemeral-storage: 2Gi
      resources.requests.ephemeral-storage: 1073741824
      serviceTemplate.metadata.annotations: {team: a}
      serviceTemplate.metadata.labels: {team: a}
      serviceTemplate.spec.ipFamilies: [IPv4, IPv6]
      serviceTemplate.spec.ipFamilyPolicy: PreferDualStack
      secretTemplate.metadata.annotations: {team: a}
      secretTemplate.metadata.labels: {team: a}
      networkPolicy.enabled: false
      storage.whenDeleted: Delete
      replicas: 3
  # Without this field, the members would keep their image until the owner consents.
  - at: {image: {}}
    given: xmpp-node:0.9.0
    rows: {"": "mirror.example.test/xmpp-node:0.9.0"}
  - at: {"": {}}
    onlyTiming: true
    rows: {drainSeconds: 7}
  - at: {"": {}}
    says: [Progressing, Paused]
    rows: {paused: true}
  - at: {storage: {}}
    fixedVolumes: true
    says: [VolumesReady, VolumeNotGrown]
    rows: {size: 2Gi}
  - at: {storage: {}}
    says: [VolumesReady, StorageClassDiffers]
    rows: {storageClassName: fast}
  - at: {volumeClaimTemplate.metadata: {}, commonMetadata: {}}
    given: {labels: {team: a}}
    rows: {annotations: {team: b}, labels: {team: b}}
  - at: {podTemplate: {}, jitsi.proxy.podTemplate: &jitsi {jitsi: {release: jitsi}}}
    rows:
      metadata.annotations: {team: a}
      metadata.labels: {team: a}
      spec: {priorityClassName: high}
  # These two show only when there is something to update or to remove.
  - at: {"": {updateWindow: {days: "Mon", hours: "3", timeZone: Etc/UTC}}}
    newOperator: true
    says: [UpdateAvailable, WaitsForTurn]
    rows: {updatePolicy: Automatic}
  - at: {updateWindow: {updatePolicy: Automatic}}
    given: {days: "Mon", hours: "3", timeZone: Etc/UTC}
    newOperator: true
    says: [UpdateAvailable, WaitsForTurn]
    rows: {days: Tue, hours: "4", timeZone: Europe/Oslo}
  - at: {"": {}}
    together: {clients.usersFrom.secretRef.name: ann}
    says: [ErasurePending, "the user juliet at 1970-01-01T00:01:00"]
    rows: {erasureGracePeriodSeconds: 60}

  # Bridges
  # These take effect only with XmppBridges: see bridges.rs.
  - at: {bridgeResources: {}}
    given: {assignments: [{name: one, namespace: one}]}
    says: [BridgeResourcesReady, two]
    rows: {allowedNamespaces: [two], assignments.0.name: two, assignments.0.namespace: two}
  - at: {bridgeResources: {}}
    given: {}
    together: {bridgeResources.namespaceSelector.matchExpressions: [{key: team, operator: In, values: [a]}]}
    says: [BridgeResourcesReady, bridgeNamespaceSelector]
    rows:
      namespaceSelector.matchLabels: {tier: web}
      namespaceSelector.matchExpressions.0.key: group
      namespaceSelector.matchExpressions.0.operator: NotIn
      namespaceSelector.matchExpressions.0.values: [b]
  - at: {bridges.0: {}}
    given: {name: cb1, secretRef: {name: one, key: a}, shared: true, limits: {queueStanzas: 5}}
    rows:
      name: cb2
      shared: false
      secretRef.name: two
      secretRef.key: b
      limits.bytesPerSecond: 4096
      limits.queueBytes: 100000
      limits.queueStanzas: 10
      limits.stanzasPerSecond: 10
  - at: {bridges.0: {}}
    level: 7
    given: {name: cb1, gateway: true}
    rows: {gateway: false}
  - at: {expose: {}}
    given: {type: loadBalancer, dnsEndpoint: true, members: [{host: a.example.test}]}
    rows:
      type: nodePort
      annotations: {team: a}
      members.0.annotations: {team: a}
      members.0.host: b.example.test
      dnsEndpoint: false
      ports: [xmpp-client]
      members.0.nodePorts: {xmpp-client: 30222}
      loadBalancerClass: example.test/internal
      loadBalancerSourceRanges: [192.0.2.0/24]
  - at: {expose.clientService: {expose: {type: none, dnsEndpoint: true}}}
    given: {type: loadBalancer, host: a.example.test}
    rows:
      type: nodePort
      host: b.example.test
      annotations: {team: a}
      ports: [xmpp-client]
      nodePorts: {xmpp-client: 30222}
      loadBalancerClass: example.test/internal
      loadBalancerSourceRanges: [192.0.2.0/24]

  # NetworkPolicy
  - at: &peers
      networkPolicy.bridgePeers.0: {}
      networkPolicy.clientPeers.0: {}
      networkPolicy.metricsPeers.0: {}
      networkPolicy.serverPeers.0: {federation: {}}
      networkPolicy.ingress.0.from.0: {}
      networkPolicy.egress.0.to.0: {}
      networkPolicy.jobEgress.0.to.0: &jobs
        backup: {schedule: "0 3 * * *", passphraseRef: {name: one}, volume: {claimName: backups}}
    given: {ipBlock: {cidr: 192.0.2.0/24}}
    rows: {ipBlock.cidr: 198.51.100.0/24, ipBlock.except: [192.0.2.0/28]}
  - at: *peers
    given:
      podSelector: &selector {matchExpressions: [{key: team, operator: In, values: [a]}]}
      namespaceSelector: *selector
    rows:
      podSelector.matchLabels: {tier: web}
      podSelector.matchExpressions.0.key: group
      podSelector.matchExpressions.0.operator: NotIn
      podSelector.matchExpressions.0.values: [b]
      namespaceSelector.matchLabels: {tier: web}
      namespaceSelector.matchExpressions.0.key: group
      namespaceSelector.matchExpressions.0.operator: NotIn
      namespaceSelector.matchExpressions.0.values: [b]
  - at:
      networkPolicy.ingress.0.ports.0: {}
      networkPolicy.egress.0.ports.0: {}
      networkPolicy.jobEgress.0.ports.0: *jobs
    given: {port: 15000}
    rows: {protocol: UDP, port: mesh, endPort: 15090}

  # Certificates
  - at: {tls.secretRef: {}, domains.0.tls.secretRef: &domain {domains.0.name: staff.example.test}}
    given: {name: tls1}
    passes: 8
    rows: {name: tls2}
  - at: {tls.issuerRef: {}}
    given: {name: own}
    passes: 8
    rows: {name: other, kind: ClusterIssuer, group: other.example.test}
  - at: {tls: {}}
    says: [CertificatesReady, Valid]
    rows: {generated: {}}
  - at: &cas
      trustedCA: {}
      tls.bridgeCA: {}
      clients.clientCA: {}
      federation.ca: {}
      chat.postgresql.ca: {chat.postgresql.secretName: db1}
      chat.upload.s3.ca: {chat.upload.s3: {bucket: first, credentialsRef: {name: one}}}
      backup.s3.ca: {backup: {schedule: "0 3 * * *", passphraseRef: {name: one}, s3: {bucket: first}}}
    given: {secretRef: {name: tls1}}
    rows: {secretRef.name: tls2, secretRef.key: other.crt}
  - at: *cas
    given: {configMapRef: {name: tls1}}
    rows: {configMapRef.name: tls2, configMapRef.key: other.crt}

  # Clients
  - at: {clients: {}}
    given: {enabled: true, usersFrom: {secretRef: {name: ann}}, anonymous: {enabled: true}, webSocket: {enabled: true}}
    rows:
      enabled: false
      plain: true
      detachTimeoutSeconds: 77
      idleTimeoutSeconds: 77
      usersFrom.secretRef.name: bob
      anonymous.enabled: false
      anonymous.users: 7
      webSocket.enabled: false
      webSocket.appProtocol: https
      webSocket.origins: ["https://web.example.test"]
      webSocket.plainHttp: true
      webSocket.port: 8443
  - at: {clients.webSocket: {}}
    given: {enabled: true, ingress: {}}
    rows:
      ingress.annotations: {team: a}
      ingress.className: nginx
      ingress.host: web.example.test
      ingress.tlsSecretName: tls1
  - at: {clients.webSocket: {}}
    given: {enabled: true, httpRoute: {parentRefs: [{name: public}]}}
    rows:
      exposeApi: All
      httpRoute.host: web.example.test
      httpRoute.parentRefs.0.name: other
      httpRoute.parentRefs.0.namespace: other
      httpRoute.parentRefs.0.sectionName: https
  - at: {clients.relays.0: {}, jitsi.relays.0: *jitsi}
    given: {type: turn, host: turn.example.test, secretName: one}
    rows: {type: turns, host: other.example.test, port: 3479, secretName: two, transport: tcp, ttl: 2h}

  # Tokens
  - at: &tokens
      clients.token: {}
      domains.0.tokens: *domain
      jitsi.tokens: {jitsi: {release: jitsi, login: Tokens}}
    given: {keyRef: {name: keys1, key: a}}
    rows:
      keyRef.name: keys2
      keyRef.key: b
      algorithm: HS256
      audiences: [xmpp]
      issuers: [portal]
      roomOptional: true
  - at: *tokens
    level: 10
    given: {keyRef: {name: keys1, key: a}}
    rows: {showClaims: true}
  - at: *tokens
    given: {jwksRef: {name: keys1, key: c}}
    rows: {jwksRef.name: keys2, jwksRef.key: d}
  - at: *tokens
    given: {jwksUrl: "https://login.example.test/a"}
    rows: {jwksUrl: "https://login.example.test/b"}
  - at: *tokens
    given: {keyServer: "https://login.example.test/a"}
    rows: {keyServer: "https://login.example.test/b"}
  - at: *tokens
    given: {secretName: keys1, key: a}
    rows: {secretName: keys2, key: b, audience: xmpp, issuer: portal}
  - at: *tokens
    given: {secretName: keys1, jwks: c}
    rows: {jwks: d}

  # Domains and their directories
  - at: {domains.0: {}}
    given: {name: staff.example.test, anonymous: true}
    rows: {name: other.example.test, passwords: false, resources: 3, anonymous: false}
  - at: {domains.0: {}}
    given: {name: staff.example.test}
    rows: {reach: Domain, search: true, selfRemoval: true, multiUseInvitations: true}
    level: 8
  - at: {domains.0: {}}
    given: {name: staff.example.test, reach: Contacts, reachAlso: [help@example.test]}
    rows: {reach: All, reachAlso: [partner.test]}
    level: 8
  - at: {domains.0: {}}
    given: {name: staff.example.test}
    rows: {reach: Domain, search: true}
    says: [DomainsReady, WaitsForLevel]
  - at: {domains.0.usersFrom: *domain, jitsi.usersFrom: {jitsi: {release: jitsi, login: Passwords, domain: found.test}}}
    given: {secretRef: {name: ann}}
    rows: {secretRef.name: bob}
  - at: &directories
      domains.0.directory: *domain
      jitsi.directory: {jitsi: {release: jitsi, login: Directory}}
    given:
      caRef: {name: tls1, key: ca.crt}
      ldap: {urls: ["ldaps://ldap.example.test"], base: dc=a, bindDn: cn=a, bindPasswordRef: {name: one, key: a}}
    rows:
      caRef.name: tls2
      caRef.key: other.crt
      ldap.activeDirectory: true
      ldap.base: dc=b
      ldap.bindDn: cn=b
      ldap.bindPasswordRef.name: two
      ldap.bindPasswordRef.key: b
      ldap.filter: (mail=%u)
      ldap.groupBase: ou=groups,dc=a
      ldap.idAttribute: uuid
      ldap.loginGroups: (cn=staff)
      ldap.sharedGroups: (cn=team-*)
      ldap.syncSeconds: 777
      ldap.urls: ["ldaps://other.example.test"]
  - at: *directories
    given: {ldap: {urls: ["ldaps://ldap.example.test"], base: dc=a}}
    rows: {ldap.tls: Unverified}
  - at: *directories
    given: {oidc: {issuer: "https://a.example.test", audiences: [a]}}
    rows:
      oidc.issuer: https://b.example.test
      oidc.audiences: [b]
      oidc.displayClaim: title
      oidc.groupsClaim: teams
      oidc.nameClaim: email
      oidc.loginGroups: [staff]
      oidc.sharedGroups: [team]
      oidc.idClaim: oid
      oidc.clientId: a
      oidc.nameDomains: [corp.example.test]
      oidc.requiredClaims: {hd: [example.test]}
      oidc.clearGroupsWithoutClaim: true
  - at: *directories
    level: 9
    given: {oidc: {issuer: "https://a.example.test", audiences: [a], clientId: a, clientSecretRef: {name: keys1, key: a}}}
    rows: {oidc.clientSecretRef.name: keys2, oidc.clientSecretRef.key: b, oidc.scopes: [email]}
  - at: *directories
    given: {hook: {url: "https://a.example.test", secretRef: {name: keys1, key: a}}}
    rows: {hook.url: "https://b.example.test", hook.secretRef.name: keys2, hook.secretRef.key: b}

  # Rooms
  - at: {rooms: {}}
    given: {enabled: true}
    rows: {enabled: false, domain: other.example.test, creators: [ann@example.test], owners: [ann@example.test]}
  - at: {roomServices.0: {}}
    given: {domain: rooms.example.test}
    level: 7
    rows:
      domain: other.example.test
      creators: [ann@example.test]
      owners: [ann@example.test]
      senders: [example.test]
      fixed: [publicroom]
      unlocked: true
      defaults.allowInvites: true
      defaults.archived: false
      defaults.changeSubject: true
      defaults.logged: true
      defaults.maxOccupants: 7
      defaults.membersOnly: true
      defaults.moderated: true
      defaults.nonAnonymous: true
      defaults.persistent: true
      defaults.public: true
  - at: {roomServices.0: {}}
    given: {domain: rooms.example.test, wildcard: "rooms.*.example.test"}
    says: [RoomServicesReady, WouldEraseRooms]
    rows: {wildcard: "other.*.example.test"}

  # Chat
  - at: {chat: {storage.size: 1Gi, clients.webSocket: {enabled: true, ingress: {}}}}
    given: {}
    rows:
      archive: false
      archiveDailySize: 1Mi
      archiveDays: 3
      passwordChange: false
      pep: false
      push: false
      pushTimeoutSeconds: 3600
      upload.enabled: false
      upload.dailySize: 50Mi
      upload.days: 3
      upload.fileSize: 1Mi
      upload.totalSize: 200Mi
      upload.url: https://files.example.test
  - at: {chat: {storage.size: 1Gi, clients.webSocket: {enabled: true, ingress: {}}}}
    level: 7
    given: {}
    rows: {webClient: true, organization: Verona}
  - at: {chat: {storage.size: 1Gi}}
    level: 8
    given: {pubsub: true}
    rows: {pubsub: false, pubsubCreators: [example.test]}
  - at: {chat: {storage.size: 1Gi, groups: [{name: Board, rooms: [{name: board}]}]}}
    level: 9
    given: {archiveDays: 30}
    rows: {expireOffline: true, roomArchiveDays: {board: 7}, readOnlyRooms: [board]}
  - at: {chat: {storage.size: 1Gi, groups: [{name: Board, rooms: [{name: board}]}]}}
    level: 10
    given: {}
    rows: {readOnlyReactionRooms: [board]}
  - at: {chat.postgresql: {}}
    given: {secretName: db1}
    rows: {secretName: db2, key: other}
  - at:
      chat.upload.s3: {}
      backup.s3: &backup {backup: {schedule: "0 3 * * *", passphraseRef: {name: one}}}
    given: {bucket: first, endpoint: "https://s3.example.test", credentialsRef: {name: one}}
    rows: {bucket: second, endpoint: "https://other.example.test", region: north, prefix: xmpp, credentialsRef.name: two}
  - at: {chat.upload.s3: {}}
    given: {bucket: first, credentialsRef: {name: one}}
    refused: true
    rows: {env: {AWS_ALLOW_HTTP: "true"}}

  # Jitsi
  - at: {jitsi: {}}
    given: {release: jitsi}
    rows:
      release: other
      fullname: other-jitsi-meet
      admins: [ann@example.test]
      authDomain: auth.other.test
      guestDomain: guest.other.test
      hiddenDomain: hidden.other.test
      internalMucDomain: internal.other.test
      mucDomain: muc.other.test
      domain: other.test
      login: Passwords
      proxy.image: haproxy:other
      secrets.jibri: accounts
      secrets.jicofo: accounts
      secrets.jigasi: accounts
      secrets.jvb: accounts
      secrets.recorder: accounts
      secrets.transcriber: accounts
  - at: {jitsi: {}}
    given: {release: jitsi, login: Tokens, tokens: {keyRef: {name: keys1, key: a}}}
    rows:
      guests: true
      allowEmptyToken: true
      features.allModerators: true
      features.avModeration: false
      features.breakoutRooms: false
      features.endConference: false
      features.fileSharing: true
      features.filterMessages: true
      features.hostsAreModerators: false
      features.lobby: false
      features.lobbyAutostart: true
      features.maxParticipants: 7
      features.polls: false
      features.tenants: false
      features.tokenAffiliation: true
      features.tokenLobbyAutostart: true
      features.tokenLobbyBypass: true
      features.tokenLobbyOnDemand: true
      features.tokenNames: true
      features.tokenNoWildcard: true
      features.validateNicks: false
      features.verifySubject: true
      features.waitForHost: true
  - at: {jitsi: {}}
    level: 9
    given: {release: jitsi}
    rows:
      features.asyncTranscription: true
      features.filterDirectMessages: false
      features.messageModeration: false
      features.presenceIdentity: true
      features.storeMessages: true

  # Backups
  - at: {backup: {}}
    given: {schedule: "0 3 * * *", passphraseRef: {name: one}, volume: {claimName: first}}
    rows:
      schedule: 0 4 * * *
      timeZone: Europe/Oslo
      keep: 3
      incremental: true
      fullEveryDays: 3
      passphraseRef.name: two
      passphraseRef.key: a
      volume.claimName: second
  - at: {backup: {}}
    given: {schedule: "0 3 * * *", recipients: [age17xdruqz9wv9ard72998f3gncda5d4gf2hhslgppgk5ud7k05f5uqzgqhdj], s3: {bucket: first}}
    rows: {recipients: [age1qpx8r5vp3nx3sct0z8y749f4ruwjsyugtrueygaj9uxzgf4cvgqsan9t7d], s3.env: {AWS_ALLOW_HTTP: "true"}}
  - at: {backup: {}}
    given: {schedule: "0 3 * * *", passphraseRef: {name: one}, volume: {claimName: first}}
    onlyTiming: true
    rows: {timeoutMinutes: 5}
  # These take effect after the first backup.
  - at: {backup: {}}
    given: {schedule: "0 3 * * *", passphraseRef: {name: one}, volume: {claimName: first}, verify: {schedule: "@daily", identityRef: {name: one}}}
    says: [BackupsVerified, NotYet]
    rows: {verify.schedule: "@weekly", verify.identityRef.name: two, verify.identityRef.key: a}
  - at: {jobTemplate: {backup: {schedule: "0 3 * * *", passphraseRef: {name: one}, volume: {claimName: first}}}}
    rows:
      metadata.labels: {team: chat}
      metadata.annotations: {team: chat}
      resources.requests.cpu: 200m
      resources.requests.memory: 128Mi
      resources.limits.ephemeral-storage: 2Gi
      resources.requests.ephemeral-storage: 1073741824
      resources.limits.cpu: "2"
      resources.limits.memory: 2Gi
      podTemplate.metadata.labels: {team: chat}
      podTemplate.metadata.annotations: {team: chat}
      podTemplate.spec: {priorityClassName: low}
  # The API server of the test lists this claim among those of the members, so it has their size.
  - at: {backup.volume: *backup}
    given: {size: 1Gi}
    fixedVolumes: true
    says: [VolumesReady, VolumeNotGrown]
    rows: {size: 4Gi}
  - at: {backup.volume: *backup}
    given: {size: 1Gi}
    says: [VolumesReady, StorageClassDiffers]
    rows: {storageClassName: fast}
  - at: {restoreFrom: {}}
    given: {passphraseRef: {name: one}, identityRef: {name: one}, s3: {bucket: first, ca: {secretRef: {name: tls1}, configMapRef: {name: tls1}}}}
    says: [Restored, HasData]
    rows:
      name: backup
      isolated: true
      passphraseRef.name: two
      passphraseRef.key: a
      identityRef.name: two
      identityRef.key: a
      volume.claimName: first
      s3.bucket: second
      s3.endpoint: https://other.example.test
      s3.region: north
      s3.prefix: xmpp
      s3.env: {AWS_ALLOW_HTTP: "true"}
      s3.credentialsRef.name: two
      s3.ca.secretRef.name: tls2
      s3.ca.secretRef.key: other.crt
      s3.ca.configMapRef.name: tls2
      s3.ca.configMapRef.key: other.crt

  # Federation
  - at: {federation: {}}
    rows: {mode: Push}
  - at: {federation: {}}
    given:
      mode: List
      domains: [{name: a.test, mode: List}]
      addresses: [{domain: b.test, host: one.b.test}]
    rows:
      allow: [b.test]
      push: true
      rejectStrangers: true
      domains.0.name: c.test
      domains.0.mode: Disabled
      domains.0.allow: [b.test]
      domains.0.push: true
      domains.0.rejectStrangers: true
      roomServices: [conference.example.test]
      bridges: [cb1]
      blocked: [spam.test]
      abuseAddress: "mailto:abuse@example.test"
      allowedNetworks: [10.0.0.0/8]
      addresses.0.domain: c.test
      addresses.0.host: two.b.test
      addresses.0.port: 443
      addresses.0.directTLS: true
  - at: {federation.trusted.0: {}}
    level: 7
    given: {domain: b.test, ca: {secretRef: {name: tls1}}}
    rows: {domain: c.test, ca.secretRef.name: tls2, ca.secretRef.key: other.crt}
  - at: {federation.trusted.0: {}}
    level: 7
    given: {domain: b.test, ca: {configMapRef: {name: tls1}}}
    rows: {ca.configMapRef.name: tls2, ca.configMapRef.key: other.crt}

  # Web pages
  - at: {web: {}}
    rows: {adminsFrom.secretRef.name: ann}
  - at: {web: {}}
    given: {adminsFrom: {secretRef: {name: ann}}}
    rows: {adminsFrom.secretRef.name: bob, readOnlyFrom.secretRef.name: bob}

  # Applications
  - at: {applications.0: {clients.webSocket: {enabled: true}}}
    level: 10
    given: {name: shop, scopes: [rooms]}
    rows: {privateRooms: false}
  - at: {applications.0: {clients.webSocket: {enabled: true}}}
    level: 7
    given:
      name: shop
      events: ["room.*"]
      webhook: {url: "https://shop.example.test", ca: {secretRef: {name: tls1}}, authorizationRef: {name: one}}
    rows:
      name: other
      scopes: [send]
      domains: [example.test]
      user: robot
      postTo: juliet@example.test
      requestsPerSecond: 5
      events: ["*"]
      webhook.url: http://backend:8080
      webhook.format: event_sync
      webhook.ca.secretRef.name: tls2
      webhook.ca.secretRef.key: other.crt
      webhook.authorizationRef.name: two
      webhook.authorizationRef.key: b
  - at: {applications.0: {}}
    level: 7
    given: {name: shop, events: ["*"], webhook: {url: "https://shop.example.test", ca: {configMapRef: {name: tls1}}}}
    rows: {webhook.ca.configMapRef.name: tls2, webhook.ca.configMapRef.key: other.crt}
  - at: {applications.0: {clients.webSocket: {enabled: true}}}
    level: 9
    given: {name: shop, scopes: [history], approve: {url: "https://shop.example.test", ca: {secretRef: {name: tls1}}}}
    rows: {approve.url: "http://backend:8080", approve.fallback: allow, approve.ca.secretRef.name: tls2, approve.ca.secretRef.key: other.crt}
  - at: {applications.0: {clients.webSocket: {enabled: true}}}
    level: 9
    given: {name: shop, scopes: [history], approve: {url: "https://shop.example.test", ca: {configMapRef: {name: tls1}}}}
    rows: {approve.ca.configMapRef.name: tls2, approve.ca.configMapRef.key: other.crt}
  - at: {applications.0: {clients.webSocket: {enabled: true}}}
    level: 10
    given: {name: shop, scopes: [history], approve: {url: "https://shop.example.test"}}
    rows: {approve.timeoutMs: 500}

  # Groups
  - at: {groups.0: {clients: {enabled: true, usersFrom: {secretRef: {name: ann}}}}}
    given: {name: Sales, rooms: [{name: sales, title: Sales}]}
    level: 7
    rows: {name: Support, domain: other.test, everyone: true, members: [ann], rooms.0.name: leads, rooms.0.title: Leads}
