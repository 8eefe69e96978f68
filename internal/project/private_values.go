package project

import "muster/internal/decode"

// PrivateValuePredicate returns a function that reports whether a value of the rendered spec comes from a private
// spec file.
func (p *Project) PrivateValuePredicate() func(decode.Part) bool {
	if !p.hasPrivateSpec() {
		return func(decode.Part) bool { return false }
	}
	return p.SpecLayers().PrivateValuePredicate(p.isPrivateSpec)
}
