---
# The number of pods: 1, or at least `replicas`. Without it, a cluster keeps its size, and a new one gets `replicas`.
# A lower size first drains the last pods. Then it stops them, removes their nodes, and deletes their emptied claims.
# Always set it for `helm template` and Argo CD, which cannot look up the present size.
# A new cluster forms when all its pods run. If they never can, uninstall it and delete its claims.
size: null
# How long these drains may take together. Helm's --timeout, by default five minutes, must be longer.
drainSeconds: 240
# The replicas of each group, 3 or 5. A change also applies to a running cluster, which must be available for it.
replicas: 3
# The nodes in each pod (docs/processes.md). Drain and remove the last ones yourself before you lower it.
processes: 1

image:
  repository: flotilla
  # The default is the version of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Kubernetes lets neither change in a StatefulSet that exists. To change them, first delete the StatefulSet with
# `--cascade=orphan`, which keeps its pods, and enlarge the existing claims yourself.
storage:
  size: 20Gi
  # If it is empty, Kubernetes uses its default class.
  className: ''

# The default is one core and 2Gi for each process. A limit of processor time would cause elections.
resources: {}

# A pod whose volume is empty takes the place of its former self, if every group has a majority without it.
# This is safe to leave on, because a pod does not start before its volume is mounted.
replaceEmptyVolumes: true

# A pod that is to stop waits this long while a group needs it for its majority, because another pod is down.
stopWaitSeconds: 60

zones:
  # Nodes take their zones from a label of their machines. This needs a ClusterRole that may read machines.
  # A member keeps its zone if the label is missing or cannot be read. A new node without one is in the zone `default`.
  enabled: true
  label: topology.kubernetes.io/zone
  # Whether a pod rather waits than makes the zones uneven. It then runs only on machines that have the label.
  required: false

# Turn this off only for tests, such as on a single machine.
onePodPerMachine: true

# Further settings of flotilla.toml (docs/configuration.md), such as `replace-after: 10m`.
# If the storage class encrypts its volumes, `encrypted-volumes: true` lets tables have an SSESpecification.
options: {}

masterKey:
  # A secret with the file master.key. Otherwise NAME-master-key is made once, and outlives the release.
  existingSecret: ''

# By default, a job makes the secrets NAME-ca and NAME-tls once, and a daily job renews the certificate in time.
# It leaves a certificate of another CA alone. To have that renewed, give it the CA:
#   kubectl create secret tls NAME-ca --cert ca.crt --key ca.key
tls:
  # Names and addresses at which clients reach the cluster, besides those of the service and the pods.
  extraHosts: []
  # The cluster's name in new certificates (docs/tls.md). The default is NAME.NAMESPACE.
  clusterName: ''
  # A secret with tls.crt, tls.key and ca.crt. The certificate must name the service, the pods and 127.0.0.1.
  existingSecret: ''
  certManager:
    # An issuer of cert-manager that allows URIs and fills in ca.crt, such as `{name: company, kind: ClusterIssuer}`.
    issuerRef: {}

backup:
  # s3://BUCKET/PREFIX (docs/backup.md).
  store: ''
  endpoint: ''
  region: ''
  # A secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role, use serviceAccount.annotations.
  credentialsSecret: ''
  # Instead of `store`: a volume claim that all pods can write (ReadWriteMany).
  existingClaim: ''
  encrypt: false

audit:
  # Writes the audit log (docs/audit.md) to /var/log/flotilla-audit.
  enabled: false
  size: 2Gi
  # Each pod gets a second claim. It stays when the size is lowered, and must be deleted, too, if its machine is lost.
  # To add it to running pods takes steps by hand, which the upgrade explains. Without the claim, the log is in an
  # emptyDir, which is deleted with its pod, and for which `kubectl drain` needs --delete-emptydir-data.
  persistent: true

# For the Prometheus Operator.
monitoring:
  # Makes a ServiceMonitor.
  enabled: false
  # A secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY of `flotilla keys create NAME --policy monitor`.
  credentialsSecret: ''
  interval: 15s
  # Also makes a PrometheusRule. The rules cover all clusters, so one release for each Prometheus is enough.
  alerts: true
  # The labels by which your Prometheus selects both.
  labels: {}

networkPolicy:
  # Only the pods themselves reach the ports for nodes, and only `clients` reach the API.
  enabled: false
  # Entries of a NetworkPolicy's `from`, which must include Prometheus. The default is all pods of the namespace.
  clients: []

service:
  type: ClusterIP
  annotations: {}

serviceAccount:
  annotations: {}

clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Turn this off only to render files for `kubectl apply`. A plain job then makes the secrets, and nothing drains a pod.
hooks: true
