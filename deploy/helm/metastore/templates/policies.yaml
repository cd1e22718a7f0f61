apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "metastore.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "metastore.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2381 }]
    - ports: [{ port: 2380 }]
      from:
        - podSelector:
            matchLabels:
              {{- include "metastore.selector" . | nindent 14 }}
