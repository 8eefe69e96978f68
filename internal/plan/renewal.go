package plan

import (
	"path"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/templates"
)

// renewalUnitName is the name of the service and the timer that renew certificates.
const renewalUnitName = "muster-renew-certificates"

// waitForFirstBootLine makes a timer's service wait until the first boot has finished, so that the first backup
// includes the add-ons. A step can fail indefinitely in a working cluster, so the wait ends at most 15 minutes after
// kubeadm has finished.
const waitForFirstBootLine = "ExecStartPre=/bin/sh -c 'until [ -e " + templates.SetUp + " ] || " +
	"find /var/lib/muster/init.done /var/lib/muster/join.done -mmin +15 2>/dev/null | grep -q .; do sleep 5; done'"

// planCertificateRenewal makes a control plane renew kubeadm's certificates before they expire. The timer also fires
// soon after each boot, so that a renewal resumes after a power cut. The very first run waits for the first boot to
// finish, and then learns which key the users' copies of admin.conf have. The kubelet starts even if the command in
// its drop-in fails.
//
// Control planes take turns through a Lease, because fixed times would coincide after all machines had been off.
func (m *machine) planCertificateRenewal() {
	k := m.Cluster.Spec.Kubernetes
	if !k.RenewCertificates.V || !m.IsControlPlane() || k.DryRun.V {
		return
	}
	at, script := k.RenewCertificates.At, path.Join(m.profile.Paths.Scripts.V, "renew-certificates.sh")
	m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.RenewCertificatesScript(), Template: templates.RenewalTemplate,
		At: at})
	m.addUnits(renewalUnits(script, at))
}

func renewalUnits(script string, at problem.At) []node.Unit {
	return []node.Unit{{Name: renewalUnitName + ".service", At: at, Contents: `[Unit]
Description=Muster: renew the certificates of this control plane if their end is near
After=muster-prepare.service kubelet.service time-sync.target

[Service]
Type=oneshot
` + waitForFirstBootLine + `
ExecStart=/usr/bin/timeout 1h /bin/bash ` + script + `
LimitCORE=0
`}, {Name: renewalUnitName + ".timer", At: at, Enabled: new(true), Contents: `[Unit]
Description=Muster: look at the certificates of this control plane every hour

[Timer]
OnActiveSec=10s
OnCalendar=hourly
AccuracySec=10s

[Install]
WantedBy=timers.target
`}, {Name: "kubelet.service", At: at, DropIns: []node.DropIn{{Name: "20-muster-certificates.conf",
		Contents: "[Service]\nExecStartPre=-/bin/bash " + script + " finish\n"}}}}
}
