//go:build !linux

package serve

import (
	"errors"
	"net/netip"
)

var errUnsupportedOS = errors.New("gen serve runs only on Linux: use a Linux computer in the machines' network, or a virtual machine " +
	"that is bridged to it")

// SwitchToSudoUser always fails, because gen serve runs only on Linux.
func SwitchToSudoUser() (string, error) { return "", errUnsupportedOS }

// OpenPorts always fails, because gen serve runs only on Linux.
func OpenPorts(Link) (*Ports, error) { return nil, errUnsupportedOS }

func lookupNeighborMAC(string, netip.Addr) string { return "" }
