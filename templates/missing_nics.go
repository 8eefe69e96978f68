package templates

// MissingNICsTemplate is the template of MissingNICsScript. The script is never downloaded, because it must work on a
// machine without a network.
const MissingNICsTemplate = "scripts/missing-nics.sh"

// MissingNICsScript returns the script that reports which of the spec's NICs a machine lacks.
func MissingNICsScript() []byte { return embedded(MissingNICsTemplate) }
