image: {repository: job, tag: v1}
args: [--out=/out, --rate=5000]
backup: {ifLost: empty}
resources:
  requests: {memory: 500M}
  limits: {memory: 500M}
secrets:
  password: {secretName: kafka, key: password}
volumes:
  - {name: out, persistentVolumeClaim: {claimName: out}}
  - {name: backups, persistentVolumeClaim: {claimName: backups}}
volumeMounts:
  - {name: out, mountPath: /out}
  - {name: backups, mountPath: /backups}
