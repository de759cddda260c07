# Resources and backup credentials. Create the Secret seq-prod-backup with the keys AWS_REGION, AWS_ACCESS_KEY_ID and
# AWS_SECRET_ACCESS_KEY. Container 0 is the sequencer, and container 1 is `tools`, which restores backups.
- op: replace
  path: /spec/template/spec/containers/0/resources
  value: { requests: { cpu: '1', memory: 4Gi }, limits: { memory: 4Gi } }
- op: add
  path: /spec/template/spec/containers/0/envFrom/-
  value: { secretRef: { name: seq-prod-backup } }
- op: add
  path: /spec/template/spec/containers/1/envFrom/-
  value: { secretRef: { name: seq-prod-backup } }
