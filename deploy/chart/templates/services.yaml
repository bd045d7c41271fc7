# Clients begin here, and then connect to each broker by its own name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
spec:
  # Clients must find a broker also when none is ready, for example to delete records from full disks.
  publishNotReadyAddresses: true
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
# For an ingress and for HTTP clients, which do not try another broker by themselves.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}-ready
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
# Gives each broker a name of its own, also while it starts: the others must find it to begin.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "millrace.name" . }}-nodes
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "millrace.selector" . | nindent 4 }}
  ports: [{ name: ws, port: 9092, targetPort: ws }]
