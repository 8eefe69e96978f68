package problem

// AddNewClusterAlternative joins a fix that a running cluster can take with one that changes an immutable setting.
func AddNewClusterAlternative(fix, immutable string) string {
	return fix + "; or, " + MarkNewClusterOnly(immutable)
}

// MarkNewClusterOnly marks a fix that changes an immutable setting, so that the owner of a running cluster does not follow it.
func MarkNewClusterOnly(fix string) string { return "only for a new cluster, " + fix }
