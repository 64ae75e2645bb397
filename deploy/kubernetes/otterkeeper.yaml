# A cluster of three members. First create the secrets for its members and administrators:
#
#   kubectl create secret generic otterkeeper \
#     --from-literal=admin-token="$(openssl rand -hex 32)" \
#     --from-literal=member-secret="$(openssl rand -hex 32)"
---
apiVersion: v1
kind: Service
metadata:
  name: otterkeeper
  labels: { app: otterkeeper }
spec:
  selector: { app: otterkeeper }
  ports:
    - { name: zookeeper, port: 2181 }
    - { name: http, port: 8080 }
---
# Gives each member a DNS name even before it is ready, because the members form the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: otterkeeper-members
  labels: { app: otterkeeper }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: otterkeeper }
  ports:
    - { name: http, port: 8080 }
---
# Nodes are drained one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: otterkeeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: otterkeeper }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: otterkeeper
spec:
  serviceName: otterkeeper-members
  replicas: 3
  # No member is ready before all have started.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: otterkeeper }
  template:
    metadata:
      labels: { app: otterkeeper }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: otterkeeper }
      automountServiceAccountToken: false
      # The variables for the services above would look like misspelt settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise every start makes the private files accessible to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: otterkeeper
          image: otterkeeper:0.1.3
          # The pods are numbered from 0, the members from 1.
          command: ["/bin/sh", "-c", "exec otterkeeper serve --id $((${HOSTNAME##*-} + 1)) --advertise $HOSTNAME.otterkeeper-members:8080"]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
          env:
            - name: OTTERKEEPER_DATA
              value: /data/member
            - name: OTTERKEEPER_LISTEN
              value: 0.0.0.0:8080
            - name: OTTERKEEPER_ZK_LISTEN
              value: 0.0.0.0:2181
            - name: OTTERKEEPER_PEER
              value: "1=ws://otterkeeper-0.otterkeeper-members:8080,\
                2=ws://otterkeeper-1.otterkeeper-members:8080,\
                3=ws://otterkeeper-2.otterkeeper-members:8080"
            # The Service's other names are private ones, which are always allowed.
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: OTTERKEEPER_HOST_NAME
              value: otterkeeper.$(NAMESPACE)
            - name: OTTERKEEPER_AUTO_JOIN
              value: "true"
            - name: OTTERKEEPER_ADMIN_TOKEN
              valueFrom: { secretKeyRef: { name: otterkeeper, key: admin-token } }
            - name: OTTERKEEPER_MEMBER_SECRET
              valueFrom: { secretKeyRef: { name: otterkeeper, key: member-secret } }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: zookeeper, containerPort: 2181 }
          # Both probes are answered without TLS, regardless of the settings.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          resources:
            requests: { cpu: 500m, memory: 512Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
