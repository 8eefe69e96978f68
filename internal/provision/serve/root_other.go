//go:build !linux

package serve

import (
	"errors"
	"net/netip"
)

var errSystem = errors.New("gen serve runs only on Linux: use a Linux computer in the machines' network, or a virtual machine " +
	"that is bridged to it")

// ActAsUser says that this system cannot serve.
func ActAsUser() (string, error) { return "", errSystem }

// Open says that this system cannot serve.
func Open(Link) (*Ports, error) { return nil, errSystem }

func neighbour(string, netip.Addr) string { return "" }
