# Debian 12 whose pod network is Cilium, without kube-proxy.
#
# Below build/e2e/cilium are
#
#   bin         Cilium's programs, each with the name of its package
#   base        what the agent's image has besides them
#   served      the archive of container images and the chart, as a web server has to serve them

CILIUM := $(E2E)/cilium
CILIUM_MODULE := github.com/cilium/cilium
CILIUM_VERSION := $(shell sed -n 's|.*$(CILIUM_MODULE) v||p' test/e2e/programs/cilium/go.mod)

machine-Cilium: machine-Debian12 $(CILIUM)/.served
case-Cilium_Firewall case-Cilium_DualStack: $(call e2e_stamps,root-firewalld)

CILIUM_PROGRAMS := $(addprefix $(CILIUM_MODULE)/,daemon operator plugins/cilium-cni cilium-dbg cilium-health cilium-health/responder \
	tools/mount tools/sysctlfix)
$(eval $(call e2e_result,cilium,$(CILIUM)/bin/daemon,test/e2e/programs/cilium/go.mod test/e2e/programs/cilium/go.sum,$(CILIUM_PROGRAMS),\
	mkdir -p $(CILIUM)/bin && $$(lazy_gc) GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C test/e2e/programs/cilium build -mod=readonly -buildvcs=false $(quick_build) \
		-tags osusergo$$(comma)ipam_provider_operator -ldflags '-s -w -X $(CILIUM_MODULE)/pkg/version.ciliumVersion=$(CILIUM_VERSION)' \
		-o '$(CURDIR)/$(CILIUM)/bin/' $(CILIUM_PROGRAMS)))

cilium_sources = $$(export GOWORK=off GOFLAGS= && cd test/e2e/programs/cilium && go mod download $(CILIUM_MODULE) && go list -m -f '{{.Dir}}' $(CILIUM_MODULE))
$(eval $(call e2e_result,cilium-base,$(CILIUM)/base,test/e2e/machines/common/base.sh test/e2e/machines/cilium/base.sh test/e2e/programs/cilium/go.mod,,\
	$(E2E_ROOT) test/e2e/machines/cilium/base.sh "$$(cilium_sources)" $(CILIUM)/base))

$(CILIUM)/.served: $(call e2e_stamps,cilium cilium-base helm) test/e2e/programs/images/main.go $(call rebuild_if_gone,$(CILIUM)/served)
	$(e2e_own_programs)
	@mkdir -p $(CILIUM)/served
	$(E2E)/bin/images -programs $(CILIUM)/bin -base $(CILIUM)/base -out $(CILIUM)/served -cilium $(CILIUM_VERSION)
	$(E2E)/bin/helm package "$(cilium_sources)/install/kubernetes/cilium" --destination $(CILIUM)/served
	tar -czf $(CILIUM)/served/helm.tar.gz -C $(E2E)/bin --transform 's|^|linux-amd64/|' helm
	@touch $@
