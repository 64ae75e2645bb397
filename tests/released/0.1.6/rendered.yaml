---
# Source: otterkeeper/templates/size.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: otterkeeper
  labels:
    app: otterkeeper
    app.kubernetes.io/instance: otterkeeper
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: otterkeeper
    app.kubernetes.io/version: 0.1.6
spec:
  # As many as the cluster can spare, but at least one so that nodes can be drained.
  maxUnavailable: 1
  selector:
    matchLabels: { app: otterkeeper }

---
# Source: otterkeeper/templates/size.yaml
# Kept out of the pod template, so that resizing restarts no member, and no pod is ever recreated with
# an outdated list that would let it found a second cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: otterkeeper-members
  labels:
    app: otterkeeper
    app.kubernetes.io/instance: otterkeeper
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: otterkeeper
    app.kubernetes.io/version: 0.1.6
data:
  REPLICAS: "3"
  TEMPLATE: "9b49b1467a2034a43bf52e282c7b34ddf3cd26e86a226d42dfa6102c6f4d1cb9"
  OTTERKEEPER_PEER: "1=ws://otterkeeper-0.otterkeeper-members:8080,2=ws://otterkeeper-1.otterkeeper-members:8080,3=ws://otterkeeper-2.otterkeeper-members:8080"
---
# Source: otterkeeper/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: otterkeeper
  labels:
    app: otterkeeper
    app.kubernetes.io/instance: otterkeeper
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: otterkeeper
    app.kubernetes.io/version: 0.1.6
spec:
  selector: { app: otterkeeper }
  ports:
    - { name: zookeeper, port: 2181 }
    - { name: http, port: 8080 }
---
# Source: otterkeeper/templates/services.yaml
# Gives each member a DNS name even before it is ready, because the members form the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: otterkeeper-members
  labels:
    app: otterkeeper
    app.kubernetes.io/instance: otterkeeper
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: otterkeeper
    app.kubernetes.io/version: 0.1.6
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: otterkeeper }
  ports:
    - { name: http, port: 8080 }

---
# Source: otterkeeper/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: otterkeeper
  labels:
    app: otterkeeper
    app.kubernetes.io/instance: otterkeeper
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: otterkeeper
    app.kubernetes.io/version: 0.1.6
  annotations:
    otterkeeper/tls: disabled
spec:
  serviceName: otterkeeper-members
  replicas: 3
  # No member is ready before all have started.
  podManagementPolicy: Parallel
  # A new member is ready as a learner. This gives it time to become a voter.
  minReadySeconds: 3
  selector:
    matchLabels: { app: otterkeeper }
  template:
    metadata:
      labels:
        app: otterkeeper
        app.kubernetes.io/component: server
        app.kubernetes.io/instance: otterkeeper
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: otterkeeper
        app.kubernetes.io/version: 0.1.6
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app: otterkeeper
              topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      # The variables for the Services would look like misspelt settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secrets
          secret: { secretName: "otterkeeper" }
      containers:
        - name: otterkeeper
          image: "otterkeeper:pinned"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          command: [/bin/sh, -c]
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /secrets, readOnly: true }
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
              exec otterkeeper serve --id "$id" --advertise "$POD.$DOMAIN:8080" "$@"
          envFrom:
            - configMapRef: { name: otterkeeper-members }
          env:
            - { name: NAME, value: "otterkeeper" }
            - { name: DOMAIN, value: "otterkeeper-members" }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: OTTERKEEPER_ADMIN_TOKEN, value: "@/secrets/admin-token" }
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Not the Service, which has no pods while there is no leader.
            - { name: OTTERKEEPER_SERVER, value: "$(POD).otterkeeper-members:8080" }
            - name: OTTERKEEPER_AUTO_JOIN
              value: "true"
            - name: OTTERKEEPER_DATA
              value: "/data/member"
            - name: OTTERKEEPER_HOST_NAME
              value: "otterkeeper.$(NAMESPACE)"
            - name: OTTERKEEPER_LEADER_PRIORITY
              value: "3"
            - name: OTTERKEEPER_LISTEN
              value: "0.0.0.0:8080"
            - name: OTTERKEEPER_MEMBER_SECRET
              value: "@/secrets/member-secret"
            - name: OTTERKEEPER_OUTAGE_GRACE_MS
              value: "4000"
            - name: OTTERKEEPER_READY_WAIT_MS
              value: "75000"
            - name: OTTERKEEPER_ZK_LISTEN
              value: "0.0.0.0:2181"
            - name: OTTERKEEPER_ZK_LISTEN_BACKLOG
              value: "512"
          ports:
            - { name: http, containerPort: 8080 }
            - { name: zookeeper, containerPort: 2181 }
          # The probes are answered without TLS, regardless of the settings.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 1
            failureThreshold: 600
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
