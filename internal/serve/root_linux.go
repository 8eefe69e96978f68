package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// ActAsUser makes gen the user who ran sudo, so that it reads and writes that user's files. Only Open takes root back.
// It returns the user's name, or "" if gen stays who it is.
func ActAsUser() (string, error) {
	uid, errUser := strconv.Atoi(os.Getenv("SUDO_UID"))
	gid, errGroup := strconv.Atoi(os.Getenv("SUDO_GID"))
	if os.Geteuid() != 0 || errUser != nil || errGroup != nil || uid == 0 {
		return "", nil
	}
	name, home, groups := os.Getenv("SUDO_USER"), os.Getenv("SUDO_HOME"), []int{gid}
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil { // without cgo it finds no users of LDAP
		name, home = u.Username, u.HomeDir
		ids, _ := u.GroupIds() // the first group is enough for the user's own files
		for _, id := range ids {
			if number, err := strconv.Atoi(id); err == nil {
				groups = append(groups, number)
			}
		}
	}
	if info, err := os.Stat(os.Getenv("HOME")); err == nil && int(info.Sys().(*syscall.Stat_t).Uid) == uid { // sudo -E has kept it
		home = os.Getenv("HOME")
	}
	err := errors.Join(os.Setenv("HOME", home), syscall.Setgroups(groups), syscall.Setresgid(gid, gid, gid), syscall.Setresuid(uid, uid, 0))
	if err != nil {
		return "", fmt.Errorf("cannot become the user who ran sudo: %w", err)
	}
	return name, nil
}

// Open opens the ports, and then gives root up for good if ActAsUser has put it aside.
func Open(l Link) (_ *Ports, err error) {
	uid, ports := os.Geteuid(), &Ports{}
	_ = syscall.Setresuid(-1, 0, -1) // without sudo this fails, and a capability may do
	defer func() {
		if err = errors.Join(err, syscall.Setresuid(uid, uid, uid)); err != nil {
			ports.Close()
		}
	}()
	at := func(port uint16) string { return netip.AddrPortFrom(l.Address.Addr(), port).String() }
	ctx, alone, shared := context.Background(), onDevice(l.Name, false), onDevice(l.Name, true)
	// This socket gets only broadcasts, so it takes nothing away from a DHCP server on this computer.
	if ports.DHCP, err = shared.ListenPacket(ctx, "udp4", "255.255.255.255:67"); err == nil {
		ports.PXE, err = alone.ListenPacket(ctx, "udp4", at(4011))
	}
	if err == nil {
		ports.TFTP, err = alone.ListenPacket(ctx, "udp4", at(69))
	}
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%w: stop the program that has this port, such as dnsmasq or another gen serve; sudo ss -lunp names it", err)
	}
	if err == nil {
		ports.HTTP, err = alone.Listen(ctx, "tcp4", at(l.Port))
	}
	if err == nil {
		ports.Page, err = net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", l.Port))
	}
	if errors.Is(err, syscall.EADDRINUSE) {
		err = fmt.Errorf("%w: name another port with -port", err)
	}
	return ports, err
}

func onDevice(name string, shared bool) *net.ListenConfig {
	return &net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		errControl := c.Control(func(fd uintptr) {
			if err = syscall.BindToDevice(int(fd), name); err == nil && shared {
				err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
			}
		})
		return errors.Join(errControl, err)
	}}
}

func neighbour(device string, ip netip.Addr) string {
	table, _ := os.ReadFile("/proc/net/arp") // then no machine is known
	return inARPTable(string(table), device, ip)
}

// inARPTable finds an IP address in the text of /proc/net/arp.
func inARPTable(table, device string, ip netip.Addr) string {
	const incomplete = "0x0"
	wanted := ip.String()
	for line := range strings.Lines(table) {
		if f := strings.Fields(line); len(f) == 6 && f[0] == wanted && f[5] == device && f[2] != incomplete {
			return f[3]
		}
	}
	return ""
}
