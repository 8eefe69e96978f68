package templates

// MissingNICsTemplate is the file of MissingNICs. A machine cannot fetch it, because it is for one without a network.
const MissingNICsTemplate = "scripts/missing-nics.sh"

// MissingNICs returns the script that says which NICs of the spec a machine lacks.
func MissingNICs() []byte { return embedded(MissingNICsTemplate) }
