{{- $name := include "flotilla.name" . }}
{{- $processes := int .Values.processes }}
{{- $memory := printf "%dGi" (mul 2 $processes) }}
{{- $resources := .Values.resources | default (dict "requests" (dict "cpu" $processes "memory" $memory) "limits" (dict "memory" $memory)) }}
{{- $selector := dict "matchLabels" (dict "app.kubernetes.io/name" $name) }}
{{- $readsMachine := and .Values.zones.enabled .Values.zones.clusterRole }}
{{- $hasRoles := include "flotilla.roles" . | fromJsonArray }}

{{- $affinity := deepCopy .Values.affinity }}
{{- if .Values.onePodPerMachine }}
{{- $terms := dig "podAntiAffinity" "requiredDuringSchedulingIgnoredDuringExecution" list $affinity }}
{{- $terms = append $terms (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector) }}
{{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" $terms)) }}
{{- end }}

{{- $spread := list }}
{{- $overZones := dict "topologyKey" .Values.zones.label "maxSkew" 1 "whenUnsatisfiable" (.Values.zones.required | ternary "DoNotSchedule" "ScheduleAnyway") }}
{{- range .Values.topologySpreadConstraints | default (list $overZones) }}
{{- $spread = append $spread (hasKey . "labelSelector" | ternary . (merge (dict "labelSelector" $selector) .)) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "flotilla.metadata" (dict "root" . "annotations" (dict "flotilla/plan" (include "flotilla.planId" .))) | nindent 2 }}
spec:
  # Only the job `reconcile` sets `replicas` and `updateStrategy`, since it drains pods, and asks the cluster before one stops.
  serviceName: {{ $name }}-peers
  # The first pod would never become ready alone.
  podManagementPolicy: Parallel
  # Services and clients get this long to find a restarted pod before the next one stops.
  minReadySeconds: 10
  selector:
    {{- toYaml $selector | nindent 4 }}
  template:
    metadata:
      labels:
        {{- merge (dict) .Values.podLabels (include "flotilla.stableLabels" . | fromYaml) | toYaml | nindent 8 }}
      annotations:
        {{- $own := dict "kubectl.kubernetes.io/default-container" "flotilla" }}
        {{- merge (dict) .Values.podAnnotations $own (include "flotilla.podAnnotations" . | fromYaml) | toYaml | nindent 8 }}
        # The settings are part of the revision, so that a pod which is not updated yet keeps its own.
        flotilla/settings: |
          {{- include "flotilla.toml" . | nindent 10 }}
    spec:
      {{- include "flotilla.podSpec" . | nindent 6 }}
      {{- include "flotilla.fields" (dict "affinity" $affinity "topologySpreadConstraints" $spread) | nindent 6 }}
      serviceAccountName: {{ include "flotilla.account" . }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 60 }}
      initContainers:
        # Without roles, only this container has a token. The containers of a pod share /dev/shm, and an emptyDir would stop `kubectl drain`.
        - name: configure
          {{- include "flotilla.container" . | nindent 10 }}
          args:
            - kubernetes
            - configure
            - /etc/flotilla/settings/flotilla.toml
            - /dev/shm/flotilla.toml
            - --node=$(POD)
            - --data=/var/lib/flotilla
            - --addresses=$(ADDRESSES)
            {{- if dig "limits" "memory" "" $resources }}
            - --memory=$(MEMORY)
            {{- end }}
            {{- if .Values.zones.enabled }}
            - --label={{ .Values.zones.label }}
            - {{ $readsMachine | ternary "--machine=$(MACHINE)" "--zone=$(ZONE)" }}
            {{- end }}
          env:
            {{- $fields := dict "POD" "metadata.name" "ADDRESSES" "status.podIPs" "MACHINE" "spec.nodeName" }}
            {{- range $variable, $field := set $fields "ZONE" (printf "metadata.labels['%s']" .Values.zones.label) }}
            - name: {{ $variable }}
              valueFrom:
                fieldRef: {fieldPath: {{ quote $field }}}
            {{- end }}
            - name: MEMORY
              valueFrom:
                resourceFieldRef: {containerName: flotilla, resource: limits.memory, divisor: 1Mi}
          resources:
            {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: settings, mountPath: /etc/flotilla/settings, readOnly: true}
            {{- if or $readsMachine $hasRoles }}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
        {{- with .Values.extraInitContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      containers:
        - name: flotilla
          {{- include "flotilla.container" . | nindent 10 }}
          args: [start, --config, /dev/shm/flotilla.toml]
          # Commands under `kubectl exec` can write small files here, such as that of `doctor --bundle`.
          workingDir: /dev/shm
          env:
            - name: FLOTILLA_NODE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: FLOTILLA_ADVERTISE_PEER
              value: $(FLOTILLA_NODE).{{ include "flotilla.podDomain" . }}:7000
            # The job `reconcile` writes these, since only it knows the size.
            {{- range list "initial-cluster" "join" "replicas" "replace-self" }}
            - name: FLOTILLA_{{ upper . | replace "-" "_" }}
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: {{ . }}}
            {{- end }}
            # With these, commands under `kubectl exec` need no options.
            - name: FLOTILLA_ENDPOINT
              value: https://127.0.0.1:8000
            - name: FLOTILLA_TLS_CA
              value: /etc/flotilla/tls/ca.crt
            - name: TMPDIR
              value: /dev/shm
            {{- include "flotilla.storeEnv" . | nindent 12 }}
          ports:
            - name: https
              containerPort: 8000
            - name: peer
              containerPort: 7000
          {{- $probes := pick .Values "startupProbe" "livenessProbe" "readinessProbe" }}
          {{- include "flotilla.fields" (set $probes "envFrom" .Values.extraEnvFrom) | nindent 10 }}
          {{- if .Values.stopWaitSeconds }}
          # A pod may be deleted while another one is down.
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - >-
                    exec flotilla kubernetes await-turn "$FLOTILLA_NODE" --timeout {{ int .Values.stopWaitSeconds }}s
                    --ready-pods {{ $name }}-ready.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}.
          {{- end }}
          resources:
            {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/flotilla}
            - {name: tls, mountPath: /etc/flotilla/tls, readOnly: true}
            {{- if $hasRoles }}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
            {{- if .Values.audit.enabled }}
            - {name: audit, mountPath: /var/log/flotilla-audit}
            {{- end }}
            {{- include "flotilla.storeMounts" . | nindent 12 }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: settings
          downwardAPI:
            items:
              - path: flotilla.toml
                fieldRef: {fieldPath: "metadata.annotations['flotilla/settings']"}
        - name: tls
          secret: {secretName: {{ include "flotilla.tlsSecret" . }}, defaultMode: 0440}
        {{- if or $readsMachine $hasRoles }}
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
          emptyDir: {sizeLimit: {{ toJson .Values.audit.size }}}
        {{- end }}
        {{- include "flotilla.storeVolumes" . | nindent 8 }}
  volumeClaimTemplates:
    {{- include "flotilla.claims" . | trim | nindent 4 }}
