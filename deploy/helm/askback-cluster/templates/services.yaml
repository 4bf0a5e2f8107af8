{{- range $name, $ports := dict "server" (dict "nats" 4222 "routes" 6222) "supervisor" (dict "probes" .Values.probes.port) }}
{{- $role := dict "root" $ "role" $name }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "askback-cluster.metadata" $role | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # servers must find each other to become ready
  selector:
    {{- include "askback-cluster.selector" $role | nindent 4 }}
  ports:
    {{- range $port, $number := $ports }}
    - {name: {{ $port }}, port: {{ int $number }}, appProtocol: tcp} # a mesh that guesses would wait for the client to speak
    {{- end }}
{{- end }}
