{{- $name := include "flotilla.name" . -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "flotilla.metadata" (list . "-peers") | nindent 2 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # No node becomes ready before it has found the others.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: {{ $name }}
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
  {{- include "flotilla.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    app.kubernetes.io/name: {{ $name }}
  ports:
    - name: https
      port: 8000
      targetPort: https
