---
# docs/kubernetes.md explains how to use these values.

# The number of pods: 1, or at least the number of replicas. Without it, a cluster keeps its size, and a new one gets
# a pod for each replica. A lower size first drains the last pods. Then it stops them, and removes their nodes.
# A new cluster forms when all its pods run. If they never can, uninstall it and delete its claims.
size: null
# The replicas of each group, 3 or 5. Without it, a cluster keeps its number, and a new one gets 3.
replicas: null
# The nodes in each pod (docs/processes.md). Drain and remove the last ones yourself before you lower it.
processes: 1
# Helm reports a failure if a drain or another step makes no progress for this long. The work goes on nevertheless.
drainSeconds: 240

image:
  repository: flotilla
  # The default is the version of the chart. The image must have that version under any tag.
  tag: ''
  digest: ''
  pullPolicy: IfNotPresent
  # Names of secrets, in addition to imagePullSecrets.
  pullSecrets: []
imagePullSecrets: []

storage:
  # A larger size grows the volumes, if their class allows it. A smaller one applies only to new claims.
  size: 20Gi
  # If it is empty, Kubernetes uses its default class. A change applies only to new claims.
  className: ''
  labels: {}
  annotations: {}
  # Whether a lower size deletes the claims of the pods that it has drained. They cannot be used again.
  deleteDrainedClaims: false

# The default is one core and 2Gi for each process. A low limit of processor time would cause elections.
# Half of a higher memory limit becomes the nodes' `memory-limit`, unless `options` has that.
resources: {}

# Access keys by their names. Each gets a secret NAME-key-KEY, or `secretName`, that a pod can take with `envFrom`.
# A key that is left out here stays valid. `revoked: true` revokes it, and deletes its secret.
# Without `rate`, a key keeps the rate that it has, and 0 lifts the limit.
#   shop: {policy: read-write, rate: 1000}
#   reports: {policy: {Version: '2012-10-17', Statement: [{Effect: Allow, Action: 'dynamodb:Scan', Resource: '*'}]}}
# With `serviceAccounts`, each NAME or NAMESPACE/NAME, the entry is a role for their pods, and has no secret. The
# ConfigMap NAME-role-KEY has its variables. The first role restarts the pods, and gives them their account's token.
#   billing: {policy: read-write, serviceAccounts: [billing, shop/api]}
accessKeys: {}

# A pod whose volume is empty takes the place of its former self, if every group has a majority without it.
# This is safe to leave on, because a pod does not start before its volume is mounted.
replaceEmptyVolumes: true

# A pod that is deleted waits this long while a group needs it for its majority, because another pod is down.
stopWaitSeconds: 3600

zones:
  # Nodes take their zones from a label of their machines. The pods are spread over the zones in any case.
  # A member keeps its zone if the label is missing or cannot be read. A new node without one is in the zone `default`.
  enabled: true
  # Whether a ClusterRole lets the pods read their machines. Otherwise the label must be on the pod itself, to which
  # Kubernetes copies the usual one from version 1.35 on.
  clusterRole: true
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
  # For a key that changes without a restart, mount a file with extraVolumes, and name it in options.s3-credentials.
  credentialsSecret: ''
  # Instead of `store`: a volume claim that all pods can write (ReadWriteMany).
  existingClaim: ''
  encrypt: false
  # Backs up the whole cluster, such as every 24h. Without `every`, the cluster keeps the schedule that it has.
  schedule:
    every: ''
    # Without it, the cluster keeps as many backups as before, and a first schedule keeps 7.
    keep: null
  # Restores the newest backups into a scratch cluster, and checks them (docs/backup.md#drills).
  drill:
    enabled: false
    schedule: 30 3 * * *
    # The drill also fails if the newest state of a table is older.
    maxAge: 26h
    # The id of a cluster, if the store also has the data of others.
    cluster: ''
    # A volume with room for the largest table, such as `{ephemeral: …}`. The default is an emptyDir.
    scratch: {}
    resources:
      requests: {cpu: 500m, memory: 1Gi}
      limits: {cpu: '2', memory: 2Gi}

audit:
  # Writes the audit log (docs/audit.md) to /var/log/flotilla-audit.
  enabled: false
  size: 2Gi
  # Each pod gets a second claim. It stays when the size is lowered, and must be deleted, too, if its machine is lost.
  # Without the claim, the log is in an emptyDir, which is deleted with its pod, and for which `kubectl drain` needs
  # --delete-emptydir-data.
  persistent: true

# For the Prometheus Operator.
monitoring:
  # Makes a ServiceMonitor.
  enabled: false
  # The secret of an access key with the policy `monitor`, such as one of accessKeys.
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
  labels: {}
  annotations: {}
  nodePort: null
  # SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ''
  ipFamilies: []
  externalTrafficPolicy: ''
  loadBalancerClass: ''
  loadBalancerSourceRanges: []

# Its controller must speak HTTPS to the pods, and pass the header Host on, which requests sign.
ingress:
  enabled: false
  className: ''
  annotations: {}
  # Such as `[{host: db.example.com}]`.
  hosts: []
  tls: []

# The account of the nodes and of the drill. The other jobs have their own.
serviceAccount:
  create: true
  name: ''
  annotations: {}

# NAME is the name of the release, with `-flotilla` unless it has that word. It cannot change afterwards.
nameOverride: ''
fullnameOverride: ''
clusterDomain: cluster.local
# These are for all objects, also for those that the jobs make.
commonLabels: {}
commonAnnotations: {}

# These five also apply to the jobs. On OpenShift, the chart leaves out the id 10001, so that the platform assigns one.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
nodeSelector: {}
tolerations: []
priorityClassName: ''

podAnnotations: {}
podLabels: {}
# onePodPerMachine adds its rule to these.
affinity: {}
# They replace the spreading over zones. One without a labelSelector selects the pods of this release.
topologySpreadConstraints: []
extraInitContainers: []
extraContainers: []
# These four also apply to the drill.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# After repeated crashes, a node reads its whole storage engine before it listens.
startupProbe:
  httpGet: {path: /livez, port: https, scheme: HTTPS}
  periodSeconds: 2
  failureThreshold: 1800
livenessProbe:
  httpGet: {path: /livez, port: https, scheme: HTTPS}
  timeoutSeconds: 10
  failureThreshold: 6
  # A node that hangs is of no use to its groups, and does not get stopWaitSeconds.
  terminationGracePeriodSeconds: 60
# A pod that is not ready keeps its connections, so clients need a timeout (docs/clients.md).
readinessProbe:
  httpGet: {path: '/readyz?caught-up', port: https, scheme: HTTPS}
  periodSeconds: 1
  timeoutSeconds: 2
  failureThreshold: 2

jobs:
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {cpu: '1', memory: 512Mi}
  podLabels: {}
  podAnnotations: {}
  affinity: {}

# Turn this off to render files for `kubectl apply`. The values are then not checked before they are applied.
hooks: true
