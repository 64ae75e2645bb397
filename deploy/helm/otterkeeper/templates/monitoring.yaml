{{- if .Values.monitoring.enabled }}
{{- $name := include "otterkeeper.fullname" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict) .Values.monitoring.labels (include "otterkeeper.labels" . | fromYaml) | toJson }}
spec:
  jobLabel: app
  # The alerts recognise the members by it, whatever the job is called.
  podTargetLabels: [app.kubernetes.io/name]
  selector:
    matchLabels: { app: {{ $name }} }
  podMetricsEndpoints:
    - port: metrics
{{- end }}
