apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "holdfast.metadata" (list . "-config") | nindent 2 }}
data:
  holdfast.yaml: |
    {{- include "holdfast.config" . | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "holdfast.metadata" (list . "") | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
