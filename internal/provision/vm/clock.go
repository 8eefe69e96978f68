package vm

import (
	_ "embed"

	"muster/internal/spec"
)

//go:embed clock.sh
var clockScript string

const (
	clockScriptPath = "/etc/muster-host-clock.sh"
	clockUnitName   = "muster-host-clock.service"

	clockUnitContents = `[Unit]
Description=Muster: set the clock after the host has slept
ConditionPathExists=/sys/class/rtc/rtc0

[Service]
ExecStart=/bin/sh ` + clockScriptPath + `

[Install]
WantedBy=multi-user.target
`
)

// AddClockSyncService adds a service to a spec that sets the clock after the host has slept. chrony steps the clock only
// at its start, and systemd-timesyncd asks about twice an hour.
func AddClockSyncService(cluster *spec.Cluster) {
	s := &cluster.Spec
	s.Files.Items = append(s.Files.Items,
		spec.File{Path: newSpecValue(clockScriptPath), Mode: newSpecValue("0644"), Contents: newSpecValue(clockScript)})
	s.Files.Set = true
	s.Units.Items = append(s.Units.Items,
		spec.Unit{Name: newSpecValue(clockUnitName), Contents: newSpecValue(clockUnitContents), Enabled: newSpecValue(true)})
	s.Units.Set = true
}

func newSpecValue[T any](v T) spec.Value[T] { return spec.Value[T]{V: v, Set: true} }
