# Clusters whose pod network is Cilium, without kube-proxy: test/e2e boots examples/e2e/tutorial.yaml with another pod network.
#
# Needs the targets and functions of tools.mk and e2e.mk. Below build/e2e/cilium are
#
#   bin         Cilium's programs, each with the name of its package
#   base        what the agent's image has besides them
#   firewalld   the disk of a machine before its first boot, with firewalld and nft
#   served      the archive of container images and the chart, as a web server has to serve them

CILIUM := $(E2E)/cilium
CILIUM_MODULE := github.com/cilium/cilium
CILIUM_VERSION := $(shell sed -n 's|.*$(CILIUM_MODULE) v||p' test/e2e/cilium/go.mod)

.PHONY: e2e-cilium e2e-cilium-build
e2e-cilium: CASES = ^TestY_
e2e-cilium: e2e-cilium-build ## boot clusters with Cilium and without kube-proxy (CASES=TestY_CiliumNative: one case of it)
	$(e2e_cases)

e2e-all: e2e-cilium-build

CILIUM_PROGRAMS := $(addprefix $(CILIUM_MODULE)/,daemon operator plugins/cilium-cni cilium-dbg cilium-health cilium-health/responder \
	tools/mount tools/sysctlfix)
$(eval $(call e2e_result,cilium,$(CILIUM)/bin/daemon,test/e2e/cilium/go.mod test/e2e/cilium/go.sum,$(CILIUM_PROGRAMS),\
	mkdir -p $(CILIUM)/bin && GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C test/e2e/cilium build -mod=readonly -buildvcs=false \
		-tags osusergo$$(comma)ipam_provider_operator -ldflags '-s -w -X $(CILIUM_MODULE)/pkg/version.ciliumVersion=$(CILIUM_VERSION)' \
		-o '$(CURDIR)/$(CILIUM)/bin/' $(CILIUM_PROGRAMS)))

cilium_sources = $$(GOWORK=off GOFLAGS= go -C test/e2e/cilium list -m -f '{{.Dir}}' $(CILIUM_MODULE))
$(eval $(call e2e_result,cilium-base,$(CILIUM)/base,test/e2e/base.sh test/e2e/cilium/base.sh test/e2e/cilium/go.mod,,\
	$(E2E_ROOT) test/e2e/cilium/base.sh "$$(cilium_sources)" $(CILIUM)/base))

# firewalld is off in the image, as after an installation at the first boot. Debian's firewalld and cloud-init wait for each other if
# both start with the machine, and systemd then starts the network too early now and then.
$(eval $(call e2e_result,root-firewalld,$(CILIUM)/firewalld,test/e2e/root.sh $(shell find test/e2e/machine -type f),firewalld off nftables,\
	$(E2E_ROOT) test/e2e/root.sh $(CILIUM)/firewalld containerd runc firewalld nftables && \
	$(E2E_ROOT) systemctl --root=$(CILIUM)/firewalld --quiet disable firewalld.service))

e2e-cilium-build: e2e-build $(CILIUM)/.served $(call e2e_stamps,root-firewalld)

$(CILIUM)/.served: $(call e2e_stamps,cilium cilium-base helm) test/e2e/images/main.go $(call rebuild_if_gone,$(CILIUM)/served)
	$(e2e_own_programs)
	@mkdir -p $(CILIUM)/served
	$(E2E)/bin/images -programs $(CILIUM)/bin -base $(CILIUM)/base -out $(CILIUM)/served -cilium $(CILIUM_VERSION)
	$(E2E)/bin/helm package "$(cilium_sources)/install/kubernetes/cilium" --destination $(CILIUM)/served
	tar -czf $(CILIUM)/served/helm.tar.gz -C $(E2E)/bin --transform 's|^|linux-amd64/|' helm
	@touch $@
