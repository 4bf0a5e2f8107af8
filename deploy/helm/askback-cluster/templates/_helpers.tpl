{{/* These templates take (dict "root" $ "role" ROLE). internal/cluster/auth/kubernetes.go relies on the names and directories. */}}

{{- define "askback-cluster.selector" -}}
app.kubernetes.io/name: askback-cluster
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
{{- with .role }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}

{{- define "askback-cluster.metadata" -}}
name: {{ .root.Release.Name }}{{ with .role }}-{{ . }}{{ end }}
namespace: {{ .root.Release.Namespace | quote }}
labels:
  {{- include "askback-cluster.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
  helm.sh/chart: {{ .root.Chart.Name }}-{{ .root.Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "askback-cluster.image" -}}
{{- $image := .root.Values.image -}}
{{- $help := "build deploy/docker/Dockerfile, push it, and set image.repository and image.tag" -}}
image: {{ printf "%s:%s" (required $help $image.repository) (required $help ((get .root.Values .role).imageTag | default $image.tag)) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
{{- end }}

{{/* Nine tenths of a supervisor's memory limit, in MiB. */}}
{{- define "askback-cluster.memory" -}}
{{- $limit := .root.Values.supervisor.resources.limits.memory -}}
{{- div (mul (regexFind "^[0-9]+" $limit | atoi) (ternary 1024 1 (hasSuffix "Gi" $limit)) 9) 10 -}}
{{- end }}

{{/* The flags by which nimbus and supervisor reach the servers. */}}
{{- define "askback-cluster.connection" -}}
{{- $release := .root.Release -}}
{{- $urls := list -}}
{{- range until (int .root.Values.server.replicas) -}}
{{- $urls = append $urls (printf "tls://%s-server-%d.%s-server.%s.svc:4222" $release.Name . $release.Name $release.Namespace) -}}
{{- end -}}
- --name=$(POD_NAME)
- --server={{ join "," $urls }}
- --ca=/etc/askback/ca.pem
- --trust=/etc/askback/trust
- --creds=/etc/askback/{{ .role }}.creds
{{- end }}

{{/*
Keeps the pods of a role on different nodes. A spread constraint does not: when strict, it lets a drained server join
another for good, and one full node blocks all further pods. When lax, it ignores nodes without a zone.
*/}}
{{- define "askback-cluster.affinity" -}}
{{- $own := get .root.Values .role -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "askback-cluster.selector" . | fromYaml)) -}}
{{- $kind := "preferredDuringSchedulingIgnoredDuringExecution" -}}
{{- if and (eq .role "server") (not $own.shareNodes) -}}
{{- $kind = "requiredDuringSchedulingIgnoredDuringExecution" -}}
{{- else -}}
{{- $term = dict "weight" 100 "podAffinityTerm" $term -}}
{{- end -}}
{{- $given := deepCopy ($own.affinity | default dict) -}}
{{- mergeOverwrite $given (dict "podAntiAffinity" (dict $kind (append (dig "podAntiAffinity" $kind list $given) $term))) | toJson -}}
{{- end }}

{{/*
A pod template. It also takes the role's command, ports and volumes, as YAML its args and mounts, a shell script to run
first (prepare), and the seconds before a new pod may be ready (settle). The last stands for minReadySeconds, which
disruption budgets ignore, as do many versions of Kubernetes in the update of a parallel StatefulSet.
*/}}
{{- define "askback-cluster.pod" -}}
{{- $all := .root.Values -}}
{{- $own := get $all .role -}}
{{- $supervisor := eq .role "supervisor" -}}
{{- $asRoot := and $supervisor $own.isolateWorkers -}}
metadata:
  labels:
    {{- merge (include "askback-cluster.selector" . | fromYaml) ($own.podLabels | default dict) | toYaml | nindent 4 }}
  annotations:
    {{- $scrape := dict "prometheus.io/scrape" "true" "prometheus.io/port" (toString $all.probes.port) }}
    {{- mergeOverwrite $scrape ($own.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 60
  {{- if $supervisor }}
  shareProcessNamespace: true # the pod's first process then reaps the orphans of workers
  {{- end }}
  securityContext:
    {{- if $asRoot }}
    runAsUser: 0
    runAsGroup: 0
    {{- else }}
    runAsNonRoot: true
    runAsUser: {{ int $all.user }}
    runAsGroup: {{ int $all.user }}
    fsGroup: {{ int $all.user }}
    fsGroupChangePolicy: OnRootMismatch
    {{- end }}
    seccompProfile:
      type: RuntimeDefault
  {{- with $all.imagePullSecrets }}
  imagePullSecrets: {{ toJson . }}
  {{- end }}
  {{- range $field := list "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
  {{- with get $own $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  affinity: {{ include "askback-cluster.affinity" . }}
  topologySpreadConstraints:
    {{- if hasKey $own "topologySpreadConstraints" }}
    {{- toYaml $own.topologySpreadConstraints | nindent 4 }}
    {{- else }}
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      nodeTaintsPolicy: Honor
      labelSelector:
        matchLabels:
          {{- include "askback-cluster.selector" $ | nindent 10 }}
    {{- end }}
  {{- if .prepare }}
  initContainers:
    - name: prepare
      {{- include "askback-cluster.image" . | nindent 6 }}
      command: {{ toJson (list "sh" "-ec" .prepare) }}
      terminationMessagePolicy: FallbackToLogsOnError
      resources: {{ toJson $own.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      volumeMounts:
        - {name: data, mountPath: /var/lib/askback}
        {{- if not $supervisor }}
        - {name: keys, mountPath: /etc/askback, readOnly: true}
        {{- end }}
  {{- end }}
  containers:
    - name: {{ .role }}
      {{- include "askback-cluster.image" . | nindent 6 }}
      command: {{ toJson .command }}
      args:
        {{- .args | nindent 8 }}
        - --probes=:{{ int $all.probes.port }}
        - --http=127.0.0.1:{{ int $all.debug.port }}
        {{- range $own.args }}
        - {{ toJson . }}
        {{- end }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        {{- range $own.env }}
        - {{ toJson . }}
        {{- end }}
      ports:
        - {name: probes, containerPort: {{ int $all.probes.port }}}
        {{- range $name, $port := .ports }}
        - {name: {{ $name }}, containerPort: {{ $port }}}
        {{- end }}
      startupProbe: # a server reads its store first
        httpGet: {port: probes, path: /livez}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 450
      livenessProbe:
        httpGet: {port: probes, path: /livez}
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {port: probes, path: /readyz}
        {{- with .settle }}
        initialDelaySeconds: {{ . }}
        {{- end }}
        periodSeconds: 5
        timeoutSeconds: 5
      terminationMessagePolicy: FallbackToLogsOnError
      resources: {{ toJson $own.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
          {{- if $asRoot }}
          add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]
          {{- end }}
      volumeMounts:
        {{- .mounts | nindent 8 }}
        {{- range $own.volumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - name: keys
      secret:
        secretName: {{ .root.Release.Name }}-{{ .role }}
        defaultMode: 256 # 0400; fsGroup adds the group
    {{- range concat (.volumes | default list) ($own.volumes | default list) }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
