{{- define "askback-cluster.supervisor.args" -}}
{{- $all := .root.Values -}}
{{ include "askback-cluster.connection" . }}
- --secrets-key=/etc/askback/secrets.seed
- --dir=/var/lib/askback/supervisor
- --slots={{ int $all.supervisor.slots }}
- --memory={{ include "askback-cluster.memory" . }}MiB
- --cgroup=none
- --stop-workers
- --run-as={{ ternary "askback-worker" (int $all.user) $all.supervisor.isolateWorkers }}
{{- end }}

{{/* File by file, so that a pod has no other supervisor's credentials. */}}
{{- define "askback-cluster.supervisor.mounts" -}}
- {name: data, mountPath: /var/lib/askback}
- {name: keys, mountPath: /etc/askback/supervisor.creds, subPathExpr: $(POD_NAME).creds, readOnly: true}
{{- range list "ca.pem" "trust" "secrets.seed" }}
- {name: keys, mountPath: /etc/askback/{{ . }}, subPath: {{ . }}, readOnly: true}
{{- end }}
{{- end }}

{{- $role := dict "root" $ "role" "supervisor" -}}
apiVersion: apps/v1
kind: StatefulSet # credentials name each supervisor
metadata:
  {{- include "askback-cluster.metadata" $role | nindent 2 }}
spec:
  replicas: {{ int .Values.supervisor.replicas }}
  serviceName: {{ .Release.Name }}-supervisor
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "askback-cluster.selector" $role | nindent 6 }}
  template:
    {{- $data := merge (dict "name" "data") (.Values.supervisor.dataVolume | default (dict "emptyDir" dict)) }}
    {{- /* Every user may write to a new emptyDir. */}}
    {{- $prepare := ternary "chmod 0711 /var/lib/askback" "" .Values.supervisor.isolateWorkers }}
    {{- include "askback-cluster.pod" (merge (dict
      "command" (list "supervisor")
      "args" (include "askback-cluster.supervisor.args" $role)
      "mounts" (include "askback-cluster.supervisor.mounts" $role)
      "prepare" $prepare
      "settle" 10
      "volumes" (list $data)) $role) | nindent 4 }}
