# Debian 13 with the layer of common/machine.mk, on Debian's own containerd 1.7 or on containerd 2. This file also compiles
# Kubernetes 1.37, for the cases of other machines that need it.
#
# Below build/e2e/debian13 are
#
#   root         the disk of a machine before its first boot, without Kubernetes
#   bin          Kubernetes 1.37, and the programs of its container images
#   layer        to be laid over a root: that Kubernetes, the CNI plugins, and the archives of container images
#   containerd2  to be laid over a root: containerd 2 in the place of Debian's own

DEBIAN13 := $(E2E)/debian13
# With the same flags, all programs and the conformance tests share their compiled libraries.
# Functions are inlined, as in the official binaries, because Cloud_Up runs these programs on an emulated processor.
debian13_go = $$(lazy_gc) GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C $(1) $(2) -mod=readonly -buildvcs=false -gcflags=all=-dwarf=false
debian13_build = $(call debian13_go,$(1),build)

# The clock's service and the old names of time zones belong to the profile.
DEBIAN13_PACKAGES := containerd runc nftables systemd-timesyncd tzdata tzdata-legacy
$(eval $(call e2e_result,root-debian13,$(DEBIAN13)/root,$(E2E_ROOT_FILES),$(DEBIAN13_PACKAGES),\
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/root.sh $(DEBIAN13)/root $(DEBIAN13_PACKAGES)))

DEBIAN13_KUBERNETES := $(shell sed -n 's|^require k8s.io/kubernetes ||p' test/e2e/programs/kubernetes-v1.37/go.mod)
DEBIAN13_PROGRAMS := $(addprefix k8s.io/kubernetes/cmd/,kubeadm kubelet kubectl kube-apiserver kube-controller-manager \
	kube-scheduler kube-proxy)
$(eval $(call e2e_result,kubernetes-v1.37,$(DEBIAN13)/bin/kubeadm,$(wildcard test/e2e/programs/kubernetes-v1.37/*),$(DEBIAN13_PROGRAMS),\
	$(call debian13_build,test/e2e/programs/kubernetes-v1.37) -ldflags '$(call kubeadm_ldflags,$(DEBIAN13_KUBERNETES))' \
		-o '$(CURDIR)/$(DEBIAN13)/bin/' $(DEBIAN13_PROGRAMS)))

# These are the releases that kubeadm 1.37 names.
$(eval $(call e2e_result,etcd-v3.7.0,$(DEBIAN13)/bin/etcd,$(wildcard test/e2e/programs/etcd/v3.7.0.*),,\
	$(call debian13_build,test/e2e/programs/etcd) -modfile=v3.7.0.mod -ldflags '-s -w' -o '$(CURDIR)/$(DEBIAN13)/bin/etcd' go.etcd.io/etcd/server/v3))
$(eval $(call e2e_result,coredns-v1.14.6,$(DEBIAN13)/bin/coredns,$(wildcard test/e2e/programs/coredns/v1.14.6.*) test/e2e/programs/coredns/main.go,,\
	$(call debian13_build,test/e2e/programs/coredns) -modfile=v1.14.6.mod -ldflags '-s -w' -o '$(CURDIR)/$(DEBIAN13)/bin/coredns' .))

# The tests of config.toml run containerd from the same module.
CONTAINERD2 := github.com/containerd/containerd/v2
CONTAINERD2_PROGRAMS := $(addprefix $(CONTAINERD2)/cmd/,containerd containerd-shim-runc-v2 ctr)
CONTAINERD2_VERSION := $(patsubst v%,%,$(call module_version,containerd,$(CONTAINERD2)))
$(eval $(call e2e_result,containerd2,$(DEBIAN13)/containerd2/usr/bin/containerd,test/tools/containerd/go.mod test/tools/containerd/go.sum,$(CONTAINERD2_PROGRAMS),\
	$(call debian13_build,test/tools/containerd) $(quick_build) -tags no_btrfs$$(comma)no_devmapper$$(comma)no_zfs \
		-ldflags '-s -w -X $(CONTAINERD2)/version.Version=$(CONTAINERD2_VERSION)' -o '$(CURDIR)/$(DEBIAN13)/containerd2/usr/bin/' $(CONTAINERD2_PROGRAMS)))

machine-Debian13: $(E2E)/.stamps/layer $(call e2e_stamps,root-debian13 containerd2)

$(DEBIAN13)/.layer: $(call e2e_stamps,base kubernetes-v1.37 etcd-v3.7.0 coredns-v1.14.6 flanneld flannel programs) \
	$(E2E_LAYER_FILES) $(call rebuild_if_gone,$(DEBIAN13)/layer)
	CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o $(DEBIAN13)/bin/ ./test/e2e/programs/pause ./test/e2e/programs/web ./test/e2e/programs/images
	cp -rl --force $(E2E)/bin/cni $(E2E)/bin/flanneld $(DEBIAN13)/bin
	$(E2E_ROOT) test/e2e/machines/common/layer.sh $(DEBIAN13)/bin $(E2E)/base $(DEBIAN13)/layer
	@touch $@
