{{- $name := include "otterkeeper.fullname" . }}
{{- $bitnami := .Values.bitnami | default dict }}
{{- $any := ternary "0.0.0.0" "[::]" (not .Values.ipv6) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
  annotations:
    otterkeeper/tls: {{ include "otterkeeper.tlsMode" . }}
spec:
  serviceName: {{ include "otterkeeper.headless" . }}
  replicas: {{ .Values.replicas }}
  # No member is ready before all have started.
  podManagementPolicy: Parallel
  # A new member is ready as a learner. This gives it time to become a voter.
  minReadySeconds: 3
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels:
        {{- include "otterkeeper.podLabels" (list . "server") | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (dict "app" $name)) }}
      {{- if eq .Values.antiAffinity "preferred" }}
      {{- $term = dict "weight" 100 "podAffinityTerm" $term }}
      {{- end }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{ toJson . }}
        {{- end }}
        podAntiAffinity:
          {{ .Values.antiAffinity }}DuringSchedulingIgnoredDuringExecution:
            {{- list $term | toYaml | nindent 12 }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- end }}
      {{- include "otterkeeper.pod" . | nindent 6 }}
        {{- with $bitnami.settingsSecret }}
        - { name: swap, secret: { secretName: {{ quote . }} } }
        {{- end }}
      containers:
        - {{ include "otterkeeper.container" . | indent 10 | trim }}
            - { name: data, mountPath: /data }
            {{- $script := .Files.Get "files/serve.sh" }}
            {{- if $bitnami.settingsSecret }}
            {{- $script = print (.Files.Get "files/bitnami.sh") $script }}
            # The paths that the saved settings have.
            - { name: swap, mountPath: /tmp/swap, readOnly: true }
            - { name: data, mountPath: /bitnami/zookeeper }
            {{- end }}
            {{- with $bitnami.dataLogDir }}
            - { name: data-log, mountPath: {{ quote . }} }
            {{- end }}
          args:
            {{- list $script | toYaml | nindent 12 }}
          envFrom:
            - configMapRef: { name: {{ $name }}-members }
          env:
            {{- include "otterkeeper.env" . | nindent 12 }}
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Not the Service, which has no pods while there is no leader.
            - { name: OTTERKEEPER_SERVER, value: "$(POD).{{ include "otterkeeper.domain" . }}:8080" }
            {{- $settings := dict "data" "/data/member" "listen" (print $any ":8080") "zk-listen" (print $any ":2181") "auto-join" true "member-secret" "@/secrets/member-secret" }}
            {{- $settings = merge $settings .Values.settings }}
            {{- if not (hasKey $settings "ready-wait-ms") }}
            {{- /* It outlasts two DNS caches of 30 s in a row. */}}
            {{- $_ := set $settings "ready-wait-ms" "75000" }}
            {{- end }}
            {{- /* The Service's other names are private ones, which are always allowed. */}}
            {{- $hosts := list (printf "%s.$(NAMESPACE)" $name) (get $settings "host-name" | join ",") }}
            {{- $_ := set $settings "host-name" (compact $hosts) }}
            {{- if or .Values.memoryBudget (eq (toString .Values.memoryBudget) "0") }}
            {{- $_ := set $settings "memory-bytes" .Values.memoryBudget }}
            {{- end }}
            {{- with .Values.clusterId }}
            {{- $_ := set $settings "cluster-id" . }}
            {{- end }}
            {{- if eq (include "otterkeeper.tlsMode" .) "optional" }}
            {{- $_ := set $settings "allow-plain" "clients,members-with-secret" }}
            {{- end }}
            {{- if .Values.monitoring.enabled }}
            {{- $_ := set $settings "metrics-listen" (print $any ":7000") }}
            {{- end }}
            {{- range $key, $value := $settings }}
            {{- /* Without toJson, a million would become 1e+06. */}}
            - name: OTTERKEEPER_{{ upper $key | replace "-" "_" }}
              value: {{ ternary (toJson $value) (join "," $value) (kindIs "float64" $value) | replace "$$" "$$$$" | quote }}
            {{- end }}
          ports:
            - { name: http, containerPort: 8080 }
            - { name: zookeeper, containerPort: 2181 }
            {{- if .Values.monitoring.enabled }}
            - { name: metrics, containerPort: 7000 }
            {{- end }}
          # The probes are answered without TLS, regardless of the settings.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 1
            failureThreshold: {{ int .Values.startupSeconds }}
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
            {{- toYaml .Values.resources | nindent 12 }}
  volumeClaimTemplates:
    {{- range list "data" (and $bitnami.dataLogDir "data-log") | compact }}
    - metadata:
        name: {{ . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ $.Values.persistence.size }} }
    {{- end }}
