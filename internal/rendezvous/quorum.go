package rendezvous

import "strings"

// CheckQuorum returns an error if the store would lose its quorum without a running member. leaving names that member.
// living is the number of other members that respond, and silent lists the members that do not. The rendezvous never
// removes silent members automatically, because they may only be restarting.
func CheckQuorum(leaving string, living int, silent []string) error {
	if len(silent) == 0 || living > len(silent) {
		return nil
	}
	return Errorf(CodeConflict, "without %s the store would lose its quorum, because no answer comes from %s; nothing is changed. "+
		"Start %s. If it is lost, or if this cannot wait, take it out of the store with `gen revoke %[3]s`. Then run this again",
		leaving, strings.Join(silent, ", "), silent[0])
}
