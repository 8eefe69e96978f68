package outdir

// Listing describes the cluster for other tools. Its keys are a public interface (docs/boot/terraform.md), so keys may be
// added but never removed.
//
// Every key is always written, as null if it has no value, because Terraform fails on a missing attribute. No key may
// be named "path". In a manifest with a merge conflict, released versions of gen treat every line with that key as a
// generated file.
type Listing struct {
	Cluster *Cluster `json:"cluster,omitempty"`
	// Machines holds the nodes and pools, keyed by name.
	Machines map[string]Machine `json:"machines,omitempty"`
}

// Cluster holds the cluster-wide values of a Listing.
type Cluster struct {
	Name      string  `json:"name"`
	VirtualIP *string `json:"virtualIP"`
	// Ports are the TCP ports of the control planes that gen and kubectl connect to.
	Ports []int `json:"ports"`
}

// Machine describes a node or a pool in a Listing.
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
	// Encoding is the encoding of the BootConfig file: "text" or "gzip".
	Encoding string `json:"encoding"`
	// BootConfig and the following fields are paths of files in the manifest.
	BootConfig    string  `json:"bootConfig"`
	MetaData      *string `json:"metaData"`
	NetworkConfig *string `json:"networkConfig"`
	SeedISO       *string `json:"seedISO"`
}
