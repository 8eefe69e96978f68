package templates

// PlanWipeScript returns the shell function plan_wipe, which depends on ApplyCalls. It is separate because few runs
// need it.
func PlanWipeScript() []byte { return textOf(compactTemplateLines("scripts/wipe-paths.sh")) }
