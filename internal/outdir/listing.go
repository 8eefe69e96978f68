package outdir

// Listing describes the cluster for other tools. docs/terraform.md promises its keys to users, so they only grow.
//
// Every key is always written, as null if it has no value, because Terraform fails on a missing attribute. No key may
// be "path": released versions take each line with that key in a merged manifest for a file of theirs.
type Listing struct {
	Cluster *Cluster `json:"cluster,omitempty"`
	// Machines are the nodes and pools by name.
	Machines map[string]Machine `json:"machines,omitempty"`
}

// Cluster is what all machines share.
type Cluster struct {
	Name      string  `json:"name"`
	VirtualIP *string `json:"virtualIP"`
	// Ports are the TCP ports of the control planes that gen and kubectl connect to.
	Ports []int `json:"ports"`
}

// Machine is a node or a pool.
type Machine struct {
	Kind         string  `json:"kind"` // "node" or "pool"
	Role         string  `json:"role"`
	MaxNodes     *int    `json:"maxNodes"`
	Address      *string `json:"address"`
	IPv6Address  *string `json:"ipv6Address"`
	MAC          *string `json:"mac"`
	Architecture string  `json:"architecture"`
	Profile      string  `json:"profile"`
	Platform     string  `json:"platform"`
	Format       string  `json:"format"`
	// Encoding is that of BootConfig: "text" or "gzip".
	Encoding string `json:"encoding"`
	// These are paths of the manifest's files.
	BootConfig    string  `json:"bootConfig"`
	MetaData      *string `json:"metaData"`
	NetworkConfig *string `json:"networkConfig"`
	SeedISO       *string `json:"seedISO"`
}
