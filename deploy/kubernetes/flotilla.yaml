# Generated from deploy/helm/flotilla by scripts/generate-deploy.mjs.
# Three pods in the namespace flotilla, which must exist.
# Never apply this file to a larger cluster: it would stop the further pods at once. Use the chart (docs/installing.md).
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
spec:
  # A group has three replicas, however many nodes there are. With five, the second loss is kept for a failure.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flotilla
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
automountServiceAccountToken: false
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flotilla-secrets
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: flotilla
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
data:
  flotilla.toml: |
    http = "0.0.0.0:8000"
    auth = true
    tls-cert = "/etc/flotilla/tls/tls.crt"
    tls-key = "/etc/flotilla/tls/tls.key"
  # Only an empty node needs these, so a change restarts no pod. They are not in the file, where 0.6.0 could refuse them.
  initial-cluster: "flotilla-0=flotilla-0.flotilla-peers.flotilla.svc.cluster.local:7000,flotilla-1=flotilla-1.flotilla-peers.flotilla.svc.cluster.local:7000,flotilla-2=flotilla-2.flotilla-peers.flotilla.svc.cluster.local:7000"
  join: "flotilla-0.flotilla-peers.flotilla.svc.cluster.local:7000,flotilla-1.flotilla-peers.flotilla.svc.cluster.local:7000,flotilla-2.flotilla-peers.flotilla.svc.cluster.local:7000"
  replicas: "3"
  # A single pod with this option would wait for others instead of forming a cluster.
  replace-self: "true"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: flotilla:flotilla:zones
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
rules:
  - apiGroups: ['']
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flotilla:flotilla:zones
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "flotilla:flotilla:zones"}
subjects:
  - {kind: ServiceAccount, name: flotilla, namespace: "flotilla"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: flotilla-secrets
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
rules:
  - apiGroups: ['']
    resources: [secrets]
    verbs: [create]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [flotilla-master-key]
    verbs: [get]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [flotilla-ca]
    verbs: [get]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [flotilla-tls]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: flotilla-secrets
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: flotilla-secrets}
subjects:
  - {kind: ServiceAccount, name: flotilla-secrets, namespace: "flotilla"}
---
apiVersion: v1
kind: Service
metadata:
  name: flotilla-peers
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # No node becomes ready before it has found the others.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: flotilla
  ports:
    - name: peer
      port: 7000
      targetPort: peer
    - name: https
      port: 8000
      targetPort: https
---
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: flotilla
  ports:
    - name: https
      port: 8000
      targetPort: https
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
  annotations:
    flotilla/replicas: "3"
