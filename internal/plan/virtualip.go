package plan

import (
	"cmp"
	"fmt"
	"net"
	"path"
	"strconv"
	"strings"

	"muster/internal/node"
	"muster/templates"
)

// keepalivedName is the name of keepalived's binary, service and package. keepalived moves kubernetes.virtualIP
// between the control planes.
const (
	keepalivedName = "keepalived"
	// KeepalivedConfigFile is keepalived's main configuration, which lists all control planes.
	KeepalivedConfigFile = "/etc/keepalived/keepalived.conf"
	// keepalivedNICFile is an included file that names the NIC with the machine's IP address. It is rewritten at each
	// start of keepalived.
	keepalivedNICFile = "/etc/keepalived/muster-card.conf"
	// keepalivedSysextFile is the path of keepalived's system extension if the binary is only copied out of it.
	// systemd does not activate extensions in this directory.
	keepalivedSysextFile = "/var/lib/muster/keepalived.raw"
)

// hasVirtualIP reports whether the machine runs keepalived, and so may hold kubernetes.virtualIP.
func (m *machine) hasVirtualIP() bool {
	return m.IsControlPlane() && m.Cluster.Spec.Kubernetes.VirtualIP.Set
}

// unpacksKeepalived reports whether the keepalived binary is copied out of its system extension. The extension has no
// SELinux labels, so merging it over /usr/bin and /usr/lib would lock confined processes out of those directories.
func (m *machine) unpacksKeepalived() bool {
	return m.isSELinuxEnforcing(m.Target) && !m.profile.Packages.Manager.Set && !m.Packages.Preinstalled.V
}

// vrrpProtocolNumber is the IP protocol number of VRRP, which keepalived uses. firewalld 0.6 does not know the
// protocol by name.
const vrrpProtocolNumber = "112"

// vrrpPeerIPs returns the IP addresses from which the machine accepts VRRP packets, or nil if it does not run
// keepalived.
func (m *machine) vrrpPeerIPs() []string {
	if !m.hasVirtualIP() {
		return nil
	}
	var senders []string
	for _, n := range m.names.controlPlanes {
		senders = append(senders, n.Address.V.String())
	}
	return senders
}

// countOldKeepalivedNodes counts the control planes with keepalived older than 1.3.6. Those releases compute VRRPv3
// checksums differently from later releases. They also include the previous checksum in the next, so only the first,
// third and fifth peer get a valid one. Source: vrrp_send_adv of 1.3.5.
func (m *machine) countOldKeepalivedNodes() (count int) {
	for _, t := range m.targets {
		if t.IsControlPlane() && m.Profiles[t.Profile.V].LacksVRRP3.V {
			count++
		}
	}
	return count
}

// planVirtualIP writes keepalived's configuration.
//
//   - Peers use unicast, so that clusters in the same network do not interfere.
//   - A machine leaves the election while its API server is down and another is up. The VIP therefore follows the API
//     servers, including the first one of a new cluster. While no API server is up, one machine still holds the VIP.
//   - nopreempt keeps the VIP on a machine until that machine fails.
//   - The check script limits its own run time. A short keepalived timeout would treat busy machines as failed, and
//     leave the VIP unassigned.
//
// Leaving the election (state FAULT) moves the VIP two seconds faster than weighted priorities do.
func (m *machine) planVirtualIP() {
	if !m.hasVirtualIP() {
		return
	}
	k, script := m.Cluster.Spec.Kubernetes, path.Join(m.profile.Paths.Scripts.V, "virtual-ip.sh")
	var peers, servers []string
	priority := 0
	for i, n := range m.names.controlPlanes {
		if n.Name.V == m.Name.V {
			// Equal priorities would let two machines take over at once. Appending control planes to the spec does not
			// change the priorities of the existing ones.
			priority = max(240-20*i, 1)
			continue
		}
		peers = append(peers, n.Address.V.String())
		servers = append(servers, net.JoinHostPort(n.Address.V.String(), strconv.Itoa(m.Kubernetes.APIServer.BindPort.V)))
	}
	// Without a peer, keepalived would use multicast. Only the VIP's holder sends adverts, so adverts to the VIP stay
	// on the machine. Adverts to 127.0.0.1 are blocked by the kubelet's firewall rule, and keepalived 2 logs each
	// failure.
	if len(peers) == 0 && m.countOldKeepalivedNodes() == 0 {
		peers = []string{k.VirtualIP.V.String()}
	} else if len(peers) == 0 {
		peers = []string{"127.0.0.1"}
	}
	version := 3
	interval := "0.5"
	between := "\n    "
	switch old := m.countOldKeepalivedNodes(); {
	case old == len(m.names.controlPlanes):
		between += "127.0.0.1" + between // every second advert has a wrong checksum, so send those to localhost
	case old > 0:
		version, interval = 2, "1" // VRRPv2 supports only whole seconds
	}
	// keepalived 2.3 and later skips the check script if a directory in the executable's path is a symlink, such as
	// /bin, or /opt on Fedora CoreOS. Source: check_security in lib/notify.c of 2.3.3.
	check := strings.Join(append([]string{"/usr/bin/bash", script, "check", m.names.endpointPort}, servers...), " ")
	text := fmt.Sprintf(`global_defs {
  vrrp_version %d
  vrrp_check_unicast_src
  enable_script_security
  script_user root
}
vrrp_script api {
  script "%s"
  interval 1
  timeout 60
  fall 1
  rise 1
}
vrrp_instance api {
  include %s
  state BACKUP
  nopreempt
  virtual_router_id 51
  priority %d
  advert_int %s
  garp_master_refresh 10
  unicast_src_ip %s
  unicast_peer {
    %s
  }
  virtual_ipaddress {
    %s/32
  }
  track_script {
    api
  }
}
`, version, check, keepalivedNICFile, priority, interval, m.Node.Address.V, strings.Join(peers, between), k.VirtualIP.V)
	m.addText(KeepalivedConfigFile, text, k.VirtualIP.At)
	m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.VirtualIP(), Template: "scripts/virtual-ip.sh", At: k.VirtualIP.At})
	start, arguments := "", []string{m.Node.Address.V.String(), keepalivedNICFile, k.VirtualIP.V.String()}
	if !m.profile.Packages.Manager.Set {
		program := "/usr/bin/keepalived"
		if m.unpacksKeepalived() {
			program = path.Join(cmp.Or(m.profile.Paths.Bin.V, "/usr/local/bin"), keepalivedName)
			arguments = append(arguments, keepalivedSysextFile, program)
		}
		// The extension's unit runs keepalived in the background, and its drop-in applies to any unit of this name.
		// Override both.
		start = "Type=simple\nExecStart=\nExecStart=" + program + " --dont-fork\n"
		m.addUnit(node.Unit{Name: keepalivedName + ".service", At: k.VirtualIP.At, Contents: `[Unit]
Description=keepalived, which gives a control plane the address of the API
Wants=network-online.target
After=network-online.target

[Service]
ExecReload=/bin/kill -HUP $MAINPID

[Install]
WantedBy=multi-user.target
`})
	}
	m.addUnit(node.Unit{Name: keepalivedName + ".service", At: k.VirtualIP.At, DropIns: []node.DropIn{{
		Name: "20-muster.conf", Contents: fmt.Sprintf(`[Service]
%sExecStartPre=/bin/bash %s start %s
Restart=always
RestartSec=1
StartLimitInterval=0
`, start, script, strings.Join(arguments, " "))}}})
}
