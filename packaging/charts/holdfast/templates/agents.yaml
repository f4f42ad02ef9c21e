{{- if .Values.agents.enabled }}
{{- $name := include "holdfast.name" . }}
{{- $tls := ne .Values.tls.source "none" }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  {{- include "holdfast.metadata" (list . "-agent") | nindent 2 }}
spec:
  updateStrategy:
    type: RollingUpdate
    # Never two on a machine: they would share the socket.
    rollingUpdate: {maxUnavailable: {{ toJson .Values.agents.maxUnavailable }}, maxSurge: 0}
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
      app.kubernetes.io/component: agent
  template:
    metadata:
      {{- include "holdfast.podMetadata" (list . "agent" .Values.agents) | nindent 6 }}
    spec:
      {{- include "holdfast.pod" (list . .Values.agents) | nindent 6 }}
      securityContext:
        # The kubelet makes the directory of the socket for root alone. The container has no capabilities; programs use the
        # socket by its group.
        runAsUser: 0
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - {{ include "holdfast.container" (list . .Values.agents) | indent 10 | trim }}
          env:
            - {name: HOLDFAST_AGENT, value: "true"}
            # The agent is named after it, so the next pod of a machine replaces the one before it.
            - name: KUBERNETES_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: HOLDFAST_JOIN, value: "{{ $name }}.{{ include "holdfast.domain" . }}:7080"}
            - {name: HOLDFAST_DATA_DIR, value: /var/lib/holdfast/data}
            - {name: HOLDFAST_LISTEN_SOCKET, value: /run/holdfast/socket}
            - {name: HOLDFAST_PEER_LISTEN, value: "0.0.0.0:7080"}
            - {name: HOLDFAST_METRICS_LISTEN, value: "0.0.0.0:9464"}
            {{- if $tls }}
            {{- include "holdfast.tlsVariables" (list "HOLDFAST_TLS_PEER" "agent") | nindent 12 }}
            {{- end }}
            {{- if .Values.access.tokensSecret }}
            - {name: HOLDFAST_ACCESS_TOKENS_FILE, value: /etc/holdfast/tokens/tokens.yaml}
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: peers, containerPort: 7080}
            - {name: metrics, containerPort: 9464}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tmp, mountPath: /tmp}
            - {name: socket, mountPath: /run/holdfast}
            - {name: config, mountPath: /etc/holdfast/config, readOnly: true}
            {{- if $tls }}
            - {name: agent-tls, mountPath: /etc/holdfast/agent, readOnly: true}
            {{- end }}
            {{- if .Values.access.tokensSecret }}
            - {name: tokens, mountPath: /etc/holdfast/tokens, readOnly: true}
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: data, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: socket, hostPath: {path: /run/holdfast/{{ .Release.Namespace }}/{{ $name }}, type: DirectoryOrCreate}}
        - {name: config, configMap: {name: {{ $name }}-config}}
        {{- if $tls }}
        - {name: agent-tls, secret: {secretName: {{ $name }}-agent-tls, defaultMode: 288}} # 0440
        {{- end }}
        {{- with .Values.access.tokensSecret }}
        - {name: tokens, secret: {secretName: {{ quote . }}, defaultMode: 288}}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
