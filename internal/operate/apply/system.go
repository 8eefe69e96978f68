package apply

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/operate/apply/change"
)

// addTimeFileBackups makes the job back up the files that the first boot's time step writes, so that a rollback can
// restore them.
func (j *applyJob) addTimeFileBackups() {
	if !j.HasEffect(change.EffectTime) {
		return
	}
	j.Add("also_kept", "/etc/localtime", "/etc/timezone", change.TimeServersFile)
	for _, config := range j.TimeServiceConfigs() {
		j.Add("also_kept", config, config+".muster-off")
	}
}

func (j *applyJob) addKernelArguments() {
	j.Add("BOOT_LOADER", j.Plan.Profile.BootLoader.V)
	j.Add("arguments_added", j.AddedItems("KERNEL_ARGUMENTS")...)
	j.Add("arguments_dropped", j.RemovedItems("KERNEL_ARGUMENTS")...)
}

// addFirewalldRules adds the firewalld rules to open and to close, in the syntax of firewall-cmd's options.
func (j *applyJob) addFirewalldRules() {
	for _, kind := range []struct{ variable, option string }{
		{"FIREWALL_PORTS", "port="}, {"FIREWALL_PROTOCOLS", "protocol="}, {"FIREWALL_SOURCES", "source="}, {"FIREWALL_RULES", "rich-rule="},
	} {
		for _, item := range j.AddedItems(kind.variable) {
			j.Add("rules_opened", kind.option+item)
		}
		for _, item := range j.RemovedItems(kind.variable) {
			j.Add("rules_closed", kind.option+item)
		}
	}
	for _, port := range j.Conf.List("FIREWALL_PORTS") {
		if slices.ContainsFunc(j.RemovedItems("FIREWALL_PORTS"), parsePortRange(port).overlaps) {
			j.Add("rules_overlapped", "port="+port)
		}
	}
}

type portRange struct {
	first, last int
	protocol    string
}

// parsePortRange parses FIRST[-LAST]/PROTOCOL. It ignores errors, because the spec's rules have validated the text.
func parsePortRange(text string) (p portRange) {
	text, p.protocol, _ = strings.Cut(text, "/")
	first, last, _ := strings.Cut(text, "-")
	p.first, _ = strconv.Atoi(first)
	p.last, _ = strconv.Atoi(cmp.Or(last, first))
	return p
}

func (p portRange) overlaps(text string) bool {
	other := parsePortRange(text)
	return p.protocol == other.protocol && p.first <= other.last && other.first <= p.last
}
