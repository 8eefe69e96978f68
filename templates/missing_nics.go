package templates

// MissingNICsTemplate is the file of MissingNICsScript. A machine cannot fetch it, because it is for one without a network.
const MissingNICsTemplate = "scripts/missing-nics.sh"

// MissingNICsScript returns the script that says which NICs of the spec a machine lacks.
func MissingNICsScript() []byte { return embedded(MissingNICsTemplate) }
