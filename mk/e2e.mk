# The end-to-end cases: test/e2e boots machines from nothing but what gen wrote, and waits until they are a cluster.
#
# A case is the Go test Test<Machine>_<Subject>. Before it runs, make builds the target machine-<Machine>, and the
# prerequisites of case-<Machine>_<Subject> if it has any. Both are in test/e2e/machines/*/machine.mk. Everything goes
# into build/e2e. The name of a stamp has the digest of its sources, so a second run builds nothing.
#
# Needs the targets go, test-deps and rendezvous, and the functions of tools.mk.

E2E := build/e2e
E2E_ROOT := $(if $(filter-out 0,$(shell id -u)),sudo)
E2E_STAMPS :=
# The recipe that runs cases. A flag that follows it replaces the same flag here.
e2e_run = cd test/e2e && $(E2E_ROOT) ../../$(E2E)/e2e.test -test.v -test.timeout 12h

# $(call e2e_result,NAME,RESULT,FILES,WORDS,COMMAND): COMMAND makes RESULT, and runs again when FILES or WORDS change.
define e2e_result
E2E_STAMPS += $(E2E)/.stamps/$(1)@$(call digest,$(3),$(4))
$(E2E)/.stamps/$(1)@%: $(call rebuild_if_gone,$(2)) | test-deps go
	@mkdir -p $(E2E)/.stamps $(dir $(2)) && rm -f $(E2E)/.stamps/$(1)@*
	$(5)
	@touch $$@
endef

# $(call e2e_stamps,NAMES): what to depend on for these results.
e2e_stamps = $(foreach name,$(1),$(or $(filter $(E2E)/.stamps/$(name)@%,$(E2E_STAMPS)),\
	$(error no e2e_result before this line has the name $(name))))

# $(call e2e_program,NAME,MODULE FOLDER,MAIN PACKAGE,LDFLAGS,BUILD FLAGS): a static program.
e2e_program = $(call e2e_result,$(notdir $(1)),$(E2E)/bin/$(1),$(wildcard $(addprefix test/e2e/programs/$(2)/,go.mod go.sum *.go)),$(3) $(4),\
	$$(lazy_gc) GOWORK=off GOFLAGS= CGO_ENABLED=0 go -C test/e2e/programs/$(2) build -mod=readonly -buildvcs=false $(5) -ldflags '$(4)' \
		-o '$(CURDIR)/$(E2E)/bin/$(1)' $(3))

# A file may use the results of those before it.
include $(patsubst %,test/e2e/machines/%/machine.mk,common debian12 debian13 newest plain conformance prebuilt apply installed cilium production centos7 flatcar network-manager ubuntu cloud)

