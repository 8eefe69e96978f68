# The machines of prebuilt/machine.mk for gen apply. They begin one minor version earlier, and their sites have both versions.
#
# Below build/e2e/apply are
#
#   older     bin and layer of the Kubernetes that the clusters begin with, and Debian's etcd 3.5
#   patched   the patch of etcd 3.5, and an archive with its image
#   newer     etcd 3.6, and an archive with its image. All else of the newer version is in build/e2e/prebuilt
#   mirror    the package sources of both versions
#   flatcar   a root in Flatcar's shape, and the archive of CNI plugins that it fetches
#   debian13  the package source for the root of Debian 13 in build/e2e/plain13
#   released  gen of each earlier release
#
# Below build/e2e/dnf is what Apply_Dnf has in their place:
#
#   v1.*      bin and layer of each version of Kubernetes
#   image     to be laid over the root: rpm and dnf
#   mirror    the repositories of RPMs
#
# Below build/e2e/current is that of Apply_Current:
#
#   bin, layer  Kubernetes 1.36 with its etcd
#   patched     the patch of etcd 3.6, and an archive with its image
#   newer       bin and layer of the Kubernetes and etcd of debian13/machine.mk
#   mirror      the package sources of both versions

APPLY := $(E2E)/apply
APPLY_FROM := $(shell sed -n 's|^    version: v||p' test/e2e/specs/apply.yaml)
APPLY_ETCD := 3.5.32
APPLY_RELEASED := $(RENDEZVOUS_RELEASED:$(RENDEZVOUS_DIR)/released/%/rendezvous=$(APPLY)/released/%/gen)

machine-Apply: $(APPLY)/.mirror $(APPLY)/patched/etcd.tar $(APPLY)/newer/etcd.tar
case-Apply_Flatcar: $(APPLY)/.flatcar $(TOOL_ignition)
case-Apply_Firewalld: $(call e2e_stamps,root-firewalld)
case-Apply_NextSystem: $(APPLY)/.debian13 $(call e2e_stamps,containerd2 runc)
case-Apply_Patch: $(call e2e_stamps,containerd2)
case-Apply_Releases case-Apply_UpgradedByHand: $(APPLY_RELEASED)
case-Apply_Addons case-Apply_Rotation: $(APPLY)/released/db74ed67/gen
case-Apply_Update: $(lastword $(APPLY_RELEASED))
case-Apply_Defaults: $(APPLY)/released/7636bc60/gen
case-Prebuilt_Hostnames: $(APPLY)/released/87d275a7/gen

$(eval $(call e2e_result,apply-older,$(APPLY)/older/bin,test/e2e/programs/conda-kubernetes.sh,$(APPLY_FROM),\
	test/e2e/programs/conda-kubernetes.sh $(APPLY_FROM) $(APPLY)/older/bin))

$(APPLY)/.layer: $(call e2e_stamps,apply-older) $(PREBUILT)/.layer $(call rebuild_if_gone,$(APPLY)/older/layer)
	ln -sf -t $(APPLY)/older/bin $(addprefix ../../../prebuilt/bin/,cni coredns etcd flanneld images pause web)
	$(E2E_ROOT) test/e2e/machines/common/layer.sh $(APPLY)/older/bin $(PREBUILT)/base $(APPLY)/older/layer
	@touch $@

$(APPLY)/.mirror: $(APPLY)/.layer $(call e2e_stamps,root-plain helm) test/e2e/machines/common/mirror.sh $(call rebuild_if_gone,$(APPLY)/mirror)
	$(E2E_ROOT) env OLDER=$(APPLY)/older/layer test/e2e/machines/common/mirror.sh $(PLAIN)/root $(PREBUILT)/layer $(PREBUILT)/bin/cni \
		$(APPLY)/mirror containerd runc keepalived tree
	$(E2E_ROOT) tar -C $(E2E) -I 'gzip -1' -cf $(APPLY)/mirror/helm.tar.gz bin/helm
	@touch $@

