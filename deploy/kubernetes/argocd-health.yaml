# Tells Argo CD the health of a PostgresCluster and a PostgresBackup, so that later sync waves wait for them.
#
#   kubectl patch configmap argocd-cm -n argocd --patch-file deploy/kubernetes/argocd-health.yaml
data:
  resource.customizations.health.pgherd.dev_PostgresCluster: |
    -- These do not pass by themselves. Others do, as while a new member is being cloned.
    local failures = {
      InvalidSpec = true, ConfigurationRefused = true, ParameterRefused = true, ApplyFailed = true, NameTaken = true,
      SecretMissing = true, SecretUnusable = true, HibernationNeeded = true, UpgradeNotAllowed = true, UpgradeFailed = true,
      GatewayUnsupported = true, Forbidden = true, RestartNeeded = true, BootstrapFailed = true, VolumesMissing = true, VolumesEmpty = true,
      VolumeLost = true, ResizeFailed = true, CrashLoopBackOff = true, ImagePullBackOff = true, InvalidImageName = true,
      BackupFailing = true, VerifyFailing = true,
    }
    local status = obj.status or {}
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local ready = conditions.Ready
    if ready == nil or ready.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "The operator has not seen this spec yet."}
    end
    local health = "Progressing"
    if ready.status == "True" then
      health = "Healthy"
    elseif ready.status == "Unknown" then
      health = "Unknown"
    elseif ready.reason == "Hibernated" then
      health = "Suspended"
    elseif failures[ready.reason] or failures[conditions.Synced.reason] then
      health = "Degraded"
    elseif status.announced and conditions.Synced.status == "True" and
        (conditions.Available.reason == "NoLeader" or conditions.Available.reason == "NoWrites") then
      -- It has had a primary, and no change is under way.
      health = "Degraded"
    end
    return {status = health, message = ready.message}
  resource.customizations.health.pgherd.dev_PostgresBackup: |
    local phase = (obj.status or {}).phase or "Pending"
    local health = {Completed = "Healthy", Failed = "Degraded"}
    return {status = health[phase] or "Progressing", message = phase}
