# Where programs and agents begin: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "holdfast.metadata" (list . "") | nindent 2 }}
spec:
  # An agent that joins connects twice and expects the same node, and a session of the console belongs to one.
  sessionAffinity: ClientIP
  selector:
    {{- include "holdfast.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: clients, port: 7070, targetPort: clients}
    - {name: peers, port: 7080, targetPort: peers}
    {{- if .Values.rest }}
    - {name: rest, port: 8081, targetPort: rest}
    {{- end }}
    {{- if .Values.console }}
    - {name: console, port: 8080, targetPort: console}
    {{- end }}
---
# A name for each node, which stays when its address changes.
apiVersion: v1
kind: Service
metadata:
  {{- include "holdfast.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "holdfast.selector" . | nindent 4 }}
    app.kubernetes.io/component: node
  ports:
    - {name: clients, port: 7070, targetPort: clients}
    - {name: peers, port: 7080, targetPort: peers}
    - {name: metrics, port: 9464, targetPort: metrics}
