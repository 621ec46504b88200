-- Health of an XmppBridge for Argo CD: the value of `resource.customizations.health.xmppcluster.dev_XmppBridge` in the ConfigMap
-- argocd-cm. It ignores the condition Connected, because the bridge's pods may belong to a later sync wave.
local status = obj.status or {}
local ready = { status = "Unknown", message = "no operator has observed this resource" }
for _, condition in ipairs(status.conditions or {}) do
  if condition.type == "Ready" then
    ready = condition
  end
end

if status.observedGeneration ~= nil and status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "the operator has not observed the last change yet" }
end

local by_reason = { ClusterPaused = "Suspended", SecretRevoked = "Progressing" }
local by_status = { True = "Healthy", False = "Degraded", Unknown = "Progressing" }
return { status = by_reason[ready.reason] or by_status[ready.status], message = ready.message }