# Debian's etcd cannot play the patch: it is older than the repair of the member list that 3.6 needs.
$(eval $(call e2e_result,apply-etcd,$(APPLY)/patched/etcd,$(wildcard test/e2e/programs/etcd/v$(APPLY_ETCD).*),,\
	$(call debian13_build,test/e2e/programs/etcd) -modfile=v$(APPLY_ETCD).mod -ldflags '-s -w' \
		-o '$(CURDIR)/$(APPLY)/patched/etcd' go.etcd.io/etcd/server/v3))

# $(call apply_etcd_image,FLAGS): the recipe for the image of the etcd next to the target.
apply_etcd_image = CGO_ENABLED=0 go run ./test/e2e/programs/images -programs $(@D):$(PREBUILT)/bin -base $(PREBUILT)/base -out $(@D) -etcd $(1)

$(APPLY)/patched/etcd.tar: $(call e2e_stamps,apply-etcd) $(PREBUILT)/.layer
	$(call apply_etcd_image,-etcd-tag $(APPLY_ETCD)-0)

$(APPLY)/newer/etcd.tar: $(TOOL_etcd-3.6) $(PREBUILT)/.layer
	install -D $(TOOLS)/etcd-3.6 $(@D)/etcd
	$(call apply_etcd_image)

$(APPLY)/.flatcar: $(APPLY)/.mirror test/e2e/machines/apply/flatcar.sh test/e2e/machines/flatcar/root.sh \
		$(shell find test/e2e/machines/flatcar/files -type f) $(call rebuild_if_gone,$(APPLY)/flatcar)
	$(E2E_ROOT) test/e2e/machines/apply/flatcar.sh $(PLAIN)/root $(APPLY)/mirror/debian $(PREBUILT)/bin/cni $(APPLY)/flatcar
	@touch $@

$(APPLY)/.debian13: $(PREBUILT)/.layer $(call e2e_stamps,root-plain13) test/e2e/machines/common/mirror.sh \
		$(call rebuild_if_gone,$(APPLY)/debian13/mirror)
	$(E2E_ROOT) env SUITE=trixie test/e2e/machines/common/mirror.sh $(PLAIN13)/root $(PREBUILT)/layer $(PREBUILT)/bin/cni \
		$(APPLY)/debian13/mirror containerd runc keepalived tzdata tzdata-legacy e2fsprogs rclone tree
	$(E2E_ROOT) sed -i 's|/debian /|/debian13 /|' $(APPLY)/debian13/mirror/image/etc/apt/sources.list
	@touch $@

$(APPLY_RELEASED): $(APPLY)/released/%/gen: $(RENDEZVOUS_DIR)/released/%/rendezvous test/e2e/machines/apply/released.sh | go
	$(lazy_gc) test/e2e/machines/apply/released.sh $* $< $@

DNF := $(E2E)/dnf
DNF_VERSIONS := $(shell sed -n 's|^\tdnf[A-Za-z]* *= "\(v.*\)"|\1|p' test/e2e/apply_dnf_test.go)
DNF_LAYERS := $(DNF_VERSIONS:%=$(DNF)/%/.layer)

$(eval $(call e2e_result,dnf-image,$(DNF)/image,test/e2e/machines/common/install.sh test/e2e/machines/apply/dnf.sh,,\
	$(E2E_ROOT) env THEN=test/e2e/machines/apply/dnf.sh test/e2e/machines/common/install.sh $(PLAIN)/root $(DNF)/image rpm dnf nftables))
$(call e2e_stamps,dnf-image): $(call e2e_stamps,root-plain)

$(DNF_LAYERS): $(DNF)/v%/.layer: test/e2e/programs/conda-kubernetes.sh $(PREBUILT)/.layer
	test/e2e/programs/conda-kubernetes.sh $* $(@D)/bin
	ln -s -t $(@D)/bin $(addprefix ../../../prebuilt/bin/,cni coredns etcd flanneld images pause web)
	$(E2E_ROOT) test/e2e/machines/common/layer.sh $(@D)/bin $(PREBUILT)/base $(@D)/layer
	@touch $@

