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

// keepalivedName is the program that moves kubernetes.virtualIP between the control planes, and its package.
const (
	keepalivedName = "keepalived"
	// KeepalivedConfigFile names all control planes.
	KeepalivedConfigFile = "/etc/keepalived/keepalived.conf"
	// keepalivedNICFile is the part that says which network card has the machine's address. It is written at each start.
	keepalivedNICFile = "/etc/keepalived/muster-card.conf"
	// keepalivedSysextFile is the system extension if it is unpacked, in a folder from which systemd takes none into use.
	keepalivedSysextFile = "/var/lib/muster/keepalived.raw"
)

// hasVirtualIP reports whether the machine may get kubernetes.virtualIP.
func (m *machine) hasVirtualIP() bool {
	return m.IsControlPlane() && m.Cluster.Spec.Kubernetes.VirtualIP.Set
}

// unpacksKeepalived reports whether keepalived is copied out of its system extension. The extension has no labels of
// SELinux, and would lie over /usr/bin and /usr/lib, which confined programs then cannot enter.
func (m *machine) unpacksKeepalived() bool {
	return m.isSELinuxEnforcing(m.Target) && !m.profile.Packages.Manager.Set && !m.Packages.Preinstalled.V
}

// vrrpProtocolNumber is the IP protocol of keepalived's messages. firewalld 0.6 knows it by its number only.
const vrrpProtocolNumber = "112"

// vrrpPeerIPs returns the addresses from which the machine takes keepalived's messages, or none if it has no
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

// countOldKeepalivedNodes returns how many control planes have keepalived before 1.3.6. With version 3 of VRRP its
// checksums are not those of
// later releases. And it computes each over the one before, so that only its first, third and fifth peer get a right one. Source:
// vrrp_send_adv of 1.3.5.
func (m *machine) countOldKeepalivedNodes() (count int) {
	for _, t := range m.targets {
		if t.IsControlPlane() && m.Profiles[t.Profile.V].LacksVRRP3.V {
			count++
		}
	}
	return count
}

// planVirtualIP writes keepalived's configuration. The machines talk to each other by unicast, so that clusters in one network do not
// meet. A machine takes no part while its API server does not answer and another one does. So the address follows the API servers,
// also to the first one of a new cluster. As long as none answers, one machine has it all the same. nopreempt leaves the address where it
// is until its machine fails. The script ends by itself: a short timeout would take busy machines for ones without an API server, and then
// nobody has the address.
func (m *machine) planVirtualIP() {
	if !m.hasVirtualIP() {
		return
	}
	k, script := m.Cluster.Spec.Kubernetes, path.Join(m.profile.Paths.Scripts.V, "virtual-ip.sh")
	var peers, servers []string
	priority := 0
	for i, n := range m.names.controlPlanes {
		if n.Name.V == m.Name.V {
			// Equal priorities would let two machines take over at once. The first ones stay the same when control planes are added.
			priority = max(240-20*i, 1)
			continue
		}
		peers = append(peers, n.Address.V.String())
		servers = append(servers, net.JoinHostPort(n.Address.V.String(), strconv.Itoa(m.Kubernetes.APIServer.BindPort.V)))
	}
	// Without a peer keepalived would use multicast. Only the VIP's holder sends, so adverts to the VIP stay on the machine.
	// The kubelet's firewall rule blocks those to 127.0.0.1, and keepalived 2 logs each one.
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
		between += "127.0.0.1" + between // every second message has a wrong checksum, and goes to nobody
	case old > 0:
		version, interval = 2, "1" // which has only whole seconds
	}
	// From 2.3 on keepalived runs without the check if a folder in the program's path is a link, as /bin is, and /opt
	// on Fedora CoreOS. Source: check_security in lib/notify.c of 2.3.3.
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
		// The extension's own unit is for keepalived in the background, and a drop-in of the extension for any unit of this name.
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
