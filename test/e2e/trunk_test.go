//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
)

// The worker is a whole machine whose addresses of both families are on a VLAN, on a bond of two cards. Pods and a service answer by
// both families across the machines, also after a restart of the worker, and when one of its cards has lost its cable.
func TestDebian12VM_DualStackTrunk(t *testing.T) {
	spec := parse(t, withRecipes(t, debian, ""))
	remove(t, spec["spec"], "images") // the whole machine has them already
	c := withBothFamilies(t, spec, `
network: {gateway: "10.77.0.1,fd00:77::1"}
nodes:
  - {name: k8s-master, role: control-plane, address: "10.77.0.130,fd00:77::130"}
  - name: k8s-node1
    role: worker
    address: "`+address+`,fd00:77::140"
    system: {ntp: {servers: [10.77.0.1]}}
    users: [{name: reader, sshAuthorizedKeys: [`+placeholder+`]}]
    network:
      interface: bond0.77
      bonds: {bond0: {interfaces: [enp0s7, enp0s8], parameters: {mode: active-backup}}}
      vlans: {bond0.77: {id: 77, link: bond0}}`)
	v := newVM(c, "k8s-node1")
	v.letIn()
	v.more = trunk(t, 77, 7, 8)
	serveTime(t, gateway)
	c.boot("k8s-master")
	v.boot()
	v.done()
	c.carriesBothFamilies(patience, v.reboot)

	const active = "cat /sys/class/net/bond0/bonding/active_slave"
	card := strings.TrimSpace(v.tell(active))
	defer v.order("set_link " + card + " off").Close()
	c.wait(soon, "the other card takes over", func() string {
		if strings.TrimSpace(v.tell(active)) == card {
			return card + " is still active"
		}
		return ""
	})
	c.wait(soon, "both families are carried by the other card", c.notCarried)
}

// trunk plays a switch whose ports carry the machines' network with the tag of a VLAN, and nothing without it. The host's kernel may
// have no VLANs. It returns QEMU's arguments for a card in each of some slots. QEMU sends and takes each frame as a packet of UDP.
func trunk(t testing.TB, vlan byte, slots ...int) (qemu []string) {
	t.Helper()
	const tagAt = 12 // behind the two addresses of a frame
	tag := []byte{0x81, 0, 0, vlan}
	network := tap(t, "trunk")
	ports, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { ports.Close() })
	var cards []*net.UDPAddr
	for _, slot := range slots {
		card := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7700 + slot}
		cards = append(cards, card)
		qemu = append(qemu, "-netdev", fmt.Sprintf("socket,id=enp0s%d,udp=%s,localaddr=%s", slot, ports.LocalAddr(), card),
			"-device", fmt.Sprintf("virtio-net-pci,netdev=enp0s%[1]d,addr=%[1]d,mac=52:54:00:77:01:%02[1]d,romfile=", slot))
	}
	// A frame that cannot be written is lost, as in every switch.
	go relay(ports.Read, func(frame []byte) {
		if len(frame) > tagAt && bytes.HasPrefix(frame[tagAt:], tag) {
			_, _ = network.Write(slices.Delete(frame, tagAt, tagAt+len(tag)))
		}
	})
	go relay(network.Read, func(frame []byte) {
		frame = slices.Insert(frame, tagAt, tag...)
		for _, card := range cards {
			_, _ = ports.WriteToUDP(frame, card)
		}
	})
	return qemu
}

// relay passes on each frame until its source is closed.
func relay(read func([]byte) (int, error), pass func([]byte)) {
	frame := make([]byte, 1<<16)
	for {
		n, err := read(frame)
		if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrClosed) {
			return
		}
		if err == nil {
			pass(frame[:n])
		}
	}
}

// tap returns a port of the bridge, from which frames are read and to which they are written.
func tap(t testing.TB, name string) *os.File {
	t.Helper()
	port := openTap(t, name)
	t.Cleanup(func() { port.Close() })
	run(t, "ip", "link", "set", name, "master", bridge, "up")
	return port
}
