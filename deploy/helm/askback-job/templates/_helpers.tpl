{{/* A StatefulSet with a longer name cannot label its pod. */}}
{{- define "askback-job.name" -}}
{{ .Release.Name | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "askback-job.selector" -}}
app.kubernetes.io/name: askback-job
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "askback-job.labels" -}}
{{ include "askback-job.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "askback-job.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "askback-job.name" .) "default" .Values.serviceAccount.create) }}
{{- end }}

{{/* Refuses values that would lose state, or that the pod could not start with. */}}
{{- define "askback-job.check" -}}
{{- $set := dict "dir" "persistence" "server" "persistence" "probes" "probes.port" "http" "ui" "drain-timeout" "drainSeconds" "durability" "durability" "savepoint-dir" "backup.place" "if-lost" "backup.ifLost" "if-lost-write-again" "backup.writeAgain" }}
{{- range .Values.args }}
{{- $flag := regexFind "^--?[a-z-]+(=|$)" . | trimAll "-=" }}
{{- if hasKey $set $flag }}
{{- fail (printf "args has --%s, which this chart decides: remove it, and see the value %s" $flag (get $set $flag)) }}
{{- end }}
{{- end }}
{{- if regexMatch "^/(data|tmp)(/|$)" (clean .Values.backup.place) }}
{{- fail (printf "backup.place %s would be lost with the job's volume or pod: take s3://bucket/prefix, or another volume in volumeMounts" .Values.backup.place) }}
{{- end }}
{{- if hasPrefix "/" .Values.backup.place }}
{{- $mounted := false }}
{{- range .Values.volumeMounts }}
{{- $mounted = or $mounted (and (not .readOnly) (hasPrefix (printf "%s/" (clean .mountPath)) (printf "%s/" (clean $.Values.backup.place)))) }}
{{- end }}
{{- if not $mounted }}
{{- fail (printf "backup.place %s is on no writable volume: add one to volumes and volumeMounts, or take s3://bucket/prefix" .Values.backup.place) }}
{{- end }}
{{- end }}
{{- if not .Values.backup.place }}
{{- if or .Values.backup.writeAgain (eq .Values.backup.ifLost "resume") }}
{{- fail "backup.ifLost=resume and backup.writeAgain need backups: set backup.place" }}
{{- else if ne .Values.backup.ifLost "empty" }}
{{- fail "without backups, a job whose volume is lost starts with no state: set backup.place, or accept that with backup.ifLost=empty" }}
{{- end }}
{{- end }}
{{- $ports := list (list "probes.port" .Values.probes.port) }}
{{- if .Values.ui.enabled }}
{{- $ports = append $ports (list "ui.port" .Values.ui.port) }}
{{- end }}
{{- range $i, $p := .Values.ports }}
{{- $ports = append $ports (list (printf "ports[%d].port" $i) $p.port) }}
{{- end }}
{{- $taken := dict }}
{{- range $ports }}
{{- $port := last . | int | toString }}
{{- if hasKey $taken $port }}
{{- fail (printf "%s and %s are the same, %s: change one" (first .) (get $taken $port) $port) }}
{{- end }}
{{- $_ := set $taken $port (first .) }}
{{- end }}
{{- end }}
