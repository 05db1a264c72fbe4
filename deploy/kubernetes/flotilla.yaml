# Three nodes with TLS and authentication. docs/installing.md makes the namespace and the two secrets.
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: flotilla
  namespace: flotilla
data:
  flotilla.toml: |
    http = "0.0.0.0:8000"
    auth = true
    tls-cert = "/etc/flotilla/tls/tls.crt"
    tls-key = "/etc/flotilla/tls/tls.key"
    # Several nodes in each pod, on the ports from 7000 on. Request a core and 2Gi for each (docs/processes.md).
    # "auto" follows the limits of the container, and not its requests.
    # processes = 4
    # With it, give each process an API port of its own. Clients reach these at the pods, and not through the Service.
    # process-ports = 8001
    # audit-log = "/var/log/flotilla-audit"

    # When the cluster has formed, replace this list by `join`, with which new and emptied pods enter it.
    initial-cluster = [
      "flotilla-0=flotilla-0.flotilla-peers.flotilla.svc.cluster.local:7000",
      "flotilla-1=flotilla-1.flotilla-peers.flotilla.svc.cluster.local:7000",
      "flotilla-2=flotilla-2.flotilla-peers.flotilla.svc.cluster.local:7000",
    ]
    # join = ["flotilla-0.flotilla-peers:7000", "flotilla-1.flotilla-peers:7000", "flotilla-2.flotilla-peers:7000"]
---
apiVersion: v1
kind: Service
metadata:
  name: flotilla-peers
  namespace: flotilla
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
---
apiVersion: v1
kind: Service
metadata:
  name: flotilla
  namespace: flotilla
spec:
  selector:
    app.kubernetes.io/name: flotilla
  ports:
    - name: https
      port: 8000
      targetPort: https
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flotilla
  namespace: flotilla
spec:
  # A group has three replicas, however many nodes there are. With five, the second loss is kept for a failure.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  namespace: flotilla
spec:
  serviceName: flotilla-peers
  replicas: 3
  # The first pod would never become ready alone.
  podManagementPolicy: Parallel
  # A pod that is ready may still be catching up. `flotilla doctor` says when the next one may stop.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app.kubernetes.io/name: flotilla
  template:
    metadata:
      labels:
        app.kubernetes.io/name: flotilla
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: flotilla
      containers:
        - name: flotilla
          image: flotilla:0.7.0
          args: [start, --config, /etc/flotilla/config/flotilla.toml]
          env:
            - name: FLOTILLA_NODE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The pod's own /etc/hosts has this name, so that the node need not wait for DNS to listen.
            - name: FLOTILLA_PEER
              value: $(FLOTILLA_NODE).flotilla-peers.flotilla.svc.cluster.local:7000
            # Clients are told the name above.
            # Those outside of Kubernetes need a name for each pod, which the certificate has, too.
            # - name: FLOTILLA_ADVERTISE_HTTP
            #   value: $(FLOTILLA_NODE).db.example.com
            # With these, commands under `kubectl exec` need no options.
            - name: FLOTILLA_ENDPOINT
              value: https://127.0.0.1:8000
            - name: FLOTILLA_MASTER_KEY
              value: /etc/flotilla/master/master.key
            - name: FLOTILLA_TLS_CA
              value: /etc/flotilla/tls/ca.crt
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
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 2
          # A limit of processor time would stall the event loop and cause elections.
          resources:
            requests: {cpu: 1, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: audit, mountPath: /var/log/flotilla-audit}
            - {name: config, mountPath: /etc/flotilla/config, readOnly: true}
            - {name: master-key, mountPath: /etc/flotilla/master, readOnly: true}
            - {name: tls, mountPath: /etc/flotilla/tls, readOnly: true}
      volumes:
        # This is no claim, because Kubernetes lets none be added to a StatefulSet that exists.
        - name: audit
          emptyDir: {sizeLimit: 2Gi}
        - name: config
          configMap: {name: flotilla}
        - name: master-key
          secret: {secretName: flotilla-master-key, defaultMode: 0440}
        - name: tls
          secret: {secretName: flotilla-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
