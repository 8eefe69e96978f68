package problem

// AddNewClusterAlternative joins two fixes into one hint. fix is safe for a running cluster. immutable changes an
// immutable setting, and is marked as suitable only for a new cluster.
func AddNewClusterAlternative(fix, immutable string) string {
	return fix + "; or, " + MarkNewClusterOnly(immutable)
}

// MarkNewClusterOnly marks a fix that changes an immutable setting, so users do not apply it to a running cluster.
func MarkNewClusterOnly(fix string) string { return "only for a new cluster, " + fix }
