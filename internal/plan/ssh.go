package plan

import (
	"fmt"
	"slices"

	"muster/internal/node"
	"muster/internal/spec"
)

// otherSSHPorts returns the spec's ports of SSH, without 22. Firewalls let that one in anyway.
func (m *machine) otherSSHPorts() (ports []int) {
	for _, port := range m.SSHPorts(m.contentsOf) {
		if port.Number != 22 {
			ports = append(ports, port.Number)
		}
	}
	return ports
}

// sshOpenings returns otherSSHPorts as PORT/PROTOCOL.
func (m *machine) sshOpenings() (openings []string) {
	for _, port := range m.otherSSHPorts() {
		openings = append(openings, fmt.Sprintf("%d/tcp", port))
	}
	return openings
}

// planSSHSocket gives the ports of sshd's configuration to the socket that listens in its place, unless the spec takes
// care of that socket.
func (m *machine) planSSHSocket() {
	socket := m.profile.SSHSocket.V
	if socket == "" || len(m.otherSSHPorts()) == 0 {
		return
	}
	ports := m.SSHPorts(m.contentsOf)
	if slices.ContainsFunc(ports, func(p spec.SSHPort) bool { return p.OfSocket }) {
		return
	}
	text := "[Socket]\nListenStream=\n"
	for _, port := range ports {
		text += fmt.Sprintf("ListenStream=%d\n", port.Number)
	}
	m.addUnit(node.Unit{Name: socket, DropIns: []node.DropIn{{Name: "20-muster-ports.conf", Contents: text}}, At: ports[0].At})
}
