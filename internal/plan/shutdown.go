package plan

import (
	"fmt"
	"math"
	"time"

	"muster/internal/decode"
)

// planGracefulShutdown makes systemd-logind wait for the kubelet's shutdown grace period. The kubelet writes such a
// drop-in itself, 99-kubelet.conf. On Debian and Ubuntu, however, unattended-upgrades ships a drop-in that sorts later
// and allows only 30 seconds.
func (m *machine) planGracefulShutdown() {
	period := m.shutdownGracePeriod()
	if period <= 0 || m.profile.Packages.Manager.V != "apt" {
		return
	}
	m.addText("/etc/systemd/logind.conf.d/zz-muster.conf", fmt.Sprintf("[Login]\nInhibitDelayMaxSec=%.0f\n", math.Ceil(period.Seconds())),
		m.Kubernetes.Kubelet.At)
}

// shutdownGracePeriod returns how long the kubelet gives pods to terminate when the machine shuts down.
func (m *machine) shutdownGracePeriod() time.Duration {
	text, _ := m.Cluster.KubeletSetting(m.Target, "shutdownGracePeriod").V.(string)
	period, _ := time.ParseDuration(text) // validation rejects invalid durations
	steps, _ := m.Cluster.KubeletSetting(m.Target, "shutdownGracePeriodByPodPriority").V.([]any)
	for _, step := range steps {
		seconds, _ := decode.Inside(step, "shutdownGracePeriodSeconds").(int64)
		period += time.Duration(seconds) * time.Second
	}
	return period
}
