package qemutest

// RunIfAsked does nothing, because gen runs no virtual machines on Windows.
func RunIfAsked() {}
