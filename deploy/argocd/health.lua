-- Health of an XmppCluster for Argo CD: see docs/how-to/gitops.md. The operator decides it in the condition Healthy.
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
local function having(name, value)
  return found[name] and found[name].status == value and found[name]
end
local trouble = having("Reconciled", "False") or having("Degraded", "True")
local health = found.Healthy or {
  status = trouble and "False" or having("Ready", "True") and "True" or "Unknown",
  reason = (found.Progressing or {}).reason,
  message = (trouble or found.Ready or {}).message,
}

local suspended = health.status ~= "False" and (health.reason == "Hibernated" or health.reason == "Paused")
local words = { True = "Healthy", False = "Degraded", Unknown = "Progressing" }
return { status = suspended and "Suspended" or words[health.status], message = health.message }
