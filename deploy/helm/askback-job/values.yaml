# docs/kubernetes.md describes this chart.

# The job's image. Its entrypoint is the program, as in the Dockerfile of "askback new".
image:
  repository: ""
  tag: "" # a string; "v1@sha256:…" pins a digest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The program's own flags and arguments, and flags such as --parallel or --drop-state. Put no secret here.
args: []
# As in a container's spec.
env: []
envFrom: []
# Secrets that the program reads with askback.Secret(NAME):
#   NAME: {secretName: kafka, key: password}
secrets: {}

# Go's memory limit follows limits.memory.
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 1Gi

# The volume of the log. Kubernetes refuses to change these values in an upgrade.
persistence:
  size: 10Gi
  storageClass: "" # the cluster's default
  accessMode: ReadWriteOnce
  existingClaim: "" # replaces the three values above

# What the log survives: "process" (a crash of the pod), or "power" (a crash of the node too).
durability: power

# Savepoints on a schedule. Set place, or accept with "ifLost: empty" that a job whose volume is lost has no state.
backup:
  place: "" # s3://bucket/prefix, or a directory in volumeMounts; each release needs its own
  every: 1h
  keep: 24 # 0: all
  # What a pod does that finds backups and no log: "refuse" to start, "resume" from the newest, or start "empty".
  ifLost: refuse
  # "resume" repeats output since the backup, and skips input that is gone. If this lists sinks, it only lets those repeat.
  writeAgain: []

# Replaces the job's state, once for each value: a savepoint (s3://… or a path in volumeMounts), "point:LABEL" for
# the restore point, or "empty:LABEL". Sinks repeat their output since then, and input that is gone is lost.
# The value can stay.
restoreFrom: ""

# How long a drain may take. The pod's grace period is 30 s longer.
drainSeconds: 60
# Keep a copy of the program and its settings on the volume, so that a new image or environment can follow a kill.
# Of the environment it keeps only the entries of env with a plain value, and those that args name by --env NAME.
keepProgram: true
# How long a job that has failed stays up, not Ready, with its web UI and metrics. Then it exits, and is restarted.
stayUpSeconds: 0
# true drains the job and removes its pod. The volume stays.
stopped: false

# /livez, /readyz and /metrics, without TLS. They show no data.
probes:
  port: 9090
# The web UI shows state. It listens on the pod's loopback, for kubectl port-forward, and its URL needs the key in the
# Secret NAME-ui.
ui:
  enabled: true
  port: 8080
# More ports of the pod and its Service, such as a webhook's: {name: webhook, port: 8443}
ports: []
service:
  annotations: {}

serviceAccount:
  create: true
  name: "" # the release's name; without create, "default"
  annotations: {}

# The emptyDir at /tmp. The pod is evicted if it holds more than a sizeLimit.
tmp: {}
# As in a pod's spec.
volumes: []
volumeMounts: []
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
