{{- include "askback-job.check" . }}
{{- $secrets := .Values.secrets | default dict | keys | sortAlpha -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "askback-job.name" . | quote }}
  labels:
    {{- include "askback-job.labels" . | nindent 4 }}
spec:
  replicas: {{ ternary 0 1 (eq .Values.stopped true) }}
  serviceName: {{ include "askback-job.name" . | quote }}
  # With OrderedReady, a pod that is not Ready is never replaced by one with a repaired image.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "askback-job.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "askback-job.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "askback-job.serviceAccount" . | quote }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # After the drain's limit the job takes up to 10 s to save its state and stop its operators.
      terminationGracePeriodSeconds: {{ add (int .Values.drainSeconds) 30 }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: job
          image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --dir=/data/store
            - --durability={{ .Values.durability }}
            - --probes=:{{ int .Values.probes.port }}
            - --drain-timeout={{ int .Values.drainSeconds }}s
            - --exit-zero-on-drain
            {{- if .Values.keepProgram }}
            - --keep-program
            {{- range .Values.env }}
            {{- if and (hasKey . "value") (regexMatch "^[A-Za-z_][A-Za-z0-9_]*$" .name) (not (hasPrefix "ASKBACK_" .name)) (not (contains "$(" (toString .value))) }}
            - --env={{ .name }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- if .Values.stayUpSeconds }}
            - --stay-up={{ int .Values.stayUpSeconds }}s
            {{- end }}
            {{- if .Values.ui.enabled }}
            - --http=127.0.0.1:{{ int .Values.ui.port }}
            {{- end }}
            {{- with .Values.backup }}
            {{- if .place }}
            - {{ printf "--savepoint-dir=%s" .place | quote }}
            - --savepoint-every={{ .every }}
            - --savepoint-keep={{ int .keep }}
            - --if-lost={{ .ifLost }}
            {{- if eq .ifLost "resume" }}
            {{- range .writeAgain }}
            - {{ printf "--if-lost-write-again=%s" . | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- with .Values.restoreFrom }}
            - {{ printf "--restore=%s" . | quote }}
            {{- end }}
            {{- range $secrets }}
            - --secret-file={{ . }}=/secrets/{{ . }}/value
            {{- end }}
            {{- range .Values.args }}
            - {{ quote . }}
            {{- end }}
          {{- if or .Values.ui.enabled .Values.env }}
          env:
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- if .Values.ui.enabled }}
            - name: ASKBACK_UI_KEY
              valueFrom:
                secretKeyRef: {name: {{ printf "%s-ui" (include "askback-job.name" .) | quote }}, key: key}
            {{- end }}
          {{- end }}
          {{- range $key := list "envFrom" "resources" }}
          {{- with get $.Values $key }}
          {{- dict $key . | toYaml | nindent 10 }}
          {{- end }}
          {{- end }}
          ports:
            - name: metrics
              containerPort: {{ int .Values.probes.port }}
            {{- range .Values.ports }}
            - name: {{ quote .name }}
              containerPort: {{ int .port }}
            {{- end }}
          # /livez answers from the call of cli.Main on, also during a restore or an outage.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            {{- range $i, $name := $secrets }}
            - {name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {{ .Values.tmp | default dict | toJson }}
        {{- with .Values.persistence.existingClaim }}
        - name: data
          persistentVolumeClaim:
            claimName: {{ quote . }}
        {{- end }}
        {{- range $i, $name := $secrets }}
        {{- $from := get $.Values.secrets $name }}
        - name: secret-{{ $i }}
          secret:
            secretName: {{ quote $from.secretName }}
            defaultMode: 288 # 0440
            items:
              - {key: {{ quote $from.key }}, path: value}
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if not .Values.persistence.existingClaim }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [{{ .Values.persistence.accessMode }}]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
  {{- end }}
