# Values that an upgrade may change.
image: {repository: job, tag: v2, pullPolicy: Always}
imagePullSecrets: [{name: registry}]
args: ["--brokers=a:9092,b:9092", "--note=a: #b", "7"]
env: [{name: REGION, value: eu}]
envFrom: [{secretRef: {name: aws}}]
secrets:
  kafka: {secretName: logins, key: kafka}
  DB_PASSWORD: {secretName: logins, key: db}
resources: {limits: {cpu: 2, memory: 4Gi}}
durability: process
backup: {place: s3://backups/shop, every: 1h30m, keep: 0, ifLost: resume, writeAgain: [out]}
drainSeconds: 600
keepProgram: false
probes: {port: 9100}
ui: {port: 8081}
ports: [{name: webhook, port: 8443}]
service: {annotations: {prometheus.io/scrape: "true"}}
serviceAccount: {name: writer, annotations: {role: writer}}
tmp: {sizeLimit: 2Gi}
volumes: [{name: rates, configMap: {name: rates}}]
volumeMounts: [{name: rates, mountPath: /rates}]
podAnnotations: {team: shop}
podLabels: {team: shop}
nodeSelector: {disk: ssd}
tolerations: [{key: jobs, operator: Exists}]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: Exists}]}]
podSecurityContext: {runAsUser: 1000, fsGroup: null}
