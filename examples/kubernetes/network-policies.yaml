# Only the sequencers' pods reach Redis.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: seq-prod-nodes }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: redis, app.kubernetes.io/instance: seq-prod }
  ingress:
    - ports: [{ port: redis }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: seq, app.kubernetes.io/instance: seq-prod }
---
# The sequencers accept each other, pods with the label seq-client=prod, and the namespace `monitoring`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: seq-prod }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: seq, app.kubernetes.io/instance: seq-prod }
  ingress:
    - ports: [{ port: http }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: seq, app.kubernetes.io/instance: seq-prod }
        - podSelector:
            matchLabels: { seq-client: prod }
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
