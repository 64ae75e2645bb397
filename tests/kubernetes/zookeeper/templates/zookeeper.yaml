{{- $name := .Release.Name }}
{{- $labels := dict "app.kubernetes.io/name" "zookeeper" "app.kubernetes.io/instance" $name "app.kubernetes.io/component" "zookeeper" | toJson }}
{{- range list "" "-headless" }}
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}{{ . }} }
spec:
  {{- if . }}
  clusterIP: None
  {{- end }}
  selector: {{ $labels }}
  ports:
    - { name: tcp-client, port: 2181, targetPort: client }
    - { name: tcp-election, port: 3888, targetPort: election }
---
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }} }
spec:
  serviceName: {{ $name }}-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata: { labels: {{ $labels }} }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1001, seccompProfile: { type: RuntimeDefault } }
      volumes: [{ name: tmp, emptyDir: {} }, { name: conf, emptyDir: {} }]
      containers:
        - name: zookeeper
          image: zookeeper
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          env: [{ name: ADDRESS, value: 0.0.0.0 }]
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: conf, mountPath: /opt/bitnami/zookeeper/conf }
            - { name: data, mountPath: /bitnami/zookeeper }
            - { name: data-log, mountPath: /logs }
          readinessProbe:
            periodSeconds: 1
            exec:
              command: [bash, -c, 'exec 3<>/dev/tcp/$ADDRESS/2181; printf srvr >&3; grep Mode <&3']
          command:
            - sh
            - -ec
            - |
              mkdir -p /bitnami/zookeeper/data
              expr ${HOSTNAME##*-} + 1 >/bitnami/zookeeper/data/myid
              cat >/opt/bitnami/zookeeper/conf/zoo.cfg <<END
              tickTime=2000
              initLimit=10
              syncLimit=5
              dataDir=/bitnami/zookeeper/data
              dataLogDir=/logs
              clientPort=2181
              clientPortAddress=$ADDRESS
              4lw.commands.whitelist=srvr, mntr, ruok
              {{- range until 3 }}
              server.{{ add1 . }}={{ $name }}-{{ . }}.{{ $name }}-headless:2888:3888
              {{- end }}
              END
              exec java -XX:TieredStopAtLevel=1 -cp '/jars/*' -Dzookeeper.preAllocSize=64 \
                -Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU= \
                org.apache.zookeeper.server.quorum.QuorumPeerMain /opt/bitnami/zookeeper/conf/zoo.cfg
  volumeClaimTemplates:
    {{- range list "data" "data-log" }}
    - metadata: { name: {{ . }} }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Gi } } }
    {{- end }}
