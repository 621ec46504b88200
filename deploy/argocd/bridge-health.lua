-- Health of an XmppBridge for Argo CD: see docs/how-to/gitops.md. The operator decides it in the condition Healthy.
local status = obj.status or {}
local found = {}
for _, condition in ipairs(status.conditions or {}) do
  found[condition.type] = condition
end

if status.observedGeneration == nil or status.observedGeneration ~= obj.metadata.generation then
  local advice = status.observedGeneration == nil and found.Ready and found.Ready.message
  return { status = "Progressing", message = advice or "the operator has not observed the last change yet" }
end

-- Operators before 0.6.0 do not write the condition Healthy.
local health = found.Healthy or found.Ready
local suspended = health.reason == "Hibernated" or health.reason == "Paused" or health.reason == "ClusterPaused"
local words = { True = "Healthy", False = "Degraded", Unknown = "Progressing" }
return { status = suspended and "Suspended" or words[health.status], message = health.message }
