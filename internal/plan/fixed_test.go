package plan

import (
	"strings"
	"testing"
)

// A spec is rejected if its controlPlaneEndpoint is another IP address than its virtualIP.
func TestChangedVirtualIPIsNotFixedWithAnEndpoint(t *testing.T) {
	was := ControlPlaneSettings{endpointKey: "10.20.0.10:6443", "virtualIP": "10.20.0.10"}
	is := ControlPlaneSettings{endpointKey: "10.20.0.9:6443", "virtualIP": "10.20.0.9"}
	got := ImmutableSettingRefusals(was, is)
	if len(got) != 1 || !strings.Contains(got[0].Message, "; restore the previous virtualIP") {
		t.Errorf("got %+v, want one refusal that advises to restore virtualIP", got)
	}
}
