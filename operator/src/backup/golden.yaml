---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-backup
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    sidecar.istio.io/inject: "false"
  name: xmpp-backup
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      annotations:
        xmppcluster.dev/job-revision: 1bba6ff4a2d7842219c22cc4b714f078
      labels:
        app.kubernetes.io/component: backup
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-backup
        app.kubernetes.io/part-of: xmpp-cluster
        example.com/cost-center: "42"
        sidecar.istio.io/inject: "false"
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels:
            app.kubernetes.io/component: backup
            app.kubernetes.io/instance: xmpp
            app.kubernetes.io/managed-by: xmpp-operator
            app.kubernetes.io/name: xmpp-backup
            app.kubernetes.io/part-of: xmpp-cluster
            example.com/cost-center: "42"
            sidecar.istio.io/inject: "false"
        spec:
          automountServiceAccountToken: false
          containers:
          - args:
            - --admin
            - xmpp.$(POD_NAMESPACE).svc.cluster.local:8443
            - --certificate
            - /etc/xmpp/certificate/tls.crt
            - --key
            - /etc/xmpp/certificate/tls.key
            - --ca
            - /etc/xmpp/certificate/ca.crt
            - backup
            - --endpoint
            - https://s3.example.test:9000
            - --region
            - eu-north-1
            - s3://backups/xmpp/calls
            - --keep
            - "30"
            - --recipient
            - age17xdruqz9wv9ard72998f3gncda5d4gf2hhslgppgk5ud7k05f5uqzgqhdj
            command:
            - /bin/xmpp
            env:
            - name: TMPDIR
              value: /tmp
            - name: XMPP_BACKUP_REPORT
              value: /dev/termination-log
            - name: XMPP_BACKUP_PROGRESS
              value: "true"
            - name: XMPP_MANAGED_BY
              value: XmppCluster calls/xmpp
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: XMPP_BACKUP_MAX_AGE
              value: "off"
            - name: AWS_ACCESS_KEY_ID
              valueFrom:
                secretKeyRef:
                  key: AWS_ACCESS_KEY_ID
                  name: backup-store
                  optional: false
            - name: AWS_SECRET_ACCESS_KEY
              valueFrom:
                secretKeyRef:
                  key: AWS_SECRET_ACCESS_KEY
                  name: backup-store
                  optional: false
            - name: AWS_SESSION_TOKEN
              valueFrom:
                secretKeyRef:
                  key: AWS_SESSION_TOKEN
                  name: backup-store
                  optional: true
            - name: AWS_CA_BUNDLE
              value: /etc/xmpp/store-ca/file
            - name: SSL_CERT_FILE
              value: /etc/xmpp/trusted-ca/file
            - name: SSL_CERT_DIR
              value: /etc/ssl/certs
            image: registry.example.test/xmpp-node:0.9.0
            imagePullPolicy: Always
            name: xmpp
            resources:
              limits:
                cpu: 500m
                memory: 1Gi
              requests:
                cpu: 100m
                memory: 64Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/xmpp/certificate
              name: certificate
              readOnly: true
            - mountPath: /etc/xmpp/store-ca
              name: store-ca
              readOnly: true
            - mountPath: /etc/xmpp/trusted-ca
              name: trusted-ca
              readOnly: true
          enableServiceLinks: false
          imagePullSecrets:
          - name: registry
          nodeSelector:
            example.com/pool: calls
          priorityClassName: high
          restartPolicy: Never
          securityContext:
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          tolerations:
          - key: example.com/pool
            value: calls
          volumes:
          - emptyDir: {}
            name: tmp
          - name: certificate
            secret:
              defaultMode: 288
              secretName: xmpp-backup-certificate
          - configMap:
              items:
              - key: ca.crt
                path: file
              name: store-ca
            name: store-ca
          - configMap:
              items:
              - key: ca.crt
                path: file
              name: company-ca
            name: trusted-ca
  schedule: 0 3 * * *
  successfulJobsHistoryLimit: 1
  timeZone: Europe/Oslo
