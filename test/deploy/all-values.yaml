# Turns on all that the chart has, except for what excludes each other.
---
size: 7
replicas: 5
processes: 2
image: {repository: registry.example/flotilla, tag: 20270104, pullSecrets: [registry]}
storage: {size: 100Gi, className: fast}
zones: {label: example.com/rack, required: true}
options: {replace-after: 10m, process-ports: 8001, group-size: 1000000, cors-origins: ['https://app.example']}
tls: {extraHosts: [db.example.com, 203.0.113.1]}
backup: {store: 's3://backups/shop', endpoint: 'https://s3.example', region: east, credentialsSecret: s3, encrypt: true}
audit: {enabled: true}
monitoring: {enabled: true, credentialsSecret: prometheus, labels: {release: prometheus}}
networkPolicy: {enabled: true, clients: [{namespaceSelector: {}}]}
service: {annotations: {example.com/a: b}}
serviceAccount: {annotations: {example.com/role: backups}}
clusterDomain: k8s.example
podAnnotations: {example.com/c: d}
podLabels: {team: shop}
nodeSelector: {disk: ssd}
tolerations: [{key: databases, operator: Exists}]
priorityClassName: high
extraEnv: [{name: TZ, value: UTC}]
extraVolumes: [{name: peers, secret: {secretName: peers}}]
extraVolumeMounts: [{name: peers, mountPath: /etc/flotilla/peers, readOnly: true}]
