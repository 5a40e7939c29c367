# Limits who can connect to the cluster "shop". Apply it in the cluster's namespace.
#
# Applications are the pods of that namespace with the label shop-client=true. The operator runs in the namespace pgherd-system, and
# Prometheus in the namespace monitoring.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: shop-members
spec:
  podSelector:
    matchLabels: {cluster-name: shop}
  ingress:
    - from:
        - podSelector: {matchLabels: {cluster-name: shop}}
    - from:
        - podSelector: {matchLabels: {pgherd.dev/gateway: shop}}
      ports: [{port: postgresql}, {port: restapi}]
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: pgherd-system}}
          podSelector: {matchLabels: {app.kubernetes.io/name: pgherd-operator}}
      ports: [{port: restapi}]
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
      ports: [{port: restapi}, {port: metrics}, {port: pooler-metrics}]
    # Remove this rule if all applications use the gateway.
    - from:
        - podSelector: {matchLabels: {shop-client: "true"}}
      ports: [{port: postgresql}, {port: pooler}, {port: standby-pooler}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: shop-gateway
spec:
  podSelector:
    matchLabels: {pgherd.dev/gateway: shop}
  ingress:
    - from:
        - podSelector: {matchLabels: {shop-client: "true"}}
        - podSelector: {matchLabels: {pgherd.dev/gateway: shop}}    # for cancel requests
      ports: [{port: gateway}, {port: standby-gateway}]
