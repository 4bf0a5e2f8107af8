{{- if .Values.ui.enabled -}}
{{- $name := printf "%s-ui" (include "askback-job.name" .) -}}
{{- $present := lookup "v1" "Secret" .Release.Namespace $name | default dict -}}
# The key of the web UI. A job that is given its key does not print it to the pod's log.
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "askback-job.labels" . | nindent 4 }}
data:
  key: {{ dig "data" "key" (randAlphaNum 32 | b64enc) $present | quote }}
{{- end }}
