# For clients: routes to ready members only.
apiVersion: v1
kind: Service
metadata:
  {{- include "metastore.metadata" (list . "") | nindent 2 }}
spec:
  selector:
    {{- include "metastore.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
# Gives each member a host name, even before it is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "metastore.metadata" (list . "-members") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "metastore.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
