---
# Source: otterkeeper/templates/size.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keeper
spec:
  # As many as the cluster can spare, but at least one so that nodes can be drained.
  maxUnavailable: 2
  selector:
    matchLabels: { app: keeper }

---
# Source: otterkeeper/templates/size.yaml
# Kept out of the pod template, so that resizing restarts no member, and no pod is ever recreated with
# an outdated list that would let it found a second cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: keeper-members
  labels: { app: keeper }
data:
  REPLICAS: "5"
  OTTERKEEPER_PEER: "1=ws://keeper-0.keeper-members:8080,2=ws://keeper-1.keeper-members:8080,3=ws://keeper-2.keeper-members:8080,4=ws://keeper-3.keeper-members:8080,5=ws://keeper-4.keeper-members:8080"
---
# Source: otterkeeper/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: keeper
  labels: { app: keeper }
spec:
  selector: { app: keeper }
  ports:
    - { name: zookeeper, port: 2181 }
    - { name: http, port: 8080 }
---
# Source: otterkeeper/templates/services.yaml
# Gives each member a DNS name even before it is ready, because the members form the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: keeper-members
  labels: { app: keeper }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: keeper }
  ports:
    - { name: http, port: 8080 }

---
# Source: otterkeeper/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keeper
  annotations:
    otterkeeper/tls: optional
