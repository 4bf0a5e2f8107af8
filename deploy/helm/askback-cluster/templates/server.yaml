{{- define "askback-cluster.server.args" -}}
- --config=/etc/askback/$(POD_NAME).conf
{{- end }}

{{- define "askback-cluster.server.mounts" -}}
- {name: keys, mountPath: /etc/askback, readOnly: true}
- {name: data, mountPath: /var/lib/askback}
{{- end }}

{{/* With other keys a server would not see its streams, and the cluster would start empty. */}}
{{- define "askback-cluster.server.prepare" -}}
first=/etc/askback/first-ca.pem # after "askback auth rotate"
[ -e $first ] || first=/etc/askback/ca.pem
[ -s /var/lib/askback/ca.pem ] || cat $first >/var/lib/askback/ca.pem
cmp -s $first /var/lib/askback/ca.pem || {
  echo "this volume belongs to other keys than the Secret {{ .root.Release.Name }}-server: delete the three Secrets and apply" \
    "those of the earlier keys, or delete the servers' claims and pods to start without any job" >&2
  exit 1
}
{{- end }}

{{- $role := dict "root" $ "role" "server" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "askback-cluster.metadata" $role | nindent 2 }}
  annotations:
    askback/persistence: {{ toJson .Values.server.persistence | quote }} # for checks.yaml
spec:
  replicas: {{ int .Values.server.replicas }}
  serviceName: {{ .Release.Name }}-server
  podManagementPolicy: Parallel # no server is ready before a majority runs
  selector:
    matchLabels:
      {{- include "askback-cluster.selector" $role | nindent 6 }}
  template:
    {{- /* DNS caches give a server's old address for 30 s. Until then the next one must not restart. */}}
    {{- include "askback-cluster.pod" (merge (dict
      "command" (list "askback" "server")
      "args" (include "askback-cluster.server.args" $role)
      "mounts" (include "askback-cluster.server.mounts" $role)
      "prepare" (include "askback-cluster.server.prepare" $role)
      "settle" 30
      "ports" (dict "nats" 4222 "routes" 6222)) $role) | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.server.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.server.persistence.size }}
