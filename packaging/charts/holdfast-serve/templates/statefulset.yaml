{{- $repository := required "image.repository is not set: name the image of Holdfast in your registry" .Values.image.repository }}
{{- $secret := required "database.secret is not set: name the Secret that has the database's URL" .Values.database.secret }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "serve.metadata" . | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  # Nothing connects to the pods by name, so this service does not exist.
  serviceName: {{ .Release.Name | quote }}
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "serve.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "serve.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- range $key, $value := pick .Values "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      containers:
        - name: serve
          image: {{ printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [holdfast, sql, serve, --local, --metrics-listen, "0.0.0.0:9464"]
          args: {{ toJson .Values.args }}
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: {{ quote $secret }}, key: {{ quote .Values.database.key }}}
            - {name: HOLDFAST_READY_ADDRESS, value: ":8080"}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: ready, containerPort: 8080}
            - {name: metrics, containerPort: 9464}
          # There is no liveness probe, because the command ends by itself if its node stops answering.
          readinessProbe:
            httpGet: {path: /, port: ready}
            periodSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext: {{ toJson .Values.securityContext }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tmp, mountPath: /tmp}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if not .Values.storage.persistent }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if .Values.storage.persistent }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