E2E_CASES := $(sort $(shell sed -n 's/^func Test\([A-Za-z0-9]*_[A-Za-z0-9]*\).*/\1/p' test/e2e/*_test.go))
e2e_machine_of = $(firstword $(subst _, ,$(1)))
E2E_MACHINES := $(sort $(foreach case,$(E2E_CASES),$(call e2e_machine_of,$(case))))

.PHONY: $(E2E_CASES:%=case-%) $(E2E_MACHINES:%=machine-%)
$(foreach case,$(E2E_CASES),$(eval case-$(case): machine-$(call e2e_machine_of,$(case))))

# $(call e2e_named,WORD): the cases that a word of CASES stands for.
e2e_named = $(if $(filter all,$(1)),$(E2E_CASES),$(filter $(1) $(1)_%,$(E2E_CASES)))
e2e_chosen := $(sort $(foreach word,$(CASES),$(call e2e_named,$(word))))
e2e_unknown := $(strip $(foreach word,$(CASES),$(if $(call e2e_named,$(word)),,$(word))))

# A wrong name stops make before it builds anything. Other targets have their own meaning of CASES.
ifneq ($(and $(filter e2e,$(MAKECMDGOALS)),$(if $(e2e_chosen),$(e2e_unknown),none)),)
$(info The machines, and their cases:)
$(foreach machine,$(E2E_MACHINES),$(info $(machine): $(call e2e_named,$(machine))))
$(error $(if $(e2e_unknown),no case or machine is called $(e2e_unknown),CASES is empty): \
	write make e2e CASES="NAME ..." with cases or machines of the list above, or CASES=all)
endif

##@ Boot clusters

# Each case has a process of its own, so that its result is written before the next one begins. 130 means Ctrl+C.
# make test-release sets E2E_BUILT, because no build may replace a program that another case is running.
e2e_needs = $(if $(E2E_BUILT),,e2e-harness $(e2e_chosen:%=case-%))
.PHONY: e2e
e2e: $(e2e_needs) ## build and run end-to-end cases: CASES="CentOS7_Tutorial Flatcar ..." or all; without CASES it lists them
	@failed=; for name in $(e2e_chosen); do \
		($(e2e_run) -test.run "^Test$$name\$$"); \
		case $$? in 0) ;; 130) exit 130 ;; *) failed+=" $$name" ;; esac; \
	done; \
	[ -z "$$failed" ] || { echo "e2e: these cases failed:$$failed" >&2; exit 1; }

# The release set proves the README and tier 1 of the support matrix, as TestReleaseSetProvesTierOne checks. Its first tier
# compiles no Kubernetes, and starts no VM, so two cases run at a time. The long ones come early, so that no core is idle at the end.
RELEASE_TIER_1 := Debian12_VirtualIP Apply_Status Apply_Defaults Installed_Dnf Ubuntu_2404 Installed_Cluster Apply_Mirror \
	Debian12_PowerCuts Apply_Proxy CentOS7_Tutorial Prebuilt_Hardened Debian13_Tutorial Flatcar_DualStack Debian12_BakedImage \
	Debian12_Recipes Prebuilt_Cluster
RELEASE_TIER_2 := Plain_FirstScreen Apply_SickMachine Apply_Lifecycle Apply_NextSystem Apply_Current Production_Updates \
	Production_Recovery Cloud_Up Cloud_Serve
TIER ?= 1
release_jobs = $(if $(filter 1,$(TIER)),2,1)
release_cases = $(or $(RELEASE_TIER_$(TIER)),$(error the release set has no tier $(TIER): write TIER=1 or TIER=2))

.PHONY: test-release
test-release: ## run a tier of the release set, TIER=1 or TIER=2; a second run resumes the first (needs micromamba)
	@$(MAKE) --no-print-directory --jobs 2 e2e-harness $(release_cases:%=case-%)
	@E2E_BUILT=yes MAKE='$(MAKE)' mk/resume.sh build/test-long $(release_jobs) $(release_cases:%=e2e-%)

# make test-release and make test-long have a target for each case, so that a second run leaves out those that have passed.
E2E_CASE_TARGETS := $(E2E_CASES:%=e2e-%)
.PHONY: $(E2E_CASE_TARGETS)
$(E2E_CASE_TARGETS): e2e-%:
	@$(if $(e2e_subject_$*),mk/still-proven.sh $* $(e2e_subject_$*) ||) $(MAKE) --no-print-directory e2e CASES=$*

# These cases are long, and shorter cases cover everything but their subject. make test-long runs them only if one of the
# subject's files has changed since their result.
e2e_subject_Plain_Conformance := $(CONFORMANCE_MODULE) test/tools/containerd test/e2e/conformance_test.go test/e2e/specs/conformance.yaml \
	test/e2e/machines/conformance internal/plan/containerd.go internal/plan/hardening.go internal/spec/hardening.go \
	templates/scripts/harden.sh templates/scripts/bootstrap/hardening.sh templates/scripts/prepare/runtime-containerd.sh
e2e_subject_CentOS7VM_IPVS := profiles/centos7-docker.yaml test/e2e/specs/centos7-machine.yaml templates/units/muster-modules.service \
	templates/scripts/ipvs.modules templates/scripts/prepare/modules.sh templates/scripts/prepare/kernel-modules.sh
e2e_subject_PrebuiltVM_NextKernel := test/e2e/next_kernel_test.go test/e2e/machines/prebuilt/next-kernel.sh \
	internal/operate/apply/updates.go internal/operate/apply/reboot.go internal/operate/rolling/reboot.go \
	$(addprefix templates/scripts/,updates.sh list-updates.sh install-updates.sh newest-kernel.sh old-kernels.sh reboot.sh \
		apply/updates.sh apply/old-kernels.sh)
e2e_subject_Apply_RotationThree := test/e2e/apply_rotation_test.go internal/secrets internal/rendezvous/formation \
	$(addprefix internal/operate/apply/,rotate.go rotate_access.go rotate_plan.go secrets_record.go) \
	$(addprefix templates/scripts/apply/,credentials.sh rendezvous.sh retire.sh)
e2e_subject_Debian12VM_IPVS := test/e2e/vm_test.go test/e2e/specs/machine.yaml internal/render/iso \
	$(addprefix internal/plan/,kernel.go kernel_arguments.go mounts.go nftables.go offload.go network.go) \
	$(addprefix templates/scripts/,arguments.sh ipvs.modules prepare/modules.sh prepare/kernel-arguments.sh prepare/mounts.sh \
		prepare/offload.sh)

##@ Test, as CI does

.PHONY: test-boot
test-boot: machine-Prebuilt machine-Host e2e-harness ## boot two machines from prebuilt programs to Ready and nginx, and apply a change (needs micromamba)
	$(e2e_run) -test.run '^Test(Prebuilt_Cluster$$|Host_)' -test.timeout 45m -record=false

##@ Boot clusters

# It builds only gen and the test, and needs no root.
PROFILES ?= all
.PHONY: test-official
test-official: e2e-harness ## run gen up with the official image of each profile, or of PROFILES="NAME ..." (needs the internet and KVM)
	@test/tools/install-missing.sh qemu-system-x86 qemu-utils ovmf openssh-client iproute2 $(if $(shell command -v kubectl),,kubernetes-client)
	cd test/e2e && ../../$(E2E)/e2e.test -test.v -test.timeout 12h -test.run '^TestCloud_Up$$' -official '$(PROFILES)'

# The last release is built from git's history with the flags of make build, and with its own rendezvous.
last_release := $(notdir $(patsubst %/rendezvous,%,$(lastword $(RENDEZVOUS_RELEASED))))
BENCH_RELEASED := build/bench/$(last_release)/gen

$(BENCH_RELEASED): $(lastword $(RENDEZVOUS_RELEASED)) test/e2e/machines/apply/released.sh | go
	OPTIMIZE=yes test/e2e/machines/apply/released.sh $(last_release) $< $@

$(eval $(call e2e_result,large-index,$(E2E)/large-index,test/e2e/machines/prebuilt/large-index.sh,,\
	test/e2e/machines/prebuilt/large-index.sh $(E2E)/large-index))

# ROUNDS=1 boots once in each way. SCENARIO is 100Mbit, Unlimited, Cilium, ThreeControlPlanes, SharedUplink or ReplayCheck; by
# default all of them run.
# BOOT=WithoutRouter times the wait for an IPv6 router instead.
ROUNDS ?= 3
bench_boot_machines := machine-Prebuilt $(if $(filter Cilium,$(or $(SCENARIO),Cilium)),machine-Production) $(BENCH_RELEASED) \
	$(call e2e_stamps,large-index)
.PHONY: bench-boot
bench-boot: e2e-harness $(if $(BOOT),machine-Debian12,$(bench_boot_machines)) ## time a first boot at 100 Mbit/s, next to a good script, the last release and a baked image
	$(e2e_run) -test.v=false -test.run '^$$' -test.bench '^BenchmarkBoot$(BOOT)$$/$(SCENARIO)' -test.benchtime 1x \
		$(if $(BOOT),-test.count,-rounds) $(ROUNDS) -released $(abspath $(BENCH_RELEASED))

.PHONY: test-page
# Open the page of gen serve in Chromium (PICTURE=FILE: also write its picture).
test-page: | go
	@test/tools/install-missing.sh chromium
	go test -tags e2e ./internal/provision/serve -run '^TestPageInBrowser$$' -args -picture '$(abspath $(PICTURE))'

.PHONY: e2e-harness
e2e-harness: rendezvous | go test-deps
	CGO_ENABLED=0 go build -buildvcs=false -o $(E2E)/gen ./cmd/gen
	CGO_ENABLED=0 go test -c -vet=off -tags e2e -ldflags "-X muster/test/e2e.builtFrom=$$(mk/main-commit.sh 2>/dev/null)" -o $(E2E)/e2e.test ./test/e2e
