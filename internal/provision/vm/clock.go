package vm

import (
	_ "embed"

	"muster/internal/spec"
)

//go:embed clock.sh
var clockScript string

const (
	clockPath = "/etc/muster-host-clock.sh"
	clockUnit = "muster-host-clock.service"

	clockService = `[Unit]
Description=Muster: set the clock after the host has slept
ConditionPathExists=/sys/class/rtc/rtc0

[Service]
ExecStart=/bin/sh ` + clockPath + `

[Install]
WantedBy=multi-user.target
`
)

// FollowHostClock adds a service to a spec that sets the clock after the host has slept. chrony steps the clock only
// at its start, and systemd-timesyncd asks about twice an hour.
func FollowHostClock(cluster *spec.Cluster) {
	s := &cluster.Spec
	s.Files.Items = append(s.Files.Items, spec.File{Path: valueOf(clockPath), Mode: valueOf("0644"), Contents: valueOf(clockScript)})
	s.Files.Set = true
	s.Units.Items = append(s.Units.Items, spec.Unit{Name: valueOf(clockUnit), Contents: valueOf(clockService), Enabled: valueOf(true)})
	s.Units.Set = true
}

func valueOf[T any](v T) spec.Value[T] { return spec.Value[T]{V: v, Set: true} }
