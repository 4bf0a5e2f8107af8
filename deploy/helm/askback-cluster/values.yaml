# docs/kubernetes.md describes this chart. "askback auth secrets" makes the Secrets that it needs.

# An image of deploy/docker/Dockerfile.
image:
  repository: ""
  tag: "" # a string; "v1@sha256:…" pins a digest
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The user, group and fsGroup of all pods.
user: 65532

# /livez, /readyz and /metrics of each pod, without TLS. They show no data.
probes:
  port: 9090
# The same on the pod's loopback, for kubectl port-forward: with the reason of /readyz, and profiles.
debug:
  port: 9091
# A PodMonitor for the Prometheus Operator. The pods also have the annotations prometheus.io/….
podMonitor:
  enabled: false
  labels: {}

# Besides the values below, each role takes these:
#   imageTag                   replaces image.tag for this role
#   args                       more flags, as in docs/settings.md
#   env, volumeMounts          as in a container's spec
#   podAnnotations, podLabels
#   volumes, nodeSelector, tolerations, priorityClassName, serviceAccountName
#                              as in a pod's spec
#   affinity                   adds to the chart's own, which keeps the role's pods on different nodes
#   topologySpreadConstraints  replaces the chart's own, which spreads them over zones
# Write limits.memory in Mi or Gi.

server:
  replicas: 3 # 1, 3 or 5, as in "askback auth init --server-pods"; it cannot change later
  # true lets servers share a node, for a trial. The loss of that node then stops the cluster, and can lose the newest writes.
  shareNodes: false
  resources:
    requests:
      cpu: 500m
    limits:
      memory: 2Gi
  # These values apply to new claims. The page shows how to enlarge the others.
  persistence:
    size: 20Gi
    storageClass: "" # the cluster's default

nimbus:
  replicas: 2
  resources:
    requests:
      cpu: 100m
    limits:
      memory: 512Mi

supervisor:
  replicas: 3
  # Workers in each pod. They share nine tenths of limits.memory equally.
  slots: 2
  resources:
    requests:
      cpu: "1"
    limits:
      memory: 2Gi
  # false: workers are the supervisor's user, and can read its keys. Pod Security level restricted.
  # true: the supervisor is root, and workers are another user. Pod Security level baseline.
  isolateWorkers: false
  # The source of the volume with programs, workers' output and state on disk; by default an emptyDir.
  dataVolume: {}
