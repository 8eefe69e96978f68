package templates

// FetchScripts returns the script that fetches the other scripts, if a boot config has no room for them.
func FetchScripts() []byte { return embedded("scripts/fetch-scripts.sh") }

// Fetched is a file that exists when FetchScripts has fetched everything.
const Fetched = "/var/lib/muster/fetched"
