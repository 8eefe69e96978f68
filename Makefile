# Muster. `make` lists the targets. What a target needs of the machine it installs by package name.

include mk/go.mk mk/test-deps.mk mk/tools.mk mk/docs.mk mk/rendezvous.mk mk/e2e.mk mk/terraform.mk mk/package.mk
include mk/ci-job.mk mk/tiny-guests.mk mk/netboot.mk

SHELL := /bin/bash
.SHELLFLAGS := -o pipefail -c
.DEFAULT_GOAL := help

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z][a-z0-9-]*:.*## / { printf "%-17s %s\n", $$1, $$2 }' $(MAKEFILE_LIST) | sort

.PHONY: build
build: debian go rendezvous notices ## build bin/gen, which carries the control planes' program
	CGO_ENABLED=0 $(GEN_OS:%=GOOS=%) $(GEN_ARCH:%=GOARCH=%) go build -trimpath -buildvcs=false -ldflags '$(version_ldflags)' -o bin/gen ./cmd/gen

# The rendezvous is linked with Debian's libraries, which apt fetches.
.PHONY: debian
debian:
	@command -v apt-get >/dev/null || { echo "make build needs Debian 12 or later, and this system has no apt-get." \
		"With Docker or Podman, this builds bin/gen for this computer: make build-in-container" >&2; exit 1; }

.PHONY: build-in-container
build-in-container: ## build bin/gen on a system that is not Debian, such as macOS, with Docker or Podman
	@mk/container.sh

.PHONY: example
example: build ## render the tutorial's cluster into out/
	bin/gen -spec examples/tutorial/cluster.yaml -out out/

# With this the compiler, staticcheck and the tests take memory in place of time.
lazy_gc := GOGC=400 GOMEMLIMIT=3GiB

# As a part of go test, go vet reads all libraries once and not twice.
.PHONY: check
check: go ## format, go vet, and all tests that need only Go
	$(check_format)
	$(lazy_gc) go test -vet=all ./...

# The tests of make check are among those with the tag, so they run once.
.PHONY: test
test: test-deps build vet tools ## install what the tests need and run them
	$(lazy_gc) go test -tags consumers -timeout 60m ./...
	$(lazy_gc) $(MAKE) --no-print-directory test-rendezvous

.PHONY: test-long
test-long: check test-deps go build tools ## the rendezvous under 500 random schedules, and every end-to-end case (hours)
	$(MAKE) --no-print-directory test-rendezvous
	$(MAKE) --no-print-directory test-schedules SCHEDULES=500
	$(MAKE) --no-print-directory test-package
	$(MAKE) --no-print-directory test-unstable
	$(MAKE) --no-print-directory test-guests
	$(MAKE) --no-print-directory test-terraform
	$(MAKE) --no-print-directory test-netboot
	$(MAKE) --no-print-directory e2e CASES=all
	go test -timeout 1h ./test/golden -run '^TestPairs$$' -args -partners 1000
	MUSTER_TEST_EVERY_CUT=yes go test -tags consumers -timeout 4h ./templates
	go test -tags consumers ./templates -run '^TestKubectlStandIn$$' -args -kubernetes $(CURDIR)/build/e2e/bin
	go test -tags e2e -timeout 2h ./test/charts -run '^(TestCilium|TestCalicoOperator)$$' -args -kubernetes $(CURDIR)/build/e2e/bin
	go test -tags e2e ./internal/rendezvous/kubernetes -run '^TestServingAtAPIServer$$' -args -kubernetes $(CURDIR)/build/e2e/bin

# Crash inputs land in the testdata of the target's package: commit them with the mend.
FUZZTIME ?= 30s
.PHONY: fuzz
fuzz: test-deps go ## let every fuzz target look for new inputs, for FUZZTIME each
	@git grep -o '^func Fuzz[A-Za-z]*' -- '*_test.go' | while IFS=: read -r file name; do \
		go test -run '^$$' -fuzz "^$${name#func }$$" -fuzztime $(FUZZTIME) "./$${file%/*}" || exit; done

.PHONY: bench
bench: test-deps build tools ## time and memory of gen beside cp -r and beside the tools that people use in its place
	go run ./test/bench -gen bin/gen -butane build/tools/butane
	$(MAKE) --no-print-directory bench-rendezvous

check_format = @unformatted=$$(gofmt -l $$(git ls-files --cached --others --exclude-standard '*.go')); \
	[ -z "$$unformatted" ] || { echo "not gofmt-ed: $$unformatted"; exit 1; }
staticcheck = $(lazy_gc) "$$(go -C $(CURDIR) tool -modfile=test/tools/lint/go.mod -n staticcheck)" -checks inherit,-ST1005
# system_packages have files for single operating systems.
system_packages := ./cmd/gen $(addprefix ./internal/,durable kubeconfig outdir secrets serve vm)
# own_modules have code of ours and a go.mod of their own.
own_modules := test/e2e/programs/coredns test/e2e/programs/flannel

.PHONY: vet
vet: go $(RENDEZVOUS_DIR)/$(rendezvous_host)/sysroot.stamp ## check formatting, the length of lines and go.mod, and run go vet, staticcheck and shellcheck
	$(check_format)
	@test/tools/install-missing.sh shellcheck
	mk/lint.sh
	go mod tidy -diff
	$(lazy_gc) go vet ./...
	$(lazy_gc) go vet -tags consumers ./...
	go vet -tags e2e ./test/e2e ./test/netboot ./test/charts ./test/terraform ./internal/rendezvous/kubernetes
	$(staticcheck) -tags consumers,e2e ./...
	for os in darwin windows; do GOOS=$$os $(staticcheck) $(system_packages) || exit; done
	$(call rendezvous_env,$(rendezvous_host)) go vet -tags $(RENDEZVOUS_TAGS) ./internal/rendezvous/... ./cmd/rendezvous
	$(call rendezvous_env,$(rendezvous_host)) $(staticcheck) -tags $(RENDEZVOUS_TAGS) ./internal/rendezvous/... ./cmd/rendezvous

# This compiles CoreDNS and flannel, as the end-to-end tests do, so it runs with them.
.PHONY: vet-e2e
test-long: vet-e2e
vet-e2e: go ## run go vet and staticcheck on the modules of the end-to-end tests
	for module in $(own_modules); do (cd $$module && GOWORK=off go vet ./... && GOWORK=off $(staticcheck) ./...) || exit; done

.PHONY: golden
golden: go ## rewrite test/golden after a change that is meant
	go test ./test/golden -run '^TestGolden$$' -update

.PHONY: clean
clean: ## remove what was built
	rm -rf bin build internal/rendezvous/binaries/builds/*.gz
