# Tests and lint. mk/e2e.mk has the cases that boot clusters, and test/README.md says what each target covers.

##@ Test, as CI does

# With this the compiler, staticcheck and the tests take memory in place of time.
lazy_gc := GOGC=400 GOMEMLIMIT=3GiB

# As a part of go test, go vet reads all libraries once and not twice.
.PHONY: check
check: go ## format, go vet, and all tests that need only Go
	$(check_format)
	$(lazy_gc) go test -vet=all -timeout 60m ./...

# The tests of the rendezvous mostly wait, so they run next to the others. With -short, the tests that try very many
# combinations take a sample; make check and make test-rendezvous take all. go vet is left to make vet.
.PHONY: test test-full
test: QUICK = yes
test: ## the golden files, the tests of all packages, and the rendezvous on real dqlite, without the slowest tests
test-full: ## make test with the slowest tests
test test-full: build
	@$(MAKE) --no-print-directory --jobs 2 --keep-going SHORT=-short QUICK=$(QUICK) test-rendezvous test-packages

# With QUICK, these tests are left out, and so are the rendezvous' clusters with faults. Each goes through many inputs.
slow_tests := EverySpec|EverySpecOfReleases|Histories|HistoriesWithOtherWriters|SweepOfAccidents|SweepOfInnocentEvents|RepositoryHistories|RepositoryLife

# The longest come first, so that no core is idle at the end. nice leaves the rendezvous' clusters the time that their
# leases need. Some tests run make, which must not get the jobs and variables of this one.
tested_packages = ./cmd/gen ./internal/operate/apply ./test/golden ./test/released ./...
.PHONY: test-packages
test-packages: go
	MAKEFLAGS= $(lazy_gc) nice go test -vet=off -timeout 60m -p $$(($$(nproc) + 1)) $(SHORT) $(if $(QUICK),-skip '^Test($(slow_tests))$$') \
		$(TESTFLAGS) $(tested_packages)

# test/tools/changed chooses the targets, and sets their lists of packages.
BASE = $(if $(shell git rev-parse --verify --quiet origin/main),origin/main,main)
.PHONY: test-changed
test-changed: go ## lint and test what the changes since origin/main, or since BASE=COMMIT, can affect
	@go run ./test/tools/changed '$(BASE)' | xargs --no-run-if-empty --delimiter '\n' $(MAKE) --no-print-directory --keep-going SHORT=-short

