{{- $name := include "otterkeeper.fullname" . }}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
{{- $peers = append $peers (printf "%d=ws://%s-%d.%s:8080" (add1 .) $name . (include "otterkeeper.domain" $)) }}
{{- end -}}
# Kept out of the pod template, so that resizing restarts no member, and no pod is ever recreated with
# an outdated list that would let it found a second cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
data:
  REPLICAS: {{ quote .Values.replicas }}
  TEMPLATE: {{ include "otterkeeper.templateHash" . | quote }}
  OTTERKEEPER_PEER: {{ join "," $peers | quote }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
spec:
  # As many as the cluster can spare, but at least one so that nodes can be drained.
  maxUnavailable: {{ max 1 (div (sub .Values.replicas 1) 2) }}
  selector:
    matchLabels: { app: {{ $name }} }
