package problem

// OrForNewCluster joins a fix that a running cluster can take with one that changes an immutable setting.
func OrForNewCluster(fix, immutable string) string { return fix + "; or, " + ForNewCluster(immutable) }

// ForNewCluster marks a fix that changes an immutable setting, so that the owner of a running cluster does not follow it.
func ForNewCluster(fix string) string { return "only for a new cluster, " + fix }