# consumer_files have the tests that the tag adds or changes. make test-full has run all others.
files_with = $(shell grep -rlE --include='*.go' '$(1)' ./cmd ./internal ./profiles ./templates ./test)
consumer_files = $(call files_with,^//go:build .*consumers) $(wildcard $(addsuffix *_test.go,$(dir $(call files_with,ManySchedules))))
consumer_packages = ./templates/ ./test/golden/ $(sort $(dir $(consumer_files)))
consumer_tests = $(shell sed -nE 's/^func ((Test|Fuzz)\w*).*/\1/p' $(consumer_files) | sort -u | paste -sd'|')

# The two longest come first, so that no core is idle at the end. Several packages mostly wait, so one more runs than there are cores.
.PHONY: test-consumers
test-consumers: test-deps build tools ## the tests with the programs that read boot configs: cloud-init, Ignition, kubeadm (needs root)
	@$(lazy_gc) go test -tags consumers -vet=off -timeout 60m -p $$(($$(nproc) + 1)) -run '^($(consumer_tests))$$' $(TESTFLAGS) $(consumer_packages)

check_format = @unformatted=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
	[ -z "$$unformatted" ] || { echo "not gofmt-ed: $$unformatted"; exit 1; }
staticcheck = $(lazy_gc) "$$(go -C $(CURDIR) tool -modfile=test/tools/lint/go.mod -n staticcheck)" -checks inherit,-ST1005
# system_packages have files for single operating systems.
system_packages := ./cmd/gen $(addprefix ./internal/,base/durable operate/kubeconfig outdir secrets provision/serve provision/vm)
# staticcheck has every library compiled for each system, and reads only the types. So the compiler need not optimize.
types_only := '-gcflags=all=-N -l -dwarf=false'
# own_modules have code of ours and a go.mod of their own.
own_modules := test/e2e/programs/coredns test/e2e/programs/flannel

.PHONY: vet
vet: go ## check formatting, the length of lines and go.mod, and run go vet, staticcheck and shellcheck
	$(check_format)
	@test/tools/install-missing.sh shellcheck
	mk/lint.sh
	go mod tidy -diff
	$(lazy_gc) go vet ./...
	$(lazy_gc) go vet -tags consumers ./...
	go vet -tags e2e ./test/e2e ./test/e2e/netboot ./test/e2e/charts ./test/e2e/disks ./test/e2e/terraform ./internal/rendezvous/kubernetes
	$(staticcheck) -tags consumers,e2e ./...
	GOOS=darwin GOFLAGS="$(types_only)" $(staticcheck) $(system_packages)
	@$(MAKE) --no-print-directory vet-rendezvous

.PHONY: vet-changed-files vet-packages vet-rendezvous
vet-changed-files: go
	$(check_format)
	@test/tools/install-missing.sh shellcheck
	{ git diff -z --name-only --merge-base '$(BASE)' -- && git ls-files -z --others --exclude-standard; } | xargs --null mk/lint.sh
	go mod tidy -diff

vet-packages: go
	$(lazy_gc) go vet -tags consumers,e2e $(vetted_packages)
	$(staticcheck) -tags consumers,e2e $(vetted_packages)

vet-rendezvous: go $(RENDEZVOUS_DIR)/$(rendezvous_host)/sysroot.stamp
	$(call rendezvous_env,$(rendezvous_host)) go vet -tags $(RENDEZVOUS_TAGS) ./internal/rendezvous/... ./cmd/rendezvous
	$(call rendezvous_env,$(rendezvous_host)) $(staticcheck) -tags $(RENDEZVOUS_TAGS) ./internal/rendezvous/... ./cmd/rendezvous

# This compiles CoreDNS and flannel, as the end-to-end tests do, so it runs with them.
.PHONY: vet-e2e
vet-e2e: go
	for module in $(own_modules); do (cd $$module && GOWORK=off go vet ./... && GOWORK=off $(staticcheck) ./...) || exit; done

# Debian packages that the tests need on the machine itself. None of them runs a service: keepalived's one does nothing without a
# configuration, and that of nftables is off. cloud-init, containerd and netplan are not here: the tests use them in build/chroot-debian12 (see tools.mk), because
# installed they would take part in the machine's own next boot.

TEST_PACKAGES := \
	gcc libc6-dev libblkid-dev \
	mmdebstrap debian-archive-keyring \
	util-linux iproute2 procps systemd-container \
	xorriso genisoimage \
	shellcheck jq openssl gnupg curl python3 python3-yaml bash-completion \
	rpm createrepo-c dpkg-dev \
	libcurl3-nss nss-plugin-pem \
	cloud-image-utils cpio qemu-system-x86 qemu-utils ipxe-qemu binutils-x86-64-linux-gnu \
	cloud-guest-utils gdisk dosfstools mtools busybox wget \
	xfsprogs btrfs-progs f2fs-tools cryptsetup-bin \
	e2fsprogs fdisk mount openssh-client keepalived age nftables ethtool dnsmasq-base

.PHONY: test-deps
test-deps: ## install the Debian packages that the tests need, when missing
	@test/tools/install-missing.sh $(TEST_PACKAGES)

##@ Test at length

LONG_TESTS := check vet-e2e test-rendezvous test-race test-race-clusters test-schedules test-package test-unstable test-guests test-terraform \
	test-disks test-netboot test-page test-ci-job test-pairs test-every-spec test-histories test-every-cut test-api-server test-charts \
	test-proxy test-image test-renovate $(E2E_CASE_TARGETS)

.PHONY: test-long test-pairs test-every-spec test-histories test-every-cut test-api-server
test-long: test-deps build tools ## all long tests and end-to-end cases (hours), which test/README.md lists; a second run resumes the first
	@MAKE='$(MAKE)' mk/resume.sh build/test-long 1 $(LONG_TESTS)

test-pairs: go
	go test -timeout 1h ./test/golden -run '^TestPairs$$' -args -partners 1000

test-every-spec: go
	$(lazy_gc) go test -timeout 1h ./cmd/gen -run '^TestEverySpec' -args -every-spec

test-histories: go
	$(lazy_gc) go test -timeout 1h ./internal/operate/apply -run '^TestHistories$$' -args -histories 200

test-every-cut: build tools
	MUSTER_TEST_EVERY_CUT=yes go test -tags consumers -timeout 4h ./templates
	go test -tags consumers ./cmd/gen -run '^TestCutAndObstructed$$/^killed$$' -args -kills 200

test-api-server: build tools $(call e2e_stamps,programs helm)
	go test -tags consumers ./templates -run '^TestKubectlStandIn$$' -args -kubernetes $(CURDIR)/build/e2e/bin
	go test -tags e2e -timeout 2h ./test/e2e/charts -run '^(TestCilium|TestCalicoOperator)$$' \
		-args -tools $(CURDIR)/build/charts -kubernetes $(CURDIR)/build/e2e/bin
	go test -tags e2e ./internal/rendezvous/kubernetes -run '^TestServingAtAPIServer$$' -args -kubernetes $(CURDIR)/build/e2e/bin

# Crash inputs land in the testdata of the target's package: commit them with the mend.
FUZZTIME ?= 30s
.PHONY: fuzz
fuzz: test-deps go ## let every fuzz target look for new inputs, for FUZZTIME each
	@git grep -o '^func Fuzz[A-Za-z]*' -- '*_test.go' | while IFS=: read -r file name; do \
		go test -run '^$$' -fuzz "^$${name#func }$$" -fuzztime $(FUZZTIME) "./$${file%/*}" || exit; done

.PHONY: bench
bench: build $(BENCH_RELEASED) ## time and memory of gen, next to cp -r and to the last release
	go run ./test/tools/bench -gen bin/gen -released $(BENCH_RELEASED)
	$(MAKE) --no-print-directory bench-rendezvous

# The installer of gen serve, on machines under QEMU with a tiny image. Needs root, and 550 MB from Debian's mirror once.
# The logs of gen, the router and the machine's console stay in build/netboot/CASE.

.PHONY: test-netboot
# Install a tiny image by network boot: BIOS, Secure Boot, HTTP boot, arm64, power cuts, refusals (CASES=TestBIOS: one).
test-netboot: test-deps build
	@test/tools/install-missing.sh ovmf qemu-system-arm qemu-efi-aarch64
	go test -tags e2e -count=1 -timeout 2h -v ./test/e2e/netboot -run '$(CASES)' -args -gen $(CURDIR)/bin/gen -folder $(CURDIR)/build/netboot \
		-mirror "$$(test/tools/debian-mirror.sh)"

.PHONY: test-disks
# Boot guests with selectors, decoys and the recipes for disks and networks (CASES=TestRecipes: one), and try more seeds.
test-disks: build/disks/root.img tools
	go test -tags e2e -count=1 -timeout 2h -v ./test/e2e/disks -run '$(CASES)' -skip TestProxyModes
	go test -tags consumers -timeout 1h ./templates -run '^TestRandomDisksAndCuts$$' -args -volume-seeds 100

.PHONY: test-proxy
# Let kube-proxy go from ipvs to nftables and back in that guest, behind gen's firewall (needs micromamba).
test-proxy: build/disks/root.img $(call e2e_stamps,prebuilt prebuilt-base) | go
	go test -tags e2e -count=1 -timeout 1h -v ./test/e2e/disks -run TestProxyModes

build/disks/root.img: test/e2e/disks/image.sh | test-deps
	$< $(@D)

# gen up's network and QEMU's command lines, with guests that boot in seconds. Needs E2E_ROOT of e2e.mk.

TINY := build/tinyguest

.PHONY: test-guests test-arm64-store test-guests-deps
# Boot tiny guests for amd64 and arm64 in the network of gen up.
test-guests: test-arm64-store $(TINY)/amd64.img $(TINY)/arm64.img | go
	CGO_ENABLED=0 go test -c -tags e2e -o $(TINY)/vm.test ./internal/provision/vm
	$(E2E_ROOT) test/e2e/machines/tinyguest/run.sh $(TINY)

# Let the arm64 rendezvous form a store.
test-arm64-store: build build/arm64store/linux
	test/e2e/machines/arm64store/run.sh bin/gen build/arm64store

build/arm64store/linux: test/e2e/machines/arm64store/kernel.sh | test-guests-deps
	$< $(@D)

test-guests-deps: test-deps
	@test/tools/install-missing.sh binutils dosfstools mtools syslinux xz-utils qemu-system-arm qemu-efi-aarch64

$(TINY)/%.img: test/e2e/machines/tinyguest/image.sh test/e2e/machines/tinyguest/init | test-guests-deps
	@mkdir -p $(TINY)
	$(E2E_ROOT) test/e2e/machines/tinyguest/image.sh $* $@

# The examples for Terraform and OpenTofu: test/e2e/terraform applies them with the real programs, against mocks on loopback.

TERRAFORM := build/terraform
terraform_stamp := $(TERRAFORM)/.stamp@$(call digest,test/tools/terraform.sh)

.PHONY: test-terraform
# Apply examples/terraform with OpenTofu and the real providers, against mocks (needs micromamba).
test-terraform: build $(terraform_stamp)
	go test -tags e2e -count 1 -timeout 30m ./test/e2e/terraform -args -tools $(CURDIR)/$(TERRAFORM) -gen $(CURDIR)/bin/gen

$(terraform_stamp): | test-deps go
	test/tools/terraform.sh $(TERRAFORM)
	@touch $@

# Charts with the real Helm 3 and 4, Debian's docker-registry and a real API server, in network namespaces.

charts_stamp := build/charts/.stamp@$(call digest,test/tools/charts.sh)

.PHONY: test-charts
# Pin, pull and upgrade charts without a cluster (needs root and micromamba).
test-charts: build $(charts_stamp) $(call e2e_stamps,prebuilt)
	go test -tags e2e -count 1 -timeout 30m ./test/e2e/charts -run '^Test(Sources|ValuesAsHelm|Images|Upgrades|OtherWriters|Data|Drift)$$' \
		-args -tools $(CURDIR)/build/charts -kubernetes $(CURDIR)/build/e2e/prebuilt/bin

test-api-server: $(charts_stamp)

$(charts_stamp): | test-deps
	test/tools/charts.sh build/charts
	@touch $@

# The CI job of docs/generate/ci.md, run with the real sops and age, and checked by actionlint.

CI_JOB := build/ci-job
CI_JOB_PACKAGES := go-sops=3.13.1 actionlint=1.7.12
ci_job_stamp := $(CI_JOB)/.stamp@$(call digest,/dev/null,$(CI_JOB_PACKAGES))

.PHONY: test-ci-job
# Run the CI job of the manual with the real sops, and the weekly job (needs micromamba).
test-ci-job: build test-deps $(ci_job_stamp)
	go test -tags e2e -count 1 ./test/docs -run '^Test(CI|GitLab|Weekly)Job$$' -args -ci-tools $(CURDIR)/$(CI_JOB)/bin -ci-gen $(CURDIR)/bin/gen

.PHONY: vet-workflows
# Check all files in .github/workflows with actionlint, and their commands with shellcheck (needs micromamba).
vet-workflows: $(ci_job_stamp)
	@test/tools/install-missing.sh shellcheck
	$(CI_JOB)/bin/actionlint

$(ci_job_stamp):
	rm -rf $(CI_JOB)
	micromamba create --quiet --yes --prefix $(CURDIR)/$(CI_JOB) --override-channels --channel conda-forge $(CI_JOB_PACKAGES)
	@touch $@
