{{- define "job.selector" -}}
app.kubernetes.io/name: holdfast-job
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "job.metadata" -}}
name: {{ .Release.Name | quote }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "job.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "job.name" -}}
{{ .Values.jobName | default .Release.Name }}
{{- end }}

{{/* A number or a text as text. Numbers of a file of values are floats, which would print as 2.0261225e+07. */}}
{{- define "job.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{- define "job.tag" -}}
{{ include "job.text" (required "image.tag is not set: name the build of your program" .Values.image.tag) }}
{{- end }}

{{/* The release: the same text for the same program, so that a rollback returns to it. */}}
{{- define "job.release" -}}
{{- $program := list .Values.image.repository (include "job.tag" .) (pick .Values "command" "args" "env" "envFrom" "config") -}}
{{ include "job.tag" . | splitList "@" | first | trunc 100 }}-{{ toJson $program | sha256sum | trunc 8 }}
{{- end }}

{{- define "job.replicas" -}}
{{- $auto := eq (toString .Values.parallelism) "auto" -}}
{{- if and $auto (not .Values.replicas) -}}
{{- fail "with parallelism auto the job follows its processes: set replicas" -}}
{{- else if and (not $auto) .Values.replicas (lt (int .Values.replicas) (int .Values.parallelism)) -}}
{{- fail (printf "replicas is %v, and a parallelism of %v needs as many processes: raise it, or leave it out" .Values.replicas .Values.parallelism) -}}
{{- end -}}
{{ .Values.replicas | default .Values.parallelism | int }}
{{- end }}

{{- define "job.clusterNamespace" -}}
{{ .Values.cluster.namespace | default .Release.Namespace }}
{{- end }}

{{/* The host of the cluster's service. */}}
{{- define "job.cluster" -}}
{{ .Values.cluster.name }}.{{ include "job.clusterNamespace" . }}.svc.{{ .Values.cluster.domain }}
{{- end }}

{{/* The agent of a pod. It starts before the program and ends after it. */}}
{{- define "job.sidecar" -}}
{{- $agent := .Values.agent -}}
{{- $repository := required "agent.image.repository is not set: a sidecar needs the image of the cluster" $agent.image.repository -}}
name: holdfast-agent
image: {{ printf "%s:%s" $repository ($agent.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
restartPolicy: Always
args: [--config, /etc/holdfast/config/holdfast.yaml]
env:
  - {name: HOLDFAST_AGENT, value: "true"}
  - {name: HOLDFAST_JOIN, value: "{{ include "job.cluster" . }}:7080"}
  - {name: HOLDFAST_DATA_DIR, value: /var/lib/holdfast/data}
  - {name: HOLDFAST_LISTEN_SOCKET, value: /run/holdfast/socket}
  - {name: HOLDFAST_PEER_LISTEN, value: "0.0.0.0:7080"}
  - {name: HOLDFAST_METRICS_LISTEN, value: "0.0.0.0:9464"}
  {{- if .Values.cluster.tls }}
  - {name: HOLDFAST_TLS_PEER_CERT_FILE, value: /etc/holdfast/agent/tls.crt}
  - {name: HOLDFAST_TLS_PEER_KEY_FILE, value: /etc/holdfast/agent/tls.key}
  - {name: HOLDFAST_TLS_PEER_CA_FILE, value: /etc/holdfast/agent/ca.crt}
  {{- end }}
  {{- if $agent.tokensSecret }}
  - {name: HOLDFAST_ACCESS_TOKENS_FILE, value: /etc/holdfast/tokens/tokens.yaml}
  {{- end }}
  {{- with $agent.env }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with $agent.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
ports:
  - {name: peers, containerPort: 7080}
  - {name: metrics, containerPort: 9464}
startupProbe:
  httpGet: {path: /readyz, port: metrics}
  periodSeconds: 1
  failureThreshold: 600
livenessProbe:
  httpGet: {path: /healthz, port: metrics}
  timeoutSeconds: 5
resources: {{ toJson $agent.resources }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  runAsUser: 65532
  runAsGroup: 65532
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: holdfast-socket, mountPath: /run/holdfast}
  - {name: holdfast-agent-data, mountPath: /var/lib/holdfast}
  - {name: holdfast-agent-tmp, mountPath: /tmp}
  - {name: holdfast-agent-config, mountPath: /etc/holdfast/config, readOnly: true}
  {{- if .Values.cluster.tls }}
  - {name: holdfast-agent-tls, mountPath: /etc/holdfast/agent, readOnly: true}
  {{- end }}
  {{- if $agent.tokensSecret }}
  - {name: holdfast-agent-tokens, mountPath: /etc/holdfast/tokens, readOnly: true}
  {{- end }}
  {{- with $agent.volumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}
