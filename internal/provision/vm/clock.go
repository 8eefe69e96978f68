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

// AddClockSyncService adds a systemd service to the spec that corrects a VM's clock after the host has been suspended.
// chrony steps the clock only at startup, and systemd-timesyncd polls only about twice an hour.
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
