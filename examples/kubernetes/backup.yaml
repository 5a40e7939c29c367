# One backup of the cluster in shop.yaml, which needs a repository in spec.backup for that:
#
#   kubectl apply -f examples/kubernetes/backup.yaml
#   kubectl wait --for=condition=Complete --timeout=1h pgb/before-release
apiVersion: pgherd.dev/v1alpha1
kind: PostgresBackup
metadata:
  name: before-release
spec:
  cluster:
    name: shop