spec:
  serviceName: keeper-members
  replicas: 5
  # No member is ready before all have started.
  podManagementPolicy: Parallel
  # A new member is ready as a learner. This gives it time to become a voter.
  minReadySeconds: 3
  selector:
    matchLabels: { app: keeper }
  template:
    metadata:
      labels: { app: keeper }
      annotations: {"team":"otters"}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app: keeper
                topologyKey: kubernetes.io/hostname
              weight: 100
      topologySpreadConstraints: [{"maxSkew":1,"topologyKey":"zone","whenUnsatisfiable":"ScheduleAnyway"}]
      automountServiceAccountToken: false
      # The variables for the Services would look like misspelt settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1001
        runAsNonRoot: true
        runAsUser: 1001
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets: [{"name":"pull"}]
      nodeSelector: {"disk":"ssd"}
      tolerations: [{"key":"dedicated","operator":"Exists"}]
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret: { secretName: "mine" }
        - name: tls
          secret: { secretName: "certificates" }
        - {"configMap":{"name":"extra"},"name":"extra"}
      containers:
        - name: otterkeeper
          image: "example/otterkeeper:pinned"
          imagePullPolicy: Always
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          command: [/bin/sh, -c]
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            # Without subPath, so that renewed certificates reach the pod.
            - { name: tls, mountPath: /tls, readOnly: true }
            - {"mountPath":"/extra","name":"extra"}
            - { name: data, mountPath: /data }
          args:
            - |
              #!/bin/sh
              # Pods are numbered from 0, members from 1.
              id=$((${POD##*-} + 1))
            
              # A pod added by `kubectl scale` must not vote, because the next apply would delete it.
              if [ "$id" -gt "$REPLICAS" ] && [ ! -d "$OTTERKEEPER_DATA" ]; then
                echo "This cluster has $REPLICAS members. To add more, raise the chart's replicas value." >&2
                exit 2
              fi
            
              for setting in member-secret admin-token; do
                for file in "/secrets/$setting"-*; do
                  [ -f "$file" ] && set -- "$@" "--accept-$setting=@$file"
                done
              done
              exec otterkeeper serve --id "$id" --advertise "$POD.$NAME-members:8080" "$@"
          envFrom:
            - configMapRef: { name: keeper-members }
          env:
            - { name: NAME, value: "keeper" }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: OTTERKEEPER_ADMIN_TOKEN, value: "@/secrets/admin-token" }
            - { name: OTTERKEEPER_TLS_CERT, value: /tls/tls.crt }
            - { name: OTTERKEEPER_TLS_KEY, value: /tls/tls.key }
            - { name: OTTERKEEPER_TLS_CA, value: /tls/ca.crt }
            - {"name":"TZ","value":"Asia/Seoul"}
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Not the Service: `otterkeeper cluster` needs an address that stays with one member.
            - { name: OTTERKEEPER_SERVER, value: "$(POD).keeper-members:8080" }
            - name: OTTERKEEPER_ALLOW_PLAIN
              value: "clients,members-with-secret"
            - name: OTTERKEEPER_AUTO_JOIN
              value: "true"
            - name: OTTERKEEPER_CLUSTER_ID
              value: "0123456789abcdef0123456789abcdef"
            - name: OTTERKEEPER_COMPACT_ENTRIES
              value: "2000000"
            - name: OTTERKEEPER_DATA
              value: "/data/member"
            - name: OTTERKEEPER_HOST_NAME
              value: "keeper.$(NAMESPACE),a.example,b.example"
            - name: OTTERKEEPER_LEASE_READS
              value: "true"
            - name: OTTERKEEPER_LISTEN
              value: "0.0.0.0:8080"
            - name: OTTERKEEPER_MEMBER_SECRET
              value: "@/secrets/member-secret"
            - name: OTTERKEEPER_METRICS_LISTEN
              value: "0.0.0.0:7000"
            - name: OTTERKEEPER_ZK_LISTEN
              value: "0.0.0.0:2181"
          ports:
            - { name: http, containerPort: 8080 }
            - { name: zookeeper, containerPort: 2181 }
            - { name: metrics, containerPort: 7000 }
          # The probes are answered without TLS, regardless of the settings.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 1
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: "fast"
        resources:
          requests: { storage: 20Gi }

---
# Source: otterkeeper/templates/backup.yaml
apiVersion: batch/v1
kind: CronJob
metadata:
  name: keeper-backup
spec:
  schedule: "30 4 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: 3600
      template:
        metadata:
          annotations: {"team":"otters"}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          # The variables for the Services would look like misspelt settings.
          enableServiceLinks: false
          securityContext:
            fsGroup: 1001
            fsGroupChangePolicy: OnRootMismatch
            runAsGroup: 1001
            runAsNonRoot: true
            runAsUser: 1001
            seccompProfile:
              type: RuntimeDefault
          imagePullSecrets: [{"name":"pull"}]
          nodeSelector: {"disk":"ssd"}
          tolerations: [{"key":"dedicated","operator":"Exists"}]
          volumes:
            - { name: tmp, emptyDir: {} }
            - name: secrets
              secret: { secretName: "mine" }
            - name: tls
              secret: { secretName: "certificates" }
            - {"configMap":{"name":"extra"},"name":"extra"}
            - name: backups
              persistentVolumeClaim: { claimName: "backups" }
          containers:
            - name: otterkeeper
              image: "example/otterkeeper:pinned"
              imagePullPolicy: Always
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                readOnlyRootFilesystem: true
              command: [/bin/sh, -c]
              volumeMounts:
                - { name: tmp, mountPath: /tmp }
                - { name: secrets, mountPath: /secrets, readOnly: true }
                # Without subPath, so that renewed certificates reach the pod.
                - { name: tls, mountPath: /tls, readOnly: true }
                - {"mountPath":"/extra","name":"extra"}
                - { name: backups, mountPath: /backups }
              args:
                - |
                  #!/bin/sh
                  # Old backups are deleted only after a new one has been verified.
                  set -eu
                  cd /backups
                  otterkeeper backup "$NAME.$(date -u +%Y%m%dT%H%M%SZ).backup"
                  printf '%s\n' "$NAME".????????T??????Z.backup | head -n "-$KEEP" | xargs rm -f
              env:
                # Pod 0 first: the Service may have no ready pod, or still list a member that was just removed.
                - { name: OTTERKEEPER_SERVER, value: "keeper-0.keeper-members:8080,keeper:8080" }
                - { name: NAME, value: "keeper" }
                - name: NAMESPACE
                  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
                - { name: OTTERKEEPER_ADMIN_TOKEN, value: "@/secrets/admin-token" }
                - { name: OTTERKEEPER_TLS_CERT, value: /tls/tls.crt }
                - { name: OTTERKEEPER_TLS_KEY, value: /tls/tls.key }
                - { name: OTTERKEEPER_TLS_CA, value: /tls/ca.crt }
                - {"name":"TZ","value":"Asia/Seoul"}
                - { name: KEEP, value: "3" }
              resources:
                requests: { cpu: 100m, memory: 64Mi }
                limits: { cpu: "1", memory: 512Mi }

---
# Source: otterkeeper/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: keeper
  labels: {"release":"prometheus"}
spec:
  jobLabel: app
  selector:
    matchLabels: { app: keeper }
  podMetricsEndpoints:
    - port: metrics
