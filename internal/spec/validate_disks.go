package spec

import (
	"slices"
	"strings"
)

var (
	diskScopeRules  = []func(*validator, Scope){ruleDiskSelectorNeedsLabelAndFormat}
	diskTargetRules = []func(*validator, Target){ruleDiskSelectorsValid, ruleDiskSelectorNeedsUniqueLabelAndGPT,
		ruleOSDiskFieldsNeedGenServe, ruleRootSizeAndDataPartitionValid, ruleEC2DiskSelectorNeedsModel,
		ruleXFSNeedsXfsprogs}
)

// Rule: A diskSelector must set at least one key, and its minSize must not exceed its maxSize.
func ruleDiskSelectorsValid(v *validator, t Target) {
	v.checkDiskSelector(t.DiskSelector)
	for _, f := range t.System.Mounts.Items {
		v.checkDiskSelector(f.DiskSelector)
	}
}

func (v *validator) checkDiskSelector(s DiskSelector) {
	if !s.Known() {
		return
	}
	if !s.MinSize.At.Or(s.MaxSize.At).Or(s.Model.At).Or(s.Transport.At).Or(s.Rotational.At).Known() {
		v.errorf(s.At, `set minSize, maxSize, model, transport or rotational; model: "*" matches every disk`, "the selector is empty")
	}
	if match := s.Matcher(); match.MinSize > match.MaxSize {
		v.errorf(s.MaxSize.At, "set maxSize above minSize", "no disk has at least %s and at most %s", s.MinSize.V, s.MaxSize.V)
	}
}

// Rule: An entry of system.mounts that has a diskSelector needs a label and format: true. An entry that names a device
// must not set label or acceptRandomData.
func ruleDiskSelectorNeedsLabelAndFormat(v *validator, s Scope) {
	for _, f := range s.System.Mounts.Items {
		if f.Device.Known() == f.DiskSelector.Known() { // ruleMutuallyExclusiveKeys reports if both or neither are set
			continue
		}
		if f.Device.Known() && f.Label.Known() {
			v.errorf(f.Label.At, "remove it; to mount a file system by its label, use device: LABEL=NAME",
				"only a mount with a diskSelector has a label")
		}
		if f.Device.Known() && f.AcceptRandomData.V {
			v.errorf(f.AcceptRandomData.At, "remove it; format: true already formats a device that has only random bytes",
				"acceptRandomData applies only to a mount with a diskSelector")
		}
		if f.DiskSelector.Known() && !f.Label.Known() {
			v.errorf(below(f.At, "label"), "add a name such as label: data", "label is missing, which identifies the selected disk later")
		}
		if f.DiskSelector.Known() && !f.Format.V {
			v.errorf(below(f.At, "format"), "set format: true; for an existing file system, set device instead",
				"a selector chooses a blank disk, which has no file system")
		}
	}
}

// Rule: A machine's mounts that use a diskSelector must have unique labels, and need an OS whose sfdisk can create a
// GPT.
func ruleDiskSelectorNeedsUniqueLabelAndGPT(v *validator, t Target) {
	paths := map[string]string{}
	for _, f := range t.System.Mounts.Items {
		if !f.DiskSelector.Known() || !f.Label.Set {
			continue
		}
		if other, taken := paths[f.Label.V]; taken {
			v.errorf(f.Label.At, "give each mount a unique label", "the mount at %s has this label too", other)
		}
		paths[f.Label.V] = f.Path.V
		if v.profile(t).LacksGPT.V {
			v.programErrorf(f.DiskSelector.At, "specify the disk with device", "the sfdisk of %s cannot create a GPT", t.Profile.V)
		}
	}
}

// Rule: diskSelector and rootSize for the OS disk are allowed only on nodes that gen serve installs. A node must not
// set both disk and diskSelector. With pxe.baseURL, diskSelector and rootSize get a warning, unless the node needs
// gen serve, because the static files ignore them.
func ruleOSDiskFieldsNeedGenServe(v *validator, t Target) {
	const forData = "remove it here; for a data disk, set diskSelector in an entry of system.mounts"
	if t.Pool != nil {
		if at := t.Pool.DiskSelector.At.Or(t.Pool.RootSize.At); at.Known() {
			v.errorf(at, forData, "gen serve runs the machines of a pool from memory, so they have no system disk")
		}
		return
	}
	if t.Node.Disk.Known() && t.Node.DiskSelector.Known() {
		v.errorf(t.Node.DiskSelector.At, "keep one of the two", "disk and diskSelector do not go together")
	}
	for _, at := range []At{t.DiskSelector.At, t.RootSize.At} {
		switch {
		case !at.Known():
		case Platforms[t.Platform.V].IsCloud():
			v.errorf(at, forData, "only gen serve uses this, and %s is on %s", t.Name.V, t.Platform.V)
		case t.IsInstalled():
			v.errorf(at, forData, "only gen serve uses this, and %s is already installed", t.Name.V)
		case v.Spec.PXE.BaseURL.Set && !t.NeedsGenServe(v.profile(t)):
			v.warnf(at, "install with "+v.problems.Hints.Command("serve")+", or remove it", "the installers of out/pxe do not use this")
		}
	}
}

// Rule: rootSize needs a cloud-init profile. Only nodes that set rootSize should mount the muster-data partition (a
// warning).
func ruleRootSizeAndDataPartitionValid(v *validator, t Target) {
	limited := t.Node != nil && t.RootSize.Known()
	if limited && v.profile(t).Format.V == "ignition" {
		v.errorf(t.RootSize.At, "set it only for nodes with cloud-init, and give this one a second disk",
			"the installer of %s gives the whole disk to the OS of %s", t.Profile.V, t.Name.V)
	}
	for _, f := range t.System.Mounts.Items {
		if f.IsOnDataPartition() && !limited {
			v.warnf(f.Device.At, "add the mount only to nodes that have a rootSize", "nothing creates this partition on %s", t.Name.V)
		}
	}
}

// Rule: On EC2, a mount's diskSelector must set model, to distinguish EBS volumes from instance stores.
func ruleEC2DiskSelectorNeedsModel(v *validator, t Target) {
	for _, f := range t.System.Mounts.Items {
		if t.Platform.V == "ec2" && f.DiskSelector.Known() && !f.DiskSelector.Model.Set {
			v.programErrorf(f.DiskSelector.At, `add model: "Amazon Elastic Block Store", and see docs/boot/clouds.md, "Data disks"`,
				"this selector may match an instance store, which loses its data when the instance stops")
		}
	}
}

// Rule: If a mount is formatted as XFS on an OS that uses apt, packages.extra should include xfsprogs (a notice).
func ruleXFSNeedsXfsprogs(v *validator, t Target) {
	isListed := slices.ContainsFunc(t.Packages.Extra.Items, func(name Value[string]) bool { return strings.HasPrefix(name.V, "xfsprogs") })
	for _, f := range t.System.Mounts.Items {
		if f.Format.V && f.FSType.V == "xfs" && !isListed && v.profile(t).Packages.Manager.V == "apt" {
			v.noticef(f.FSType.At, "add xfsprogs to packages.extra", "formatting needs mkfs.xfs, which some images do not include")
		}
	}
}
