package spec

import (
	"slices"

	"muster/profiles"
)

// defaultDelivery chooses how control planes get the rendezvous binary. It has to run before defaultMirror.
func (c *Cluster) defaultDelivery(facts Facts) {
	set(&c.Spec.Rendezvous.Delivery, "spec.rendezvous.delivery", c.impliedDelivery(facts))
}

// impliedDelivery returns embed wherever that works, because it needs nothing but the boot config. So filesURL may
// serve only a pool in a cloud, while the control planes are elsewhere. If no delivery works, the result is embed too,
// and the error about the size lists the choices.
func (c *Cluster) impliedDelivery(facts Facts) string {
	r, planes := c.Spec.Rendezvous, c.ControlPlaneTargets()
	lacksRoom := func(t Target) bool { return Platforms[t.Platform.V].UserDataLimit > 0 && t.Platform.V != "proxmox" }
	needsURL := func(t Target) bool {
		profile := facts.Profiles[t.Profile.V].Profile
		return profile == nil || Platforms[t.Platform.V].IsCloud() || !c.CanBootFromSeedISO(t, profile)
	}
	switch {
	case r.URL.Known():
		return "url"
	case c.Spec.Kubernetes.DryRun.V, !slices.ContainsFunc(planes, lacksRoom):
		return "embed"
	case r.FilesURL.Known():
		return "url"
	case !slices.ContainsFunc(planes, needsURL):
		return "media"
	case c.Spec.Mirror.Known():
		return "url"
	}
	return "embed"
}

// CanBootFromSeedISO reports whether a machine has a seed ISO, and can use it.
func (c *Cluster) CanBootFromSeedISO(t Target, profile *profiles.Profile) bool {
	return c.whyNoSeedISO(t, profile) == ""
}

// whyNoSeedISO completes a sentence that starts with the machine's name. It returns "" if the machine can use a seed ISO.
func (c *Cluster) whyNoSeedISO(t Target, profile *profiles.Profile) string {
	switch {
	case t.Node == nil:
		return "is a pool"
	case profile.Format.V != "cloud-init":
		return "boots with " + profile.Format.V
	case Platforms[t.Platform.V].lacksSeedISO:
		return "runs on " + t.Platform.V
	case t.IsInstalled():
		return "is already installed"
	case c.Spec.PXE.BaseURL.Set && t.Node.MAC.Set && !t.NeedsGenServe(profile):
		return "boots over the network"
	}
	return ""
}
