package vm

// isolatesPods reports whether the gateway keeps pods off the host's network. A restored cluster has the Secrets of its
// backup.
func (s *clusterState) isolatesPods() bool {
	return (s.PrivateAddons || s.Restore != RestoreInfo{}) && !s.RealNetwork
}

// IsReadyForCredentials reports whether the machines' pods are isolated, or the user has chosen that they are not.
func (c *Cluster) IsReadyForCredentials() bool {
	s, _ := c.readSavedState() // an unreadable state counts as not ready
	return s.isolatesPods() || s.RealNetwork
}

// AllowsRealNetwork reports whether the user has chosen that production's credentials may reach real servers.
func (c *Cluster) AllowsRealNetwork() bool {
	s, _ := c.readSavedState() // an unreadable state allows nothing
	return s.RealNetwork
}

// AllowsHostNetwork reports whether the user has chosen that the machines' hostNetwork pods may reach real servers.
func (c *Cluster) AllowsHostNetwork() bool {
	s, _ := c.readSavedState() // an unreadable state allows nothing
	return s.RealNetwork || s.RealHostNetwork
}

func (s *upOperation) reportPodIsolation() {
	if !s.state.isolatesPods() {
		return
	}
	holds := "private add-on values"
	if s.state.Restore != (RestoreInfo{}) {
		holds = "the backup's Secrets"
	}
	s.Print("the cluster has " + holds + ", so pods without hostNetwork reach nothing outside it; " +
		s.Command("up", "-real-network") + " lets them change real servers")
}
