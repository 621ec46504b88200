-- Health of an XmppCluster for Argo CD: the value of `resource.customizations.health.xmppcluster.dev_XmppCluster` in the ConfigMap
-- argocd-cm. docs/how-to/monitoring.md says more.
local status = obj.status or {}
local found = {}
for _, condition in ipairs(status.conditions or {}) do
  found[condition.type] = condition
end

local function health(word, condition, otherwise)
  local told = found[condition]
  return { status = word, message = told and told.message or otherwise }
end
local function is(condition, wanted)
  return found[condition] ~= nil and found[condition].status == wanted
end

if status.observedGeneration == nil then
  return health("Progressing", "Ready", "no operator has observed this resource")
end
if status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "the operator has not observed the last change yet" }
end
if is("Reconciled", "False") and found["Reconciled"].reason ~= "Paused" then
  return health("Degraded", "Reconciled")
end
if is("Degraded", "True") then
  return health("Degraded", "Degraded")
end
for _, backups in ipairs({ "BackupsReady", "BackupsVerified" }) do
  if is(backups, "False") and not obj.spec.hibernated then
    return health("Degraded", backups)
  end
end
if obj.spec.paused then
  return { status = "Suspended", message = "spec.paused is true" }
end
if obj.spec.hibernated then
  return { status = "Suspended", message = "spec.hibernated is true" }
end
if is("Ready", "True") then
  return health("Healthy", "Ready")
end
return health("Progressing", "Ready", "the cluster starts")
