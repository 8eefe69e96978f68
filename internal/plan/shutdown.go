package plan

import (
	"fmt"
	"math"
	"time"

	"muster/internal/decode"
)

// planGracefulShutdown lets systemd wait for the kubelet when the machine shuts down. The kubelet writes such a file itself, as
// 99-kubelet.conf. On Debian and Ubuntu unattended-upgrades brings another one, which is read later and allows 30 seconds.
func (m *machine) planGracefulShutdown() {
	period := m.shutdownGracePeriod()
	if period <= 0 || m.profile.Packages.Manager.V != "apt" {
		return
	}
	m.addText("/etc/systemd/logind.conf.d/zz-muster.conf", fmt.Sprintf("[Login]\nInhibitDelayMaxSec=%.0f\n", math.Ceil(period.Seconds())),
		m.Kubernetes.Kubelet.At)
}

// shutdownGracePeriod returns how long the kubelet gives pods to end when the machine shuts down.
func (m *machine) shutdownGracePeriod() time.Duration {
	text, _ := m.Cluster.KubeletSetting(m.Target, "shutdownGracePeriod").V.(string)
	period, _ := time.ParseDuration(text) // the rules refuse other texts
	steps, _ := m.Cluster.KubeletSetting(m.Target, "shutdownGracePeriodByPodPriority").V.([]any)
	for _, step := range steps {
		seconds, _ := decode.Inside(step, "shutdownGracePeriodSeconds").(int64)
		period += time.Duration(seconds) * time.Second
	}
	return period
}
