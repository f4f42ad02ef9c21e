{{- define "serve.selector" -}}
app.kubernetes.io/name: holdfast-serve
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "serve.metadata" -}}
name: {{ .Release.Name | quote }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "serve.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
