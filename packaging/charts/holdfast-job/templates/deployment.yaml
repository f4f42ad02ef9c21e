{{- $cluster := .Values.cluster }}
{{- $mode := .Values.agent.mode }}
{{- $release := include "job.release" . }}
{{- $address := $cluster.address | default (print (include "job.cluster" .) ":7070") }}
{{- $security := deepCopy .Values.podSecurityContext }}
{{- if ne $mode "none" }}
{{- if $cluster.address }}{{ fail "cluster.address is set, and an agent belongs to a cluster of the chart holdfast: set cluster.name instead" }}{{ end }}
{{- /* The nodes with a vote are for while the agent is away. The socket is for its group. */}}
{{- $address = print "unix:///run/holdfast/socket," $address }}
{{- $_ := set $security "supplementalGroups" (append ($security.supplementalGroups | default list) 65532) }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "job.metadata" . | nindent 2 }}
spec:
  replicas: {{ include "job.replicas" . }}
  progressDeadlineSeconds: {{ int .Values.progressDeadlineSeconds }}
  strategy:
    type: RollingUpdate
    # A new version takes over once it has all its processes, and old ones end only for new ones that are ready.
    rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "job.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "job.selector" . | nindent 8 }}
        {{- if eq $mode "sidecar" }}
        holdfast.io/cluster: {{ quote $cluster.name }}
        {{- end }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        kubectl.kubernetes.io/default-container: program
        {{- with .Values.config }}
        # Not in a ConfigMap, where an upgrade would change it under the old version.
        holdfast.io/config: |
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      enableServiceLinks: false
      securityContext: {{ toJson $security }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- range $key, $value := pick .Values "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      {{- if eq $mode "sidecar" }}
      initContainers:
        - {{ include "job.sidecar" . | indent 10 | trim }}
      {{- end }}
      containers:
        - name: program
          image: {{ printf "%s:%s" (required "image.repository is not set: name the image of your program" .Values.image.repository) (include "job.tag" .) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- range $key, $value := pick .Values "command" "args" "envFrom" "resources" "securityContext" }}
          {{- if $value }}
          {{ $key }}: {{ toJson $value }}
          {{- end }}
          {{- end }}
          env:
            - {name: HOLDFAST_JOB_NAME, value: {{ include "job.name" . | quote }}}
            - {name: HOLDFAST_RELEASE, value: {{ quote $release }}}
            - {name: HOLDFAST_SUBMISSION_ID, value: {{ list $release (toString .Values.parallelism) .Values.submission .Values.takeOver | toJson | sha256sum | trunc 32 | quote }}}
            - {name: HOLDFAST_PARALLELISM, value: {{ quote .Values.parallelism }}}
            - {name: HOLDFAST_ADDRESS, value: {{ quote $address }}}
            - {name: HOLDFAST_READY_ADDRESS, value: ":{{ .Values.readyPort }}"}
            {{- if $cluster.tls }}
            - {name: HOLDFAST_TLS_CERT_FILE, value: /etc/holdfast/tls/tls.crt}
            - {name: HOLDFAST_TLS_KEY_FILE, value: /etc/holdfast/tls/tls.key}
            - {name: HOLDFAST_TLS_CA_FILE, value: /etc/holdfast/tls/ca.crt}
            {{- end }}
            {{- if $cluster.tokenSecret }}
            - {name: HOLDFAST_TOKEN_FILE, value: /etc/holdfast/token/token}
            {{- end }}
            {{- if .Values.config }}
            - {name: HOLDFAST_CONFIG, value: /etc/holdfast/job/holdfast.yaml}
            {{- end }}
            {{- with .Values.takeOver.allowDrop }}
            - {name: HOLDFAST_DROP_STATES, value: {{ join "," . | quote }}}
            {{- end }}
            {{- if .Values.takeOver.fresh }}
            - {name: HOLDFAST_FRESH, value: "true"}
            {{- end }}
            {{- with .Values.takeOver.replaces }}
            - {name: HOLDFAST_REPLACES_GENERATION, value: {{ int . | quote }}}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: ready, containerPort: {{ .Values.readyPort }}}
          # No liveness probe: it would end programs that wait.
          readinessProbe:
            httpGet: {path: /, port: ready}
            periodSeconds: 2
            timeoutSeconds: 2
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            {{- if $cluster.tls }}
            - {name: holdfast-tls, mountPath: /etc/holdfast/tls, readOnly: true}
            {{- end }}
            {{- if $cluster.tokenSecret }}
            - {name: holdfast-token, mountPath: /etc/holdfast/token, readOnly: true}
            {{- end }}
            {{- if .Values.config }}
            - {name: holdfast-config, mountPath: /etc/holdfast/job, readOnly: true}
            {{- end }}
            {{- if ne $mode "none" }}
            - {name: holdfast-socket, mountPath: /run/holdfast, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- if $cluster.tls }}
        - {name: holdfast-tls, secret: {secretName: {{ $cluster.tlsSecret | default (print $cluster.name "-jobs-tls") | quote }}}}
        {{- end }}
        {{- with $cluster.tokenSecret }}
        - {name: holdfast-token, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- if .Values.config }}
        - name: holdfast-config
          downwardAPI:
            items:
              - {path: holdfast.yaml, fieldRef: {fieldPath: "metadata.annotations['holdfast.io/config']"}}
        {{- end }}
        {{- if eq $mode "machine" }}
        - {name: holdfast-socket, hostPath: {path: /run/holdfast/{{ include "job.clusterNamespace" . }}/{{ $cluster.name }}, type: DirectoryOrCreate}}
        {{- else if eq $mode "sidecar" }}
        - {name: holdfast-socket, emptyDir: {}}
        - {name: holdfast-agent-data, emptyDir: {}}
        - {name: holdfast-agent-tmp, emptyDir: {}}
        - {name: holdfast-agent-config, configMap: {name: {{ $cluster.name }}-config}}
        {{- if $cluster.tls }}
        - {name: holdfast-agent-tls, secret: {secretName: {{ $cluster.name }}-agent-tls}}
        {{- end }}
        {{- with .Values.agent.tokensSecret }}
        - {name: holdfast-agent-tokens, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- if gt (int (include "job.replicas" .)) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "job.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  # The pods of a job that fails are not ready, and must not hold up the draining of a machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "job.selector" . | nindent 6 }}
{{- end }}
