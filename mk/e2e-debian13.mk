# Debian 13 with Kubernetes 1.37: test/e2e boots examples/e2e/debian13.yaml with Debian's own containerd 1.7, and again
# with containerd 2.
#
# Needs the targets and functions of tools.mk and e2e.mk. Below build/e2e/debian13 are
#
#   root         the disk of a machine before its first boot, without Kubernetes
#   bin          Kubernetes, and the programs of its container images
#   layer        to be laid over root: Kubernetes, the CNI plugins, and the archives of container images
#   containerd2  to be laid over both: containerd 2 in the place of Debian's own

DEBIAN13 := $(E2E)/debian13
debian13_build = GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C $(1) build -mod=readonly -buildvcs=false

.PHONY: e2e-debian13 e2e-debian13-build
e2e-debian13: CASES = ^TestX_
e2e-debian13: e2e-debian13-build ## boot clusters of Debian 13 with Kubernetes 1.37, on containerd 1.7 and on containerd 2
	$(e2e_cases)

e2e-all: e2e-debian13-build

# The clock's service and the old names of time zones belong to the profile.
DEBIAN13_PACKAGES := containerd runc systemd-timesyncd tzdata tzdata-legacy
$(eval $(call e2e_result,root-debian13,$(DEBIAN13)/root,test/e2e/root.sh $(shell find test/e2e/machine -type f),$(DEBIAN13_PACKAGES),\
	$(E2E_ROOT) env SUITE=trixie test/e2e/root.sh $(DEBIAN13)/root $(DEBIAN13_PACKAGES)))

DEBIAN13_KUBERNETES := $(shell sed -n 's|^require k8s.io/kubernetes ||p' test/e2e/kubernetes-v1.37/go.mod)
DEBIAN13_PROGRAMS := $(addprefix k8s.io/kubernetes/cmd/,kubeadm kubelet kubectl kube-apiserver kube-controller-manager \
	kube-scheduler kube-proxy)
$(eval $(call e2e_result,kubernetes-v1.37,$(DEBIAN13)/bin/kubeadm,$(wildcard test/e2e/kubernetes-v1.37/*),$(DEBIAN13_PROGRAMS),\
	$(call debian13_build,test/e2e/kubernetes-v1.37) -ldflags '$(call kubeadm_ldflags,$(DEBIAN13_KUBERNETES))' \
		-o '$(CURDIR)/$(DEBIAN13)/bin/' $(DEBIAN13_PROGRAMS)))

# These are the releases that kubeadm 1.37 names.
$(eval $(call e2e_result,etcd-v3.7.0,$(DEBIAN13)/bin/etcd,$(wildcard test/e2e/etcd/v3.7.0.*),,\
	$(call debian13_build,test/e2e/etcd) -modfile=v3.7.0.mod -ldflags '-s -w' -o '$(CURDIR)/$(DEBIAN13)/bin/etcd' go.etcd.io/etcd/server/v3))
$(eval $(call e2e_result,coredns-v1.14.6,$(DEBIAN13)/bin/coredns,$(wildcard test/e2e/coredns/v1.14.6.*) test/e2e/coredns/main.go,,\
	$(call debian13_build,test/e2e/coredns) -modfile=v1.14.6.mod -ldflags '-s -w' -o '$(CURDIR)/$(DEBIAN13)/bin/coredns' .))

# The tests of config.toml run containerd from the same module.
CONTAINERD2 := github.com/containerd/containerd/v2
CONTAINERD2_PROGRAMS := $(addprefix $(CONTAINERD2)/cmd/,containerd containerd-shim-runc-v2 ctr)
CONTAINERD2_VERSION := $(patsubst v%,%,$(call module_version,containerd,$(CONTAINERD2)))
$(eval $(call e2e_result,containerd2,$(DEBIAN13)/containerd2/usr/bin/containerd,test/tools/containerd/go.mod test/tools/containerd/go.sum,$(CONTAINERD2_PROGRAMS),\
	$(call debian13_build,test/tools/containerd) -tags no_btrfs$$(comma)no_devmapper$$(comma)no_zfs \
		-ldflags '-s -w -X $(CONTAINERD2)/version.Version=$(CONTAINERD2_VERSION)' -o '$(CURDIR)/$(DEBIAN13)/containerd2/usr/bin/' $(CONTAINERD2_PROGRAMS)))

e2e-debian13-build: e2e-harness $(DEBIAN13)/.layer $(call e2e_stamps,root-debian13 containerd2)

$(DEBIAN13)/.layer: $(call e2e_stamps,base kubernetes-v1.37 etcd-v3.7.0 coredns-v1.14.6 flanneld flannel bridge loopback host-local portmap) \
	$(shell find test/e2e/layer test/e2e/images test/e2e/pause test/e2e/web test/e2e/layer.sh -type f) $(call rebuild_if_gone,$(DEBIAN13)/layer)
	CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o $(DEBIAN13)/bin/ ./test/e2e/pause ./test/e2e/web ./test/e2e/images
	cp -rl --force $(E2E)/bin/cni $(E2E)/bin/flanneld $(DEBIAN13)/bin
	$(E2E_ROOT) test/e2e/layer.sh $(DEBIAN13)/bin $(E2E)/base $(DEBIAN13)/layer
	@touch $@
