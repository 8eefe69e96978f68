package plan

// BreakingChange is a change of the spec that would harm a running cluster.
type BreakingChange struct {
	// Message states the change and its harm. The fix follows the first semicolon.
	Message string
	// Setting, Was and Is identify the change. Users' entries in check.accept are digests of these fields, so later
	// releases must compute the same values. Setting is empty if the two states could not be compared.
	Setting, Was, Is string
	// Machines is a part of that identity too. It lists the affected machines or roles, and is empty for the whole cluster.
	Machines string
	// HasSecret is true if Was or Is may be a secret, even if all inputs are public.
	HasSecret bool
}

// BreakingMessages returns the message of each change.
func BreakingMessages(changes []BreakingChange) (messages []string) {
	for _, c := range changes {
		messages = append(messages, c.Message)
	}
	return messages
}
