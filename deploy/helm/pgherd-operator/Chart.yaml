# The chart of the operator. deploy/kubernetes/operator.yaml is made from it.
apiVersion: v2
name: pgherd-operator
description: Manages PostgreSQL clusters with automatic failover, as PostgresCluster and PostgresBackup resources.
type: application
version: 0.4.0
appVersion: 0.4.0
keywords: [postgresql, high-availability, operator]