---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: verify
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-backup
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    sidecar.istio.io/inject: "false"
  name: xmpp-verify
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      annotations:
        xmppcluster.dev/job-revision: f60203b88dbb1d75c494c3343c38b751
      labels:
        app.kubernetes.io/component: verify
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-backup
        app.kubernetes.io/part-of: xmpp-cluster
        example.com/cost-center: "42"
        sidecar.istio.io/inject: "false"
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels:
            app.kubernetes.io/component: verify
            app.kubernetes.io/instance: xmpp
            app.kubernetes.io/managed-by: xmpp-operator
            app.kubernetes.io/name: xmpp-backup
            app.kubernetes.io/part-of: xmpp-cluster
            example.com/cost-center: "42"
            sidecar.istio.io/inject: "false"
        spec:
          automountServiceAccountToken: false
          containers:
          - args:
            - backup
            - verify
            - --endpoint
            - https://s3.example.test:9000
            - --region
            - eu-north-1
            - s3://backups/xmpp/calls
            - --cluster
            - c1
            command:
            - /bin/xmpp
            env:
            - name: TMPDIR
              value: /tmp
            - name: XMPP_BACKUP_REPORT
              value: /dev/termination-log
            - name: XMPP_BACKUP_PROGRESS
              value: "true"
            - name: XMPP_MANAGED_BY
              value: XmppCluster calls/xmpp
            - name: XMPP_BACKUP_VERIFY_NEWEST
              value: "true"
            - name: AWS_ACCESS_KEY_ID
              valueFrom:
                secretKeyRef:
                  key: AWS_ACCESS_KEY_ID
                  name: backup-store
                  optional: false
            - name: AWS_SECRET_ACCESS_KEY
              valueFrom:
                secretKeyRef:
                  key: AWS_SECRET_ACCESS_KEY
                  name: backup-store
                  optional: false
            - name: AWS_SESSION_TOKEN
              valueFrom:
                secretKeyRef:
                  key: AWS_SESSION_TOKEN
                  name: backup-store
                  optional: true
            - name: AWS_CA_BUNDLE
              value: /etc/xmpp/store-ca/file
            - name: SSL_CERT_FILE
              value: /etc/xmpp/trusted-ca/file
            - name: SSL_CERT_DIR
              value: /etc/ssl/certs
            image: registry.example.test/xmpp-node:0.9.0
            imagePullPolicy: Always
            name: xmpp
            resources:
              limits:
                cpu: 500m
                memory: 1Gi
              requests:
                cpu: 100m
                memory: 64Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/xmpp/store-ca
              name: store-ca
              readOnly: true
            - mountPath: /etc/xmpp/trusted-ca
              name: trusted-ca
              readOnly: true
          enableServiceLinks: false
          imagePullSecrets:
          - name: registry
          nodeSelector:
            example.com/pool: calls
          priorityClassName: high
          restartPolicy: Never
          securityContext:
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          tolerations:
          - key: example.com/pool
            value: calls
          volumes:
          - emptyDir: {}
            name: tmp
          - configMap:
              items:
              - key: ca.crt
                path: file
              name: store-ca
            name: store-ca
          - configMap:
              items:
              - key: ca.crt
                path: file
              name: company-ca
            name: trusted-ca
  schedule: 0 5 * * 0
  successfulJobsHistoryLimit: 1
  timeZone: Europe/Oslo
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    app.kubernetes.io/component: restore
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-backup
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    sidecar.istio.io/inject: "false"
  name: xmpp-restore-083c4f5d
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app.kubernetes.io/component: restore
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-backup
        app.kubernetes.io/part-of: xmpp-cluster
        example.com/cost-center: "42"
        sidecar.istio.io/inject: "false"
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --admin
        - xmpp-0.xmpp-nodes.$(POD_NAMESPACE).svc.cluster.local:8443
        - --certificate
        - /etc/xmpp/certificate/tls.crt
        - --key
        - /etc/xmpp/certificate/tls.key
        - --ca
        - /etc/xmpp/certificate/ca.crt
        - restore
        - /backups/xmpp-20261221T030000Z-0123456789abcdef.backup
        - --id
        - c1
        - --identity
        - /etc/xmpp/seal/file
        command:
        - /bin/xmpp
        env:
        - name: TMPDIR
          value: /tmp
        - name: XMPP_BACKUP_REPORT
          value: /dev/termination-log
        - name: XMPP_BACKUP_PROGRESS
          value: "true"
        - name: XMPP_MANAGED_BY
          value: XmppCluster calls/xmpp
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: XMPP_RESTORE_BY_OPERATOR
          value: "true"
        - name: XMPP_RESTORE_POSTGRESQL_URL_FILE
          value: /etc/xmpp/database/file
        - name: XMPP_RESTORE_POSTGRESQL_CA_FILE
          value: /etc/xmpp/database-ca/file
        - name: SSL_CERT_FILE
          value: /etc/xmpp/trusted-ca/file
        - name: SSL_CERT_DIR
          value: /etc/ssl/certs
        image: registry.example.test/xmpp-node:0.9.0
        imagePullPolicy: Always
        name: xmpp
        resources:
          limits:
            cpu: 500m
            memory: 1Gi
          requests:
            cpu: 100m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /tmp
          name: tmp
        - mountPath: /etc/xmpp/certificate
          name: certificate
          readOnly: true
        - mountPath: /backups
          name: backups
          readOnly: true
        - mountPath: /etc/xmpp/seal
          name: seal
          readOnly: true
        - mountPath: /etc/xmpp/database
          name: database
          readOnly: true
        - mountPath: /etc/xmpp/database-ca
          name: database-ca
          readOnly: true
        - mountPath: /etc/xmpp/trusted-ca
          name: trusted-ca
          readOnly: true
      enableServiceLinks: false
      imagePullSecrets:
      - name: registry
      nodeSelector:
        example.com/pool: calls
      priorityClassName: high
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      tolerations:
      - key: example.com/pool
        value: calls
      volumes:
      - emptyDir: {}
        name: tmp
      - name: certificate
        secret:
          defaultMode: 288
          secretName: xmpp-backup-certificate
      - name: backups
        persistentVolumeClaim:
          claimName: former-backups
          readOnly: true
      - name: seal
        secret:
          defaultMode: 288
          items:
          - key: backup.key
            path: file
          secretName: backup-key
      - name: database
        secret:
          defaultMode: 288
          items:
          - key: uri
            path: file
          secretName: chat-db-app
      - name: database-ca
        secret:
          defaultMode: 288
          items:
          - key: ca.crt
            path: file
          secretName: chat-db-ca
      - configMap:
          items:
          - key: ca.crt
            path: file
          name: company-ca
        name: trusted-ca
  ttlSecondsAfterFinished: 300
