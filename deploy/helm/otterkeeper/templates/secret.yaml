{{- $name := include "otterkeeper.fullname" . }}
{{- if and (not .Values.existingSecret) (not (lookup "v1" "Secret" .Release.Namespace $name)) }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "selector" "matchLabels" "app" "" | eq $name }}
{{- fail (printf "there is no Secret %s, and the running members would reject a new one: restore it, or set existingSecret" $name) }}
{{- end -}}
# A hook is not part of the release, so no upgrade, rollback or uninstall touches the secrets.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- include "otterkeeper.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
data:
  member-secret: {{ randAlphaNum 48 | b64enc }}
  admin-token: {{ randAlphaNum 48 | b64enc }}
{{- end }}