$(DNF)/mirror/KEY: $(DNF_LAYERS) $(APPLY)/.mirror test/e2e/machines/apply/rpms.sh $(shell find test/e2e/machines/centos7/packages -type f)
	test/e2e/machines/apply/rpms.sh $(APPLY)/mirror/debian $(@D) $(DNF_VERSIONS:%=$(DNF)/%/layer)

case-Apply_Dnf: $(DNF)/mirror/KEY $(call e2e_stamps,dnf-image)

CURRENT := $(E2E)/current
CURRENT_MODULE := test/e2e/programs/kubernetes-v1.36
CURRENT_FROM := $(shell sed -n 's|^require k8s.io/kubernetes ||p' $(CURRENT_MODULE)/go.mod)
CURRENT_ETCD := 3.6.11

case-Apply_Current: $(CURRENT)/.mirror $(CURRENT)/patched/etcd.tar

# Go calls etcd's binary after its package, server.
$(eval $(call e2e_result,kubernetes-v1.36,$(CURRENT)/bin/kubeadm,$(wildcard $(CURRENT_MODULE)/*),$(DEBIAN13_PROGRAMS),\
	$(call debian13_build,$(CURRENT_MODULE)) $(quick_build) -ldflags '$(call kubeadm_ldflags,$(CURRENT_FROM))' \
		-o '$(CURDIR)/$(CURRENT)/bin/' $(DEBIAN13_PROGRAMS) go.etcd.io/etcd/server/v3 && mv $(CURRENT)/bin/server $(CURRENT)/bin/etcd))
$(eval $(call e2e_result,current-etcd,$(CURRENT)/patched/etcd,$(wildcard test/e2e/programs/etcd/v$(CURRENT_ETCD).*),,\
	$(call debian13_build,test/e2e/programs/etcd) $(quick_build) -modfile=v$(CURRENT_ETCD).mod -ldflags '-s -w' \
		-o '$(CURDIR)/$(CURRENT)/patched/etcd' go.etcd.io/etcd/server/v3))

$(CURRENT)/patched/etcd.tar: $(call e2e_stamps,current-etcd) $(PREBUILT)/.layer
	$(call apply_etcd_image,-etcd-tag $(CURRENT_ETCD)-0)

# Both versions have the CoreDNS of the newer one, each under its own tag.
$(CURRENT)/.mirror: $(call e2e_stamps,kubernetes-v1.36 kubernetes-v1.37 etcd-v3.7.0 coredns-v1.14.6 root-plain) $(PREBUILT)/.layer \
		test/e2e/machines/common/mirror.sh $(call rebuild_if_gone,$(CURRENT)/mirror)
	mkdir -p $(CURRENT)/newer/bin
	ln -srf -t $(CURRENT)/newer/bin $(addprefix $(DEBIAN13)/bin/,etcd $(E2E_KUBERNETES_PROGRAMS))
	for folder in $(CURRENT) $(CURRENT)/newer; do \
		ln -srf -t $$folder/bin $(DEBIAN13)/bin/coredns $(addprefix $(PREBUILT)/bin/,cni flanneld images pause web) && \
		$(E2E_ROOT) test/e2e/machines/common/layer.sh $$folder/bin $(PREBUILT)/base $$folder/layer || exit; \
	done
	$(E2E_ROOT) env OLDER=$(CURRENT)/layer test/e2e/machines/common/mirror.sh $(PLAIN)/root $(CURRENT)/newer/layer $(PREBUILT)/bin/cni \
		$(CURRENT)/mirror containerd runc keepalived
	@touch $@

##@ Boot clusters

.PHONY: bench-apply
bench-apply: e2e-harness machine-Apply ## time gen apply: batches next to one machine at a time, and an upgrade next to one by hand
	go test ./internal/operate/apply -run '^$$' -bench '^Benchmark(Batches|Drains)$$' -benchtime 1x -timeout 1h
	$(e2e_run) -test.run '^$$' -test.bench '^BenchmarkApply(Workers)?$$' -test.benchtime 1x
