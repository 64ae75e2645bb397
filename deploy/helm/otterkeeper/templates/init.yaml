{{- if include "otterkeeper.isFirstInstall" . }}
{{- $name := include "otterkeeper.fullname" . }}
{{- $rolledBack := printf "%s-rolled-back-%s" $name (randAlpha 5 | lower) -}}
# Not a hook, because `helm install --wait` runs those only once the pods are ready. The first upgrade deletes it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-init
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "otterkeeper.podLabels" (list . "check") | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      restartPolicy: Never
      {{- include "otterkeeper.pod" . | nindent 6 }}
      containers:
        - {{ include "otterkeeper.container" . | indent 10 | trim }}
          args:
            {{- .Files.Get "files/init.sh" | list | toYaml | nindent 12 }}
          envFrom:
            - configMapRef: { name: {{ $rolledBack }}, optional: true }
          env:
            {{- include "otterkeeper.jobEnv" . | nindent 12 }}
          {{- include "otterkeeper.jobResources" . | nindent 10 }}
---
# It exists only after a rollback to this revision, and then keeps the job from founding a cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $rolledBack }}
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
data:
  ROLLED_BACK: "true"
{{- end }}
