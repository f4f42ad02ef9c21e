{{- $name := include "holdfast.name" . }}
{{- $domain := include "holdfast.nodesDomain" . }}
{{- $tls := ne .Values.tls.source "none" }}
{{- $web := dict }}
{{- if .Values.rest }}{{ $_ := set $web "rest" 8081 }}{{ end }}
{{- if .Values.console }}{{ $_ := set $web "console" 8080 }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes.replicas }}
  # A node is ready only with a majority, so no pod may wait for another one to be ready. The field cannot be changed later.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.nodes.minReadySeconds }}
  updateStrategy:
    {{- if include "holdfast.nodesDown" . }}
    # A node is down, and Kubernetes would stop another one all the same. The next upgrade continues.
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {partition: {{ .Values.nodes.partition }}}
    {{- end }}
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
  template:
    metadata:
      {{- include "holdfast.podMetadata" (list . "node" .Values.nodes) | nindent 6 }}
    spec:
      {{- include "holdfast.pod" (list . .Values.nodes) | nindent 6 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        {{- range $key, $otherwise := dict "kubernetes.io/hostname" "DoNotSchedule" "topology.kubernetes.io/zone" "ScheduleAnyway" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $otherwise }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- include "holdfast.selector" $ | nindent 14 }}
              app.kubernetes.io/component: node
        {{- end }}
      containers:
        - {{ include "holdfast.container" (list . .Values.nodes) | indent 10 | trim }}
          env:
            - name: HOLDFAST_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if .Values.nodes.join }}
            - {name: HOLDFAST_JOIN, value: "true"}
            {{- else }}
            {{- $members := list }}
            {{- range until (int .Values.nodes.replicas) }}
            {{- $members = append $members (printf "%s-%d=%s-%d.%s:7080" $name . $name . $domain) }}
            {{- end }}
            - {name: HOLDFAST_INITIAL_CLUSTER, value: {{ join "," $members | quote }}}
            {{- end }}
            - {name: HOLDFAST_DATA_DIR, value: /var/lib/holdfast/data}
            - {name: HOLDFAST_LISTEN, value: "0.0.0.0:7070"}
            - {name: HOLDFAST_ADVERTISE, value: "$(HOLDFAST_NAME).{{ $domain }}:7070"}
            - {name: HOLDFAST_PEER_LISTEN, value: "0.0.0.0:7080"}
            - {name: HOLDFAST_PEER_ADVERTISE, value: "$(HOLDFAST_NAME).{{ $domain }}:7080"}
            - {name: HOLDFAST_METRICS_LISTEN, value: "0.0.0.0:9464"}
            {{- range $port, $number := $web }}
            - {name: HOLDFAST_{{ upper $port }}_LISTEN, value: "0.0.0.0:{{ $number }}"}
            {{- end }}
            {{- if $tls }}
            {{- include "holdfast.tlsVariables" (list "HOLDFAST_TLS_CLIENT" "node") | nindent 12 }}
            {{- include "holdfast.tlsVariables" (list "HOLDFAST_TLS_PEER" "node") | nindent 12 }}
            {{- end }}
            {{- if .Values.access.tokensSecret }}
            - {name: HOLDFAST_ACCESS_TOKENS_FILE, value: /etc/holdfast/tokens/tokens.yaml}
            {{- end }}
            {{- if and $tls .Values.access.certificateOptional }}
            - {name: HOLDFAST_TLS_CLIENT_CERTIFICATE_OPTIONAL, value: "true"}
            {{- end }}
            # For `kubectl exec POD -- holdfast ...`.
            - {name: HOLDFAST_ADDRESS, value: "localhost:7070"}
            {{- if $tls }}
            {{- include "holdfast.tlsVariables" (list "HOLDFAST_TLS" "admin") | nindent 12 }}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: clients, containerPort: 7070}
            - {name: peers, containerPort: 7080}
            - {name: metrics, containerPort: 9464}
            {{- range $port, $number := $web }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/holdfast/config, readOnly: true}
            {{- if $tls }}
            - {name: node-tls, mountPath: /etc/holdfast/node, readOnly: true}
            - {name: admin-tls, mountPath: /etc/holdfast/admin, readOnly: true}
            {{- end }}
            {{- if .Values.access.tokensSecret }}
            - {name: tokens, mountPath: /etc/holdfast/tokens, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: {{ $name }}-config}}
        {{- if $tls }}
        - {name: node-tls, secret: {secretName: {{ $name }}-node-tls, defaultMode: 288}} # 0440
        - {name: admin-tls, secret: {secretName: {{ $name }}-admin-tls, defaultMode: 288}}
        {{- end }}
        {{- with .Values.access.tokensSecret }}
        - {name: tokens, secret: {secretName: {{ quote . }}, defaultMode: 288}}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.nodes.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.nodes.storage.size | quote }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
      app.kubernetes.io/component: node
