{{- /* Refuses values with which pods would not work. It renders nothing. */ -}}
{{- $name := .Release.Name }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,39}[a-z0-9])?$" $name) }}
{{- fail "the release's name must begin with a letter, and have at most 41 lowercase letters, digits and '-'" }}
{{- end }}

{{- $ports := list 4222 6222 (int .Values.probes.port) (int .Values.debug.port) }}
{{- if ne (len (uniq $ports)) 4 }}
{{- fail "probes.port and debug.port must differ from each other, and from the servers' 4222 and 6222" }}
{{- end }}

{{- $each := div (include "askback-cluster.memory" (dict "root" $ "role" "supervisor")) .Values.supervisor.slots }}
{{- if lt $each 256 }}
{{- fail (printf "each worker would have %d MiB, and needs 256: raise supervisor.resources.limits.memory, or lower supervisor.slots" $each) }}
{{- end }}

{{- with .Values.supervisor }}
{{- if and (gt (int .replicas) 1) (hasKey (.dataVolume | default dict) "persistentVolumeClaim") }}
{{- fail "supervisor.dataVolume: supervisors cannot share one claim: use ephemeral, which makes a claim for each pod" }}
{{- end }}
{{- end }}

{{- /* Kubernetes would refuse this too, but without a remedy, and after Helm has changed the other roles. */}}
{{- $persistence := toJson .Values.server.persistence }}
{{- $was := lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-server") | dig "metadata" "annotations" "askback/persistence" $persistence }}
{{- if ne $was $persistence }}
{{- fail (printf "server.persistence was %s, and a StatefulSet cannot change it: run \"kubectl -n %s delete statefulset %s-server --cascade=orphan\", which keeps the pods, and upgrade again. That affects only new claims: docs/kubernetes.md shows how to enlarge the others" $was .Release.Namespace $name) }}
{{- end }}

{{- /* The Secrets may come later, and helm template sees none. */}}
{{- with lookup "v1" "Secret" .Release.Namespace (print $name "-server") }}
{{- $servers := 0 }}
{{- range keys (.data | default dict) }}
{{- if hasSuffix ".conf" . }}{{ $servers = add1 $servers }}{{ end }}
{{- end }}
{{- if ne (int $servers) (int $.Values.server.replicas) }}
{{- fail (printf "server.replicas is %d, but the Secret %s-server is for %d: the number of servers is that of \"askback auth init --server-pods\"" (int $.Values.server.replicas) $name $servers) }}
{{- end }}
{{- end }}

{{- with lookup "v1" "Secret" .Release.Namespace (print $name "-supervisor") }}
{{- $data := .data | default dict }}
{{- range until (int $.Values.supervisor.replicas) }}
{{- $pod := printf "%s-supervisor-%d" $name . }}
{{- if not (hasKey $data (print $pod ".creds")) }}
{{- fail (printf "the Secret %s-supervisor has no credentials for %s: run \"askback auth add keys %s\" and \"askback auth secrets keys | kubectl apply --server-side -f -\"" $name $pod $pod) }}
{{- end }}
{{- end }}
{{- end }}
