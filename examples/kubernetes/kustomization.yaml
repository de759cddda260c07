# An example overlay for the context `prod` (docs/KUBERNETES.md). Copy this folder, and remove what you do not need.
# Print seq.yaml into the folder, and then run:
#
#   (cat rules-header.yaml; seq alerts print -c prod | sed 's/^/  /') > rules.yaml
#   kubectl apply -k .
#
# The pods' DNS names contain the namespace, so it must be the same here and in `seq service print --namespace`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default
resources:
  - seq.yaml
  - network-policies.yaml
  # These two need the Prometheus Operator.
  - pod-monitor.yaml
  - rules.yaml
patches:
  - path: sequencers.yaml
    target: { kind: StatefulSet, name: 'seq-prod(-group-.+)?' }
  # The storage class is immutable, so set it before the first install. A store needs a block device, not NFS.
  - target: { kind: StatefulSet }
    patch: |-
      - { op: add, path: /spec/volumeClaimTemplates/0/spec/storageClassName, value: fast-ssd }
