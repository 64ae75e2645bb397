{{- define "otterkeeper.fullname" -}}
{{- $default := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- $name := .Values.fullnameOverride | default (lower $default) }}
{{- /* A CronJob's name has at most 52 characters, including "-backup". */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
{{- fail (printf "%q is not a DNS label of at most 45 characters: set fullnameOverride" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{- define "otterkeeper.tlsMode" -}}
{{- if not .Values.tls.secretName }}disabled{{ else if .Values.tls.allowPlain }}optional{{ else }}required{{ end }}
{{- end }}

{{/* The fields of a pod that members and jobs share. It ends with the list of volumes. */}}
{{- define "otterkeeper.pod" -}}
automountServiceAccountToken: false
# The variables for the Services would look like misspelt settings.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
volumes:
  - { name: tmp, emptyDir: {} }
  - name: secrets
    secret: { secretName: {{ .Values.existingSecret | default (include "otterkeeper.fullname" .) | quote }} }
  {{- with .Values.tls.secretName }}
  - name: tls
    secret: { secretName: {{ quote . }} }
  {{- end }}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The same for a container. It ends with the list of mounts. */}}
{{- define "otterkeeper.container" -}}
name: otterkeeper
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
  readOnlyRootFilesystem: true
command: [/bin/sh, -c]
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  - { name: secrets, mountPath: /secrets, readOnly: true }
  {{- if .Values.tls.secretName }}
  # Without subPath, so that renewed certificates reach the pod.
  - { name: tls, mountPath: /tls, readOnly: true }
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The variables that members and jobs share. */}}
{{- define "otterkeeper.env" -}}
{{- $name := include "otterkeeper.fullname" . -}}
- { name: NAME, value: {{ quote $name }} }
- name: NAMESPACE
  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
- { name: OTTERKEEPER_ADMIN_TOKEN, value: "@/secrets/admin-token" }
{{- if .Values.tls.secretName }}
- { name: OTTERKEEPER_TLS_CERT, value: /tls/tls.crt }
- { name: OTTERKEEPER_TLS_KEY, value: /tls/tls.key }
- { name: OTTERKEEPER_TLS_CA, value: /tls/ca.crt }
{{- end }}
{{- range .Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "otterkeeper.jobEnv" -}}
{{- $name := include "otterkeeper.fullname" . -}}
# Pod 0 first: the Service may have no ready pod, or still list a member that was just removed.
- { name: OTTERKEEPER_SERVER, value: "{{ $name }}-0.{{ $name }}-members:8080,{{ $name }}:8080" }
{{ include "otterkeeper.env" . }}
{{- end }}

{{- define "otterkeeper.jobResources" -}}
resources:
  requests: { cpu: 100m, memory: 64Mi }
  limits: { cpu: "1", memory: 512Mi }
{{- end }}
