{{- /* Checks that ask the running cluster. A rollback is how a failed rollout is undone, so only its size is checked. */}}
{{- $name := include "otterkeeper.fullname" . }}
{{- $checks := dict "size" "pre-upgrade,pre-rollback" }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $pods := dig "spec" "replicas" 1 $set }}
{{- if and $pods (not .Values.forceRollout) }}
{{- $_ := set $checks "rollout" "pre-upgrade" }}
{{- end }}

{{- /* Hooks must not wait for objects that the same upgrade creates. */}}
{{- $values := omit (deepCopy .Values) "extraVolumes" "extraVolumeMounts" "serviceAccountName" "priorityClassName" }}
{{- range $values.extraEnv }}
{{- range pick (.valueFrom | default dict) "secretKeyRef" "configMapKeyRef" }}
{{- $_ := set . "optional" true }}
{{- end }}
{{- end }}
{{- $hook := dict "Values" $values "Release" .Release "Chart" .Chart "IsHook" true }}

{{- range $check, $events := $checks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check-{{ $check }}
  labels:
    {{- include "otterkeeper.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels:
        {{- include "otterkeeper.podLabels" (list $ "check") | nindent 8 }}
      annotations: {{ toJson $values.podAnnotations }}
    spec:
      restartPolicy: Never
      {{- include "otterkeeper.pod" $hook | nindent 6 }}
      containers:
        - {{ include "otterkeeper.container" $hook | indent 10 | trim }}
          args:
            {{- print ($.Files.Get "files/hook.sh") ($.Files.Get (printf "files/check-%s.sh" $check)) | list | toYaml | nindent 12 }}
          env:
            {{- include "otterkeeper.jobEnv" $hook | nindent 12 }}
            - { name: REPLICAS, value: {{ quote $values.replicas }} }
            - { name: TEMPLATE, value: {{ include "otterkeeper.templateHash" $ | quote }} }
            - { name: TLS_MODE, value: {{ include "otterkeeper.tlsMode" $ }} }
            # Read when the job starts, because a rollback runs it without rendering it again.
            {{- range list "REPLICAS" "TEMPLATE" }}
            - name: OLD_{{ . }}
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-members, key: {{ . }}, optional: true }
            {{- end }}
          {{- include "otterkeeper.jobResources" $ | nindent 10 }}
{{- end }}
