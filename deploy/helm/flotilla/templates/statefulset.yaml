{{- $name := include "flotilla.name" . }}
{{- $processes := int .Values.processes }}
{{- $memory := printf "%dGi" (mul 2 $processes) }}
{{- $resources := .Values.resources | default (dict "requests" (dict "cpu" $processes "memory" $memory) "limits" (dict "memory" $memory)) }}
{{- $config := "/etc/flotilla/config/flotilla.toml" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "flotilla.metadata" (list . "") | nindent 2 }}
  annotations:
    flotilla/replicas: {{ quote .Values.replicas }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ include "flotilla.size" . }}
  # The first pod would never become ready alone.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  # Services and clients get this long to find a restarted pod before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}
  template:
    metadata:
      labels:
        {{- include "flotilla.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: flotilla
        flotilla/configuration: {{ include "flotilla.toml" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "flotilla.podSpec" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 60 }}
      {{- if .Values.onePodPerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: {{ $name }}
      {{- end }}
      {{- if .Values.zones.enabled }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.zones.label }}
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.zones.required | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: {{ $name }}
      initContainers:
        # Only this container has a token. The containers of a pod share /dev/shm, and an emptyDir would stop `kubectl drain`.
        - name: zone
          {{- include "flotilla.container" . | nindent 10 }}
          args:
            - kubernetes
            - zone
            - {{ $config }}
            {{- $config = "/dev/shm/flotilla.toml" }}
            - {{ $config }}
            - --label={{ .Values.zones.label }}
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
            {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: config, mountPath: /etc/flotilla/config, readOnly: true}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      {{- end }}
      containers:
        - name: flotilla
          {{- include "flotilla.container" . | nindent 10 }}
          args: [start, --config, {{ $config }}]
          # Commands under `kubectl exec` can write small files here, such as that of `doctor --bundle`.
          workingDir: /dev/shm
          env:
            - name: FLOTILLA_NODE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The pod's own /etc/hosts has this name, so that the node need not wait for DNS to listen.
            - name: FLOTILLA_PEER
              value: $(FLOTILLA_NODE).{{ include "flotilla.podDomain" . }}:7000
            {{- range list "initial-cluster" "join" "replicas" "replace-self" }}
            - name: FLOTILLA_{{ upper . | replace "-" "_" }}
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: {{ . }}}
            {{- end }}
            # With these, commands under `kubectl exec` need no options.
            - name: FLOTILLA_ENDPOINT
              value: https://127.0.0.1:8000
            - name: FLOTILLA_MASTER_KEY
              value: /etc/flotilla/master/master.key
            - name: FLOTILLA_TLS_CA
              value: /etc/flotilla/tls/ca.crt
            - name: TMPDIR
              value: /dev/shm
            {{- range $key, $value := include "flotilla.store" . | fromYaml }}
            - name: FLOTILLA_{{ upper $key | replace "-" "_" }}
              value: {{ quote $value }}
            {{- end }}
            {{- with .Values.backup.credentialsSecret }}
            {{- range $key := list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - name: {{ $key }}
              valueFrom:
                secretKeyRef: {name: {{ quote $.Values.backup.credentialsSecret }}, key: {{ $key }}}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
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
          {{- if .Values.stopWaitSeconds }}
          # An update goes on even while a pod with a lower number is down.
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - exec flotilla kubernetes await-turn "$FLOTILLA_NODE" --timeout {{ .Values.stopWaitSeconds }}s
          {{- end }}
          resources:
            {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: config, mountPath: /etc/flotilla/config, readOnly: true}
            - {name: master-key, mountPath: /etc/flotilla/master, readOnly: true}
            - {name: tls, mountPath: /etc/flotilla/tls, readOnly: true}
            {{- if .Values.audit.enabled }}
            - {name: audit, mountPath: /var/log/flotilla-audit}
            {{- end }}
            {{- if .Values.backup.existingClaim }}
            - {name: backups, mountPath: /var/backups/flotilla}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        - name: master-key
          secret: {secretName: {{ include "flotilla.masterKeySecret" . }}, defaultMode: 0440}
        - name: tls
          secret: {secretName: {{ include "flotilla.tlsSecret" . }}, defaultMode: 0440}
        {{- if .Values.zones.enabled }}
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
        {{- end }}
        {{- if and .Values.audit.enabled (not .Values.audit.persistent) }}
        - name: audit
          emptyDir: {sizeLimit: {{ .Values.audit.size }}}
        {{- end }}
        {{- with .Values.backup.existingClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- $claims := list (list "data" .Values.storage.size) }}
  {{- if and .Values.audit.enabled .Values.audit.persistent }}
  {{- $claims = append $claims (list "audit" .Values.audit.size) }}
  {{- end }}
  volumeClaimTemplates:
    {{- range $claims }}
    - metadata:
        name: {{ first . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ last . }}
    {{- end }}