---
apiVersion: batch/v1
kind: CronJob
metadata:
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-backup
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-backup
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      annotations:
        xmppcluster.dev/job-revision: 7098ae04a9d3d94640bfae8c1b8293c7
      labels:
        app.kubernetes.io/component: backup
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-backup
        app.kubernetes.io/part-of: xmpp-cluster
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels:
            app.kubernetes.io/component: backup
            app.kubernetes.io/instance: xmpp
            app.kubernetes.io/managed-by: xmpp-operator
            app.kubernetes.io/name: xmpp-backup
            app.kubernetes.io/part-of: xmpp-cluster
        spec:
          automountServiceAccountToken: false
          containers:
          - args:
            - --admin
            - xmpp.$(POD_NAMESPACE).svc.cluster.local:8443
            - --certificate
            - /etc/xmpp/certificate/tls.crt
            - --key
            - /etc/xmpp/certificate/tls.key
            - --ca
            - /etc/xmpp/certificate/ca.crt
            - backup
            - /backups
            - --keep
            - "14"
            - --passphrase-file
            - /etc/xmpp/seal/file
            command:
            - /bin/xmpp
            env:
            - name: TMPDIR
              value: /tmp
            - name: XMPP_BACKUP_REPORT
              value: /dev/termination-log
            - name: XMPP_BACKUP_PROGRESS
              value: "true"
            - name: XMPP_MANAGED_BY
              value: XmppCluster calls/xmpp
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: XMPP_BACKUP_MAX_AGE
              value: "off"
            - name: XMPP_BACKUP_INCREMENTAL
              value: "true"
            - name: XMPP_BACKUP_CA_CERTIFICATE
              value: /etc/xmpp/public-ca/ca.crt
            - name: XMPP_BACKUP_CA_KEY
              value: /etc/xmpp/public-ca/ca.key
            image: xmpp-node:0.9.0
            imagePullPolicy: IfNotPresent
            name: xmpp
            resources:
              limits:
                memory: 1Gi
              requests:
                cpu: 100m
                memory: 64Mi
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop:
                - ALL
              readOnlyRootFilesystem: true
            terminationMessagePolicy: FallbackToLogsOnError
            volumeMounts:
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/xmpp/certificate
              name: certificate
              readOnly: true
            - mountPath: /backups
              name: backups
              readOnly: false
            - mountPath: /etc/xmpp/seal
              name: seal
              readOnly: true
            - mountPath: /etc/xmpp/public-ca
              name: public-ca
              readOnly: true
          enableServiceLinks: false
          restartPolicy: Never
          securityContext:
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 65532
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          volumes:
          - emptyDir: {}
            name: tmp
          - name: certificate
            secret:
              defaultMode: 288
              secretName: xmpp-backup-certificate
          - name: backups
            persistentVolumeClaim:
              claimName: xmpp-backups
              readOnly: false
          - name: seal
            secret:
              defaultMode: 288
              items:
              - key: secret
                path: file
              secretName: backup-passphrase
          - name: public-ca
            secret:
              defaultMode: 288
              secretName: xmpp-public-ca
  schedule: 0 3 * * *
  successfulJobsHistoryLimit: 1
  timeZone: Etc/UTC
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-backup
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-backups
  namespace: calls
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 2Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    app.kubernetes.io/component: restore
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-backup
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-restore-3c0d8329
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app.kubernetes.io/component: restore
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-backup
        app.kubernetes.io/part-of: xmpp-cluster
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --admin
        - xmpp-0.xmpp-nodes.$(POD_NAMESPACE).svc.cluster.local:8443
        - --certificate
        - /etc/xmpp/certificate/tls.crt
        - --key
        - /etc/xmpp/certificate/tls.key
        - --ca
        - /etc/xmpp/certificate/ca.crt
        - restore
        - /backups
        - --id
        - c1
        - --passphrase-file
        - /etc/xmpp/seal/file
        command:
        - /bin/xmpp
        env:
        - name: TMPDIR
          value: /tmp
        - name: XMPP_BACKUP_REPORT
          value: /dev/termination-log
        - name: XMPP_BACKUP_PROGRESS
          value: "true"
        - name: XMPP_MANAGED_BY
          value: XmppCluster calls/xmpp
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: XMPP_RESTORE_BY_OPERATOR
          value: "true"
        image: xmpp-node:0.9.0
        imagePullPolicy: IfNotPresent
        name: xmpp
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 100m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /tmp
          name: tmp
        - mountPath: /etc/xmpp/certificate
          name: certificate
          readOnly: true
        - mountPath: /backups
          name: backups
          readOnly: true
        - mountPath: /etc/xmpp/seal
          name: seal
          readOnly: true
      enableServiceLinks: false
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - emptyDir: {}
        name: tmp
      - name: certificate
        secret:
          defaultMode: 288
          secretName: xmpp-backup-certificate
      - name: backups
        persistentVolumeClaim:
          claimName: xmpp-backups
          readOnly: true
      - name: seal
        secret:
          defaultMode: 288
          items:
          - key: secret
            path: file
          secretName: backup-passphrase
  ttlSecondsAfterFinished: 300
