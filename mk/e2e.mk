# From blank machines to a Ready cluster without help: test/e2e boots machines under systemd-nspawn from nothing but
# what gen wrote.
#
# Needs the targets and functions of go.mk, test-deps.mk, tools.mk and rendezvous.mk. Everything that machines run is
# built here from pinned modules (go.mod and go.sum in test/e2e/<module>), or unpacked from Debian packages, into
# build/e2e. The name of a stamp has the digest of its sources, so a second run builds nothing.

E2E := build/e2e
E2E_KUBERNETES := $(shell sed -n 's|^require k8s.io/kubernetes ||p' test/e2e/kubernetes/go.mod)
E2E_ROOT := $(if $(filter-out 0,$(shell id -u)),sudo)
E2E_STAMPS :=
# Which cases e2e-all runs: `make e2e-all CASES=TestC_` for one.
CASES ?= .
# The recipe that runs the cases. A flag that follows it replaces the same flag here.
e2e_cases = cd test/e2e && $(E2E_ROOT) ../../$(E2E)/e2e.test -test.v -test.timeout 4h -test.run '$(CASES)'

.PHONY: e2e e2e-vm e2e-all e2e-build e2e-harness
e2e: CASES = ^TestA_
e2e: e2e-build ## boot the tutorial's cluster from blank machines, and wait until it is Ready (CASES=TestU_: another case)
	$(e2e_cases)

e2e-vm: e2e-build $(E2E)/.stamps/disk ## boot a whole machine under QEMU, in ipvs mode
	$(e2e_cases) -test.run '^TestK_WholeMachine'

e2e-all: e2e-build $(E2E)/.stamps/disk e2e-tutorial-build $(E2E)/centos7/disk/.stamp e2e-ignition-build ## as the other e2e targets, with late, killed, lost and reinstalled machines too (hours)
	$(e2e_cases) -test.timeout 12h

e2e-build: e2e-harness $(E2E)/.stamps/layer

e2e-harness: rendezvous | go
	CGO_ENABLED=0 go build -buildvcs=false -o $(E2E)/gen ./cmd/gen
	CGO_ENABLED=0 go test -c -tags e2e -o $(E2E)/e2e.test ./test/e2e

# $(call e2e_result,NAME,RESULT,FILES,WORDS,COMMAND)
define e2e_result
E2E_STAMPS += $(E2E)/.stamps/$(1)@$(call digest,$(3),$(4))
$(E2E)/.stamps/$(1)@%: $(call rebuild_if_gone,$(2)) | test-deps go
	@mkdir -p $(E2E)/.stamps $(dir $(2)) && rm -f $(E2E)/.stamps/$(1)@*
	$(5)
	@touch $$@
endef

# $(call e2e_stamps,NAMES): what to depend on for these results.
e2e_stamps = $(foreach name,$(1),$(filter $(E2E)/.stamps/$(name)@%,$(E2E_STAMPS)))

# $(call e2e_program,NAME,MODULE FOLDER,MAIN PACKAGE,LDFLAGS): a static program.
e2e_program = $(call e2e_result,$(notdir $(1)),$(E2E)/bin/$(1),$(wildcard test/e2e/$(2)/go.mod test/e2e/$(2)/go.sum test/e2e/$(2)/*.go),$(3) $(4),\
	GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C test/e2e/$(2) build -mod=readonly -buildvcs=false -ldflags '$(4)' -o '$(CURDIR)/$(E2E)/bin/$(1)' $(3))

$(foreach p,kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy,\
	$(eval $(call e2e_program,$(p),kubernetes,k8s.io/kubernetes/cmd/$(p),$(call kubeadm_ldflags,$(E2E_KUBERNETES)))))
$(eval $(call e2e_program,etcd,etcd,go.etcd.io/etcd/server/v3,-s -w))
$(eval $(call e2e_program,coredns,coredns,.,-s -w))
$(eval $(call e2e_program,flanneld,flannel,.,-s -w))
$(foreach p,main/bridge main/loopback ipam/host-local meta/portmap meta/flannel,\
	$(eval $(call e2e_program,cni/$(notdir $(p)),cniplugins,github.com/containernetworking/plugins/plugins/$(p),-s -w)))

$(eval $(call e2e_result,root,$(E2E)/root,test/e2e/root.sh $(shell find test/e2e/machine -type f),,$(E2E_ROOT) test/e2e/root.sh $(E2E)/root containerd runc))
$(eval $(call e2e_result,base,$(E2E)/base,test/e2e/base.sh,,$(E2E_ROOT) test/e2e/base.sh $(E2E)/base))

# Programs of our own module: those in the images, and the one that makes the images.
e2e_own_programs = for program in pause web images; do \
	CGO_ENABLED=0 go build -buildvcs=false -ldflags '-s -w' -o $(E2E)/bin/$$program ./test/e2e/$$program || exit; done

# What a machine's image has in addition to Debian: Kubernetes, the CNI plugins, and the archives of container images.
$(E2E)/.stamps/layer: $(E2E_STAMPS) $(shell find test/e2e/layer test/e2e/images test/e2e/pause test/e2e/web test/e2e/layer.sh -type f) $(call rebuild_if_gone,$(E2E)/layer)
	$(e2e_own_programs)
	$(E2E_ROOT) test/e2e/layer.sh $(E2E)/bin $(E2E)/base $(E2E)/layer
	@touch $@

# Control planes fetch this for charts.
$(eval $(call e2e_program,helm,helm,helm.sh/helm/v4/cmd/helm,-s -w))
e2e-build: $(call e2e_stamps,helm)

# kube-router's image, whose base has iproute2 too.
KUBE_ROUTER := $(E2E)/kube-router
$(eval $(call e2e_program,kube-router,kuberouter,github.com/cloudnativelabs/kube-router/v2/cmd/kube-router,-s -w))
$(eval $(call e2e_result,kube-router-base,$(KUBE_ROUTER)/base,test/e2e/base.sh,iproute2,$(E2E_ROOT) test/e2e/base.sh $(KUBE_ROUTER)/base iproute2))
$(KUBE_ROUTER)/kube-router.tar: $(call e2e_stamps,kube-router kube-router-base kubeadm) test/e2e/images/main.go
	$(e2e_own_programs)
	$(E2E)/bin/images -programs $(E2E)/bin -base $(KUBE_ROUTER)/base -out $(KUBE_ROUTER) -kube-router docker.io/cloudnativelabs/kube-router:v2.1.0

# What a cluster without the internet installs its packages from.
$(E2E)/.stamps/mirror: $(E2E)/.stamps/layer test/e2e/mirror.sh $(call rebuild_if_gone,$(E2E)/mirror)
	$(E2E_ROOT) test/e2e/mirror.sh $(E2E)/root $(E2E)/layer $(E2E)/bin/cni $(E2E)/mirror
	@touch $@

e2e-build: $(KUBE_ROUTER)/kube-router.tar $(E2E)/.stamps/mirror

# The disk of the machine under QEMU: root and layer, a kernel, and the images in containerd's store. The layer is
# newer than the root.
$(E2E)/.stamps/disk: $(E2E)/.stamps/layer test/e2e/disk.sh $(call rebuild_if_gone,$(E2E)/disk)
	$(E2E_ROOT) test/e2e/disk.sh $(E2E)/root $(E2E)/layer $(E2E)/disk systemd-timesyncd nftables
	@touch $@