spec:
  serviceName: flotilla-peers
  replicas: 3
  # The first pod would never become ready alone.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  # Services and clients get this long to find a restarted pod before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flotilla
        app.kubernetes.io/part-of: flotilla
      annotations:
        kubectl.kubernetes.io/default-container: flotilla
        flotilla/configuration: "ded7dc7fafd024df2b3f9d2d05290b2ae61bfebe0229384f153734ecbfdf4f9e"
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: flotilla
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: flotilla
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: flotilla
      initContainers:
        # Only this container has a token. The containers of a pod share /dev/shm, and an emptyDir would stop `kubectl drain`.
        - name: zone
          image: flotilla:0.8.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args:
            - kubernetes
            - zone
            - /etc/flotilla/config/flotilla.toml
            - /dev/shm/flotilla.toml
            - --label=topology.kubernetes.io/zone
            - --machine=$(MACHINE)
            - --node=$(POD)
            - --data=/var/lib/flotilla
          env:
            - name: MACHINE
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 1
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: config, mountPath: /etc/flotilla/config, readOnly: true}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      containers:
        - name: flotilla
          image: flotilla:0.8.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          args: [start, --config, /dev/shm/flotilla.toml]
          # Commands under `kubectl exec` can write small files here, such as that of `doctor --bundle`.
          workingDir: /dev/shm
          env:
            - name: FLOTILLA_NODE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The pod's own /etc/hosts has this name, so that the node need not wait for DNS to listen.
            - name: FLOTILLA_PEER
              value: $(FLOTILLA_NODE).flotilla-peers.flotilla.svc.cluster.local:7000
            - name: FLOTILLA_INITIAL_CLUSTER
              valueFrom:
                configMapKeyRef: {name: flotilla, key: initial-cluster}
            - name: FLOTILLA_JOIN
              valueFrom:
                configMapKeyRef: {name: flotilla, key: join}
            - name: FLOTILLA_REPLICAS
              valueFrom:
                configMapKeyRef: {name: flotilla, key: replicas}
            - name: FLOTILLA_REPLACE_SELF
              valueFrom:
                configMapKeyRef: {name: flotilla, key: replace-self}
            # With these, commands under `kubectl exec` need no options.
            - name: FLOTILLA_ENDPOINT
              value: https://127.0.0.1:8000
            - name: FLOTILLA_MASTER_KEY
              value: /etc/flotilla/master/master.key
            - name: FLOTILLA_TLS_CA
              value: /etc/flotilla/tls/ca.crt
            - name: TMPDIR
              value: /dev/shm
          ports:
            - name: https
              containerPort: 8000
            - name: peer
              containerPort: 7000
          # After repeated crashes, a node reads its whole storage engine before it listens.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            timeoutSeconds: 10
            failureThreshold: 6
          # A pod that is not ready keeps its connections, so clients need a timeout (docs/clients.md).
          readinessProbe:
            httpGet: {path: '/readyz?caught-up', port: https, scheme: HTTPS}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 2
          # An update goes on even while a pod with a lower number is down.
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - exec flotilla kubernetes await-turn "$FLOTILLA_NODE" --timeout 60s
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 1
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: config, mountPath: /etc/flotilla/config, readOnly: true}
            - {name: master-key, mountPath: /etc/flotilla/master, readOnly: true}
            - {name: tls, mountPath: /etc/flotilla/tls, readOnly: true}
      volumes:
        - name: config
          configMap: {name: flotilla}
        - name: master-key
          secret: {secretName: flotilla-master-key, defaultMode: 0440}
        - name: tls
          secret: {secretName: flotilla-tls, defaultMode: 0440}
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap:
                  name: kube-root-ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef: {fieldPath: metadata.namespace}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: flotilla-secrets
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
spec:
  # A job cannot be changed, so it must be gone before the next release is applied.
  ttlSecondsAfterFinished: 60
  template:
    metadata:
      labels:
        app.kubernetes.io/part-of: flotilla
        flotilla/job-of: flotilla
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: flotilla-secrets
      restartPolicy: Never
      containers:
        - name: secrets
          image: flotilla:0.8.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 512Mi}
          args:
            - kubernetes
            - secrets
            - --tls-secret=flotilla-tls
            - --ca-secret=flotilla-ca
            - --cluster=flotilla.flotilla
            - --hosts=flotilla,flotilla.flotilla,*.flotilla-peers.flotilla,flotilla.flotilla.svc,*.flotilla-peers.flotilla.svc,flotilla.flotilla.svc.cluster.local,*.flotilla-peers.flotilla.svc.cluster.local
            - --master-key-secret=flotilla-master-key
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: flotilla-renewal
  namespace: "flotilla"
  labels:
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/part-of: flotilla
spec:
  # The certificate is renewed when a third of its year is left. The nodes read it without a restart.
  schedule: 17 3 * * *
  concurrencyPolicy: Replace
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      template:
        metadata:
          labels:
            app.kubernetes.io/part-of: flotilla
            flotilla/job-of: flotilla
        spec:
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          serviceAccountName: flotilla-secrets
          restartPolicy: Never
          containers:
            - name: secrets
              image: flotilla:0.8.0
              imagePullPolicy: IfNotPresent
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              resources:
                requests: {cpu: 50m, memory: 128Mi}
                limits: {memory: 512Mi}
              args:
                - kubernetes
                - secrets
                - --tls-secret=flotilla-tls
                - --ca-secret=flotilla-ca
                - --cluster=flotilla.flotilla
                - --hosts=flotilla,flotilla.flotilla,*.flotilla-peers.flotilla,flotilla.flotilla.svc,*.flotilla-peers.flotilla.svc,flotilla.flotilla.svc.cluster.local,*.flotilla-peers.flotilla.svc.cluster.local
