# The programs that read our documents on machines. test/support/consumer runs them in tests. They are built from pinned
# Go modules (go.mod and go.sum in test/tools/<module>), or unpacked from Debian packages, into build/tools,
# build/chroot-debian12 and build/chroot-debian13.
#
# The name of a tool's stamp has the digest of its sources. So `make tools` does nothing if nothing changed, and a new
# release replaces the old program.

TOOLS := build/tools
KUBEADM := $(notdir $(wildcard test/tools/kubeadm-v*))

# kubeadm prints the version that its linker was given. It compares other versions with that, and takes its default
# from it.
kubeadm_minor = $(word 2,$(subst ., ,$(1)))
kubeadm_set = -X k8s.io/component-base/version.$(1)=$(2)
kubeadm_ldflags = -s -w $(call kubeadm_set,gitVersion,$(1)) $(call kubeadm_set,gitMajor,1) $(call kubeadm_set,gitMinor,$(call kubeadm_minor,$(1))) \
	$(call kubeadm_set,gitTreeState,clean)

# module_version: the version of module $(2) that the tool module $(1) pins.
module_version = $(shell sed -n 's|^.*$(2) \(v[^ ]*\).*|\1|p' test/tools/$(1)/go.mod)
comma := ,
# digest: of the files $(1) and the words $(2).
digest = $(shell { cat $(1); echo '$(2)'; } | sha256sum | cut -c1-16)
# A stamp does not count if its tool was deleted.
rebuild_if_gone = $(if $(wildcard $(1)),,rebuild)

##@ Test, as CI does

.PHONY: tools rebuild
tools: ## build the programs that make test-consumers calls

# Without inlining and debug information, and with lazy_gc, the compiler takes 40 % less time. These programs mostly read one file and end.
quick_build := -gcflags='all=-l -dwarf=false'

# $(call go_tool,BINARY,MODULE FOLDER,MAIN PACKAGE,LDFLAGS,ENVIRONMENT,BUILD FLAGS): $(TOOL_BINARY) is what to depend on for one tool.
define go_tool
TOOL_$(1) := $(TOOLS)/.stamps/$(1)@$(call digest,test/tools/$(2)/go.mod test/tools/$(2)/go.sum,$(3) $(4) $(5) $(6))
tools: $$(TOOL_$(1))
$(TOOLS)/.stamps/$(1)@%: $(call rebuild_if_gone,$(TOOLS)/$(1)) | test-deps
	@mkdir -p $(TOOLS)/.stamps && rm -f $(TOOLS)/.stamps/$(1)@*
	$$(lazy_gc) GOWORK=off GOFLAGS= $(5) go -C test/tools/$(2) build -mod=readonly -buildvcs=false $(quick_build) $(6) -ldflags '$(4)' -o '$(CURDIR)/$(TOOLS)/$(1)' $(3)
	@touch $$@
endef

# $(call script_tool,NAME,RESULT,SCRIPTS,COMMAND)
define script_tool
TOOL_$(1) := $(TOOLS)/.stamps/$(1)@$(call digest,$(3))
tools: $$(TOOL_$(1))
$(TOOLS)/.stamps/$(1)@%: $(call rebuild_if_gone,$(2)) | test-deps
	@mkdir -p $(TOOLS)/.stamps && rm -f $(TOOLS)/.stamps/$(1)@*
	$(4)
	@touch $$@
endef

$(foreach k,$(KUBEADM),$(eval $(call go_tool,$(k),$(k),k8s.io/kubernetes/cmd/kubeadm,$(call kubeadm_ldflags,$(k:kubeadm-%=%)),CGO_ENABLED=0)))

# The engine needs cgo for libblkid. Relabelling is off, as in builds for systems without an SELinux policy, because
# the tests' root has none.
IGNITION_VERSION := $(call module_version,coreos,github.com/coreos/ignition/v2)
BUTANE_VERSION := $(call module_version,coreos,github.com/coreos/butane)
ignition_ldflags := -s -w -X github.com/coreos/ignition/v2/internal/version.Raw=$(IGNITION_VERSION) \
	-X github.com/coreos/ignition/v2/internal/distro.selinuxRelabel=false
butane_ldflags := -s -w -X github.com/coreos/butane/internal/version.Raw=$(BUTANE_VERSION)
$(eval $(call go_tool,ignition,coreos,github.com/coreos/ignition/v2/internal,$(ignition_ldflags),CGO_ENABLED=1))
$(eval $(call go_tool,ignition-validate,coreos,github.com/coreos/ignition/v2/validate,$(ignition_ldflags),CGO_ENABLED=0))
$(eval $(call go_tool,butane,coreos,github.com/coreos/butane/internal,$(butane_ldflags),CGO_ENABLED=0))

# containerd 2 reads version 3 of config.toml. The snapshotters are left out, because they do not take part in reading
# it.
$(eval $(call go_tool,containerd,containerd,github.com/containerd/containerd/v2/cmd/containerd,-s -w,CGO_ENABLED=0,-tags no_btrfs$(comma)no_devmapper$(comma)no_zfs))

# A registry, and clients that pull from it.
$(eval $(call go_tool,registry,registry,muster/test/tools/registry,-s -w,CGO_ENABLED=0,-tags containers_image_openpgp$(comma)exclude_graphdriver_btrfs))

# Backups are restored into each minor version of etcd. The newer ones are those of the end-to-end tests.
$(eval $(call go_tool,etcd-3.6,../e2e/programs/etcd,go.etcd.io/etcd/server/v3,-s -w,CGO_ENABLED=0))
$(eval $(call go_tool,etcd-3.7,../e2e/programs/etcd,go.etcd.io/etcd/server/v3,-s -w,CGO_ENABLED=0,-modfile=v3.7.0.mod))
$(eval $(call script_tool,etcd-debian,$(TOOLS)/etcd-3.5,test/tools/etcd.sh,test/tools/etcd.sh build/apt/etcd $(TOOLS)))

$(eval $(call script_tool,dockerd,$(TOOLS)/dockerd,test/tools/dockerd.sh,\
	test/tools/dockerd.sh build/apt/trixie $(TOOLS)))
$(eval $(call script_tool,chroot-debian12,build/chroot-debian12,test/tools/chroot-debian12.sh,\
	$(if $(filter-out 0,$(shell id -u)),sudo) test/tools/chroot-debian12.sh build/chroot-debian12))
$(eval $(call script_tool,services,$(TOOLS)/services,test/tools/services.sh,\
	test/tools/services.sh build/apt/services build/chroot-debian12 $(TOOLS)/services))
$(TOOL_services): $(TOOL_chroot-debian12)
$(eval $(call script_tool,chroot-debian13,build/chroot-debian13,test/tools/chroot-newer.sh,\
	$(if $(filter-out 0,$(shell id -u)),sudo) test/tools/chroot-newer.sh trixie build/chroot-debian13))

# Unstable changes daily, so its root is made anew each time, and CI does not run this.
.PHONY: test-unstable
# Hand the golden cases to Debian unstable's cloud-init, netplan, NetworkManager, keepalived, nft and sudo-rs.
test-unstable: go tools
	$(if $(filter-out 0,$(shell id -u)),sudo) test/tools/chroot-newer.sh sid build/chroot-unstable
	go test -tags consumers -count 1 -timeout 60m ./test/support/consumer ./test/golden -run '^TestNewer' -args -release unstable
