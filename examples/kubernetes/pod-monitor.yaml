# Add a line `TOKEN metrics` to the token file, and put that token into the Secret seq-prod-metrics.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: seq-prod }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: seq, app.kubernetes.io/instance: seq-prod }
  # The alerts select job="seq".
  jobLabel: app.kubernetes.io/name
  podMetricsEndpoints:
    - port: http
      interval: 15s
      authorization:
        credentials: { name: seq-prod-metrics, key: token }
