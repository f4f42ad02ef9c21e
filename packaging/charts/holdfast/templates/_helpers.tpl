{{- define "holdfast.name" -}}
{{- $name := .Values.name | default .Release.Name -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) -}}
{{- fail (printf "%q cannot name the cluster's services and pods: set name to at most 40 small letters, digits and dashes, with a letter first" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* What follows the name of a service. */}}
{{- define "holdfast.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* What follows the name of a node's pod. */}}
{{- define "holdfast.nodesDomain" -}}
{{ include "holdfast.name" . }}-nodes.{{ include "holdfast.domain" . }}
{{- end }}

{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "holdfast.labels" -}}
{{ include "holdfast.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The metadata of an object. Takes the root and what follows the cluster's name. */}}
{{- define "holdfast.metadata" -}}
{{- $ := index . 0 -}}
name: {{ print (include "holdfast.name" $) (index . 1) | quote }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "holdfast.labels" $ | nindent 2 }}
{{- end }}

{{/* The keys of a map with dots in the place of nesting, one on a line. Takes a prefix and the map. */}}
{{- define "holdfast.keys" -}}
{{- $prefix := index . 0 -}}
{{- range $key, $value := index . 1 -}}
{{- if kindIs "map" $value }}{{ include "holdfast.keys" (list (print $prefix $key ".") $value) }}{{ else }}{{ println (print $prefix $key) }}{{ end -}}
{{- end -}}
{{- end }}

{{/* holdfast.yaml of nodes and agents, also of the sidecars of jobs. */}}
{{- define "holdfast.config" -}}
{{- range include "holdfast.keys" (list "" .Values.config) | splitList "\n" -}}
{{- if regexMatch "^(name|data-dir|initial-cluster|join|agent|(peer-)?advertise|([a-z]+-)?listen|listen-socket|access\\.(administrators|allow-anonymous|tokens\\.file)|(tls|backup)\\..*)$" . -}}
{{- fail (printf "config has %s, which the chart sets: see values.yaml" .) -}}
{{- else if regexMatch "(secret[-.]key|session[-.]token|client-secret)$" . -}}
{{- fail (printf "config has %s, and is no place for secrets: give the key's variable by envFrom" .) -}}
{{- end -}}
{{- end -}}
{{- /* The port of the probes never has TLS. */ -}}
{{- $own := dict "insecure-listen" true -}}
{{- with .Values.access -}}
{{- if and .restricted (eq $.Values.tls.source "none") -}}
{{- fail "access.restricted is set and tls.source is none: without TLS anybody can join as a node" -}}
{{- else if and (eq $.Values.tls.source "none") (not .allowAnonymous) -}}
{{- fail "tls.source is none, so whoever reaches a pod can read and change all state: choose another source, or set access.allowAnonymous if that is intended" -}}
{{- else if .restricted -}}
{{- $_ := set $own "access.administrators" (prepend .administrators "admin" | uniq | join ",") -}}
{{- else if .administrators -}}
{{- fail "access.administrators restricts all others to what is granted: set access.restricted, too" -}}
{{- end -}}
{{- end -}}
{{- if eq .Values.tls.source "none" }}{{ $_ := set $own "access.allow-anonymous" true }}{{ end -}}
{{- with .Values.backup }}{{ $_ := set $own "backup" . }}{{ end -}}
{{ toYaml (merge $own .Values.config) }}
{{- end }}

{{/* The certificates, by what follows the cluster's name in that of their Secret: the names that each is for. */}}
{{- define "holdfast.certificates" -}}
{{- $name := include "holdfast.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $node := list $name $service (print $service ".svc") (printf "%s.%s" $name (include "holdfast.domain" .)) (print "*." (include "holdfast.nodesDomain" .)) "localhost" -}}
{{- range until 9 }}{{ $node = append $node (printf "%s-%d.node.holdfast" $name .) }}{{ end -}}
{{- $all := dict "node" (concat $node .Values.tls.dnsNames) "agent" (list "*.node.holdfast") "admin" list -}}
{{- range .Values.tls.clients }}{{ $_ := set $all . list }}{{ end -}}
{{- toJson $all -}}
{{- end }}

{{/* The metadata of a pod. Takes the root, the component and its values. */}}
{{- define "holdfast.podMetadata" -}}
{{- $ := index . 0 }}{{ $own := index . 2 -}}
labels:
  {{- include "holdfast.selector" $ | nindent 2 }}
  app.kubernetes.io/component: {{ index . 1 }}
  holdfast.io/cluster: {{ include "holdfast.name" $ | quote }}
  {{- with $own.podLabels }}{{ toYaml . | nindent 2 }}{{ end }}
annotations:
  holdfast.io/config-sum: {{ include "holdfast.config" $ | sha256sum | quote }}
  {{- with $own.podAnnotations }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{/* What the pods of nodes and agents have in common. Takes the root and the values of the component. */}}
{{- define "holdfast.pod" -}}
{{- $ := index . 0 -}}
serviceAccountName: {{ include "holdfast.name" $ | quote }}
automountServiceAccountToken: false
enableServiceLinks: false
terminationGracePeriodSeconds: 30
{{- with $.Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- range $key, $value := pick (index . 1) "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* What their containers have in common. Takes the same. */}}
{{- define "holdfast.container" -}}
{{- $ := index . 0 -}}
{{- $repository := required "image.repository is not set: push the image of `make packages` to your registry, and name it there" $.Values.image.repository -}}
name: holdfastd
image: {{ printf "%s:%v" $repository ($.Values.image.tag | default $.Chart.AppVersion) | quote }}
imagePullPolicy: {{ $.Values.image.pullPolicy }}
args: [--config, /etc/holdfast/config/holdfast.yaml]
{{- with $.Values.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
livenessProbe:
  httpGet: {path: /healthz, port: metrics}
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: /readyz/serving, port: metrics}
  periodSeconds: 2
  timeoutSeconds: 2
resources: {{ toJson (index . 1).resources }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The variables that name the files of a Secret. Takes their common beginning and the directory below /etc/holdfast. */}}
{{- define "holdfast.tlsVariables" -}}
- {name: {{ index . 0 }}_CERT_FILE, value: /etc/holdfast/{{ index . 1 }}/tls.crt}
- {name: {{ index . 0 }}_KEY_FILE, value: /etc/holdfast/{{ index . 1 }}/tls.key}
- {name: {{ index . 0 }}_CA_FILE, value: /etc/holdfast/{{ index . 1 }}/ca.crt}
{{- end }}

{{/*
The pods that keep an upgrade from restarting any node, separated by spaces. Kubernetes restarts the pods from the last to the first, and
looks at no pod before its turn. So the last pod may be down, since nothing else is stopped until it is ready. If no pod is ready, there is
nothing to protect. Empty without access to Kubernetes, as in `helm template`.
*/}}
{{- define "holdfast.nodesDown" -}}
{{- $name := include "holdfast.name" . -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $down := list }}{{ $up := 0 -}}
{{- range $i := until (int (min .spec.replicas $.Values.nodes.replicas)) -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) -}}
{{- $ready := false -}}
{{- range dig "status" "conditions" list $pod -}}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $ready = true }}{{ end -}}
{{- end -}}
{{- if $ready -}}
{{- $up = add1 $up -}}
{{- else if lt (add1 $i) (int64 $.Values.nodes.replicas) -}}
{{- $down = append $down (printf "%s-%d" $name $i) -}}
{{- end -}}
{{- end -}}
{{- if $up }}{{ join " " $down }}{{ end -}}
{{- end -}}
{{- end }}
