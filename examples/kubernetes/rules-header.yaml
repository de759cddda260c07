apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: seq-prod }
spec:
