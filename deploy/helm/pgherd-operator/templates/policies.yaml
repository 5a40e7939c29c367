{{- /* `helm upgrade --reuse-values` from a release without the key `policies` leaves it unset. */ -}}
{{- if and .Values.crds (ne (toString .Values.policies) "false") (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
# A member writes only the records of its own cluster. A Role cannot say so, because leases have generated names.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pgherd-members
  labels:
    {{- include "pgherd-operator.policyLabels" . | nindent 4 }}
spec:
  # A fault in this policy must hold up neither a failover nor other applications.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE, DELETE], resources: [configmaps]}
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods, pods/status]}
  matchConditions:
    # The Role of confined members names a pod that cannot exist. With their ServiceAccounts as parameters, each write would be
    # evaluated once for every cluster of the namespace.
    - name: by-a-confined-member
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':') &&
        authorizer.group('').resource('pods').subresource('eviction').namespace(request.namespace).name('pgherd:confined').check('create').allowed() &&
        !authorizer.group('').resource('pods').subresource('eviction').namespace(request.namespace).check('create').allowed()
  variables:
    - {name: cluster, expression: "request.userInfo.username.split(':')[3]"}
    - {name: versions, expression: "[oldObject, object].filter(one, one != null)"}
    - {name: scopes, expression: "variables.versions.map(one, one.metadata.?labels[?'cluster-name'].orValue(''))"}
    - {name: filled, expression: "variables.versions.map(one, has(one.data) || has(one.binaryData))"}
  validations:
    - expression: >-
        request.resource.resource != 'configmaps' ||
        variables.versions[0].metadata.name.matches('^' + variables.cluster + '-([a-z0-9]+|(lease|r-.+)-[0-9a-f]{16})$')
      message: a member of a pgherd cluster can write only the records of that cluster
      reason: Forbidden
    # A record that has lost its label gets it back.
    - expression: >-
        variables.scopes[size(variables.scopes) - 1] == variables.cluster &&
        (variables.scopes[0] == variables.cluster || (variables.scopes[0] == '' && !variables.filled[0]))
      message: a member of a pgherd cluster can write only objects with the label cluster-name of that cluster
      reason: Forbidden
    - expression: "!(true in variables.filled) || (oldObject != null && variables.filled[0])"
      message: a member of a pgherd cluster cannot put data into a ConfigMap
      reason: Forbidden
    - expression: "variables.versions.all(one, !one.metadata.?labels[?'pgherd.dev/gateway'].hasValue())"
      message: a member of a pgherd cluster cannot have the label of a gateway
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pgherd-members
  labels:
    {{- include "pgherd-operator.policyLabels" . | nindent 4 }}
spec:
  policyName: pgherd-members
  validationActions: [Deny]
---
# Nobody gets a Secret through a PostgresCluster who could not get it without one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pgherd-secrets
  labels:
    {{- include "pgherd-operator.policyLabels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  paramKind: {apiVersion: v1, kind: ServiceAccount}
  matchConstraints:
    resourceRules:
      - {apiGroups: [pgherd.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [postgresclusters]}
  matchConditions:
    # A cluster has no image in its status, and no ServiceAccount, until the operator has accepted its spec.
    - name: new-or-confined-and-may-not-create-pods
      expression: >-
        (params == null ? oldObject == null || !oldObject.?status.?image.hasValue() : params.metadata.name == object.metadata.name) &&
        !authorizer.group('').resource('pods').namespace(request.namespace).check('create').allowed()
  variables:
    # Of the new spec and the old one: the sections, and in each the values that name Secrets or can do so.
    - name: references
      expression: >-
        [object, oldObject].filter(one, one != null).map(one, one.spec).map(spec,
          ([dyn(spec), dyn(spec.?backup.?origin.?repository.orValue({}))] +
            ['gateway', 'import', 'ldap', 'site', 'tls'].filter(key, key in spec).map(key, spec[key]) +
            spec.?users.orValue({}).map(name, spec.users[name]) +
            spec.?backup.?repositories.orValue({}).map(name, spec.backup.repositories[name]))
          .filter(section, section != null)
          .map(section, section.filter(key, key.endsWith('SecretRef') || key in ['secretName', 'imagePullSecrets', 'podTemplate'])
                               .map(key, section[key]).filter(value, value != [] && value != {}))
          .filter(values, size(values) > 0))
  validations:
    - expression: >-
        variables.references[0].all(values, values.all(value, oldObject != null && variables.references[1].exists(old, value in old)))
      message: only those who may create pods in this namespace can name a Secret or a podTemplate in a PostgresCluster
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pgherd-secrets-of-new-clusters
  labels:
    {{- include "pgherd-operator.policyLabels" . | nindent 4 }}
spec:
  policyName: pgherd-secrets
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pgherd-secrets
  labels:
    {{- include "pgherd-operator.policyLabels" . | nindent 4 }}
spec:
  policyName: pgherd-secrets
  validationActions: [Deny]
  paramRef: {selector: {matchLabels: {pgherd.dev/confined: "true"}}, parameterNotFoundAction: Allow}
{{- end }}
