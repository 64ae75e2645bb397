{{- define "otterkeeper.fullname" -}}
{{- $default := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) (contains .Chart.Name .Release.Name) }}
{{- $name := .Values.fullnameOverride | default (lower $default) }}
{{- /* A CronJob's name has at most 52 characters, including "-backup". */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
{{- fail (printf "%q is not a DNS label of at most 45 characters: set fullnameOverride" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* The headless Service. After a move from Bitnami's chart, clients keep their names for the pods. */}}
{{- define "otterkeeper.headless" -}}
{{ include "otterkeeper.fullname" . }}-{{ if (.Values.bitnami).settingsSecret }}headless{{ else }}members{{ end }}
{{- end }}

{{/* What follows a pod's name in its address. */}}
{{- define "otterkeeper.domain" -}}
{{ include "otterkeeper.headless" . }}
{{- if .Values.qualifiedNames }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain | default "cluster.local" }}{{ end }}
{{- end }}

{{- define "otterkeeper.labels" -}}
{{- $own := dict "app" (include "otterkeeper.fullname" .) }}
{{- range $key, $value := dict "name" "otterkeeper" "instance" .Release.Name "version" .Chart.AppVersion "managed-by" .Release.Service }}
{{- $_ := set $own (print "app.kubernetes.io/" $key) $value }}
{{- end }}
{{- merge $own (.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* Takes the context and a component. Only members have `app`, because the Services select it. */}}
{{- define "otterkeeper.podLabels" -}}
{{- $root := first . }}
{{- $labels := merge (dict "app.kubernetes.io/component" (last .)) (include "otterkeeper.labels" $root | fromYaml) ($root.Values.podLabels | default dict) }}
{{- ternary $labels (omit $labels "app") (eq (last .) "server") | toYaml }}
{{- end }}

{{/* It changes whenever an upgrade restarts the members. */}}
{{- define "otterkeeper.templateHash" -}}
{{ (include (print .Template.BasePath "/statefulset.yaml") . | fromYaml).spec.template | toJson | sha256sum }}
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
  {{- $context := .Values.podSecurityContext }}
  {{- if .Values.openShift }}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
  {{- end }}
  {{- toYaml $context | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
volumes:
  - { name: tmp, emptyDir: {} }
  - name: secrets
    secret: { secretName: {{ .Values.existingSecret | default (include "otterkeeper.fullname" .) | quote }}{{ if .IsHook }}, optional: true{{ end }} }
  {{- with .Values.tls.secretName }}
  - name: tls
    secret: { secretName: {{ quote . }}{{ if $.IsHook }}, optional: true{{ end }} }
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
- { name: DOMAIN, value: {{ include "otterkeeper.domain" . | quote }} }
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
# Pods first: the Service may have no ready pod, or still list a member that was just removed.
{{- $pods := "" }}
{{- /* A wildcard certificate need not cover the Service. */}}
{{- range until (ternary 1 (int .Values.replicas) (not .Values.qualifiedNames)) }}
{{- $pods = printf "%s%s-%d.%s:8080," $pods $name . (include "otterkeeper.domain" $) }}
{{- end }}
- { name: OTTERKEEPER_SERVER, value: "{{ $pods }}{{ $name }}:8080" }
{{ include "otterkeeper.env" . }}
{{- end }}

{{- define "otterkeeper.jobResources" -}}
resources:
  requests: { cpu: 100m, memory: 64Mi }
  limits: { cpu: "1", memory: 512Mi }
{{- end }}

{{/* Not empty in a first `helm install`. A rendered manifest may be applied many times, and its lookups find nothing, not even a list. */}}
{{- define "otterkeeper.isFirstInstall" -}}
{{- if and .Release.IsInstall (not .Values.clusterId) (not (.Values.bitnami).settingsSecret) }}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- $own := printf "^data-%s-[0-9]+$" (include "otterkeeper.fullname" $) }}
{{- $isFirst := true }}
{{- range .items }}
{{- $isFirst = and $isFirst (not (regexMatch $own .metadata.name)) }}
{{- end }}
{{- if $isFirst }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}
