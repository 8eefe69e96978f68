# The control planes' program: static with cgo, for linux/amd64 and linux/arm64, linked with Debian 13's libdqlite
# whatever this machine runs. The libraries come from a mirror of Debian, into a sysroot for each
# architecture under build/rendezvous. Go's build cache decides what has to be built again.
#
# Needs the targets of mk/go.mk and version_ldflags of mk/package.mk. cmd/gen embeds the compressed copy in
# internal/rendezvous/binaries/builds, so that gen itself stays pure Go.

RENDEZVOUS_SUITE := trixie
RENDEZVOUS_ARCHITECTURES := amd64 arm64
RENDEZVOUS_DIR := build/rendezvous
RENDEZVOUS_EMBEDDED := internal/rendezvous/binaries/builds
# Both compilers have Debian's names. The one for this machine's own architecture is in the package gcc.
RENDEZVOUS_PACKAGES := gcc binutils gzip libdeflate-tools util-linux \
	$(patsubst %,gcc-%-linux-gnu,$(filter-out $(subst _,-,$(shell uname -m)),x86-64 aarch64))

# Without HTTP/2, which neither curl's requests nor control planes need.
RENDEZVOUS_TAGS := libsqlite3,netgo,osusergo,nethttpomithttp2
RENDEZVOUS_LIBS := -ldqlite -lsqlite3 -luv -llz4 -lxxhash -lpthread -ldl -lrt -lm
# --no-warnings: the linker warns of dlopen, getaddrinfo and similar functions in static binaries. Nothing here calls
# them, because addresses are IP addresses and users are ids. binutils before 2.40, as in Ubuntu 22.04, lack the flag.
rendezvous_quiet = $(shell ld --help | grep -e --no-warnings >/dev/null && echo -Wl,--no-warnings)
RENDEZVOUS_LDFLAGS = -s -w -linkmode external -extldflags "-static -Wl,--gc-sections $(rendezvous_quiet)"

# Go would take these variables from the caller's environment. They are set here, so that everybody's build has the
# same bytes.
rendezvous_env = PATH="$(CURDIR)/$(RENDEZVOUS_DIR)/$(1)/bin:$$PATH" CC=rendezvous-cc CGO_ENABLED=1 GOOS=linux GOARCH=$(1) GOAMD64=v1 GOARM64=v8.0 \
	GOFLAGS= GOWORK=off CGO_CPPFLAGS= CGO_CFLAGS="-O2 -g0 -DMUSTER_SYSROOT_$$(sha256sum <$(RENDEZVOUS_DIR)/$(1)/packages | cut -c1-16)" \
	CGO_LDFLAGS="$(RENDEZVOUS_LIBS)"

rendezvous_host := $(shell dpkg --print-architecture 2>/dev/null)

##@ Build

.PHONY: rendezvous rendezvous-always rendezvous-test-deps test-rendezvous test-race test-race-clusters test-schedules bench-rendezvous
rendezvous: $(RENDEZVOUS_ARCHITECTURES:%=bin/rendezvous-%) ## build the control planes' static binary for amd64 and arm64, and the copies that gen embeds
	@ln -sf rendezvous-$(rendezvous_host) bin/rendezvous
	@$(foreach a,$(RENDEZVOUS_ARCHITECTURES),mk/rendezvous-check.sh bin/rendezvous-$(a) $(RENDEZVOUS_EMBEDDED)/rendezvous-$(a).gz $(a) &&) true

$(RENDEZVOUS_DIR)/deps.stamp: mk/rendezvous.mk
	@test/tools/install-missing.sh $(RENDEZVOUS_PACKAGES)
	@mkdir -p $(@D) && touch $@

$(RENDEZVOUS_DIR)/apt/apt.conf: test/tools/apt-suite.sh test/tools/debian-mirror.sh | $(RENDEZVOUS_DIR)/deps.stamp
	@echo "rendezvous: reading the package lists of Debian $(RENDEZVOUS_SUITE)"
	@ARCHITECTURES=amd64,arm64 test/tools/apt-suite.sh $(RENDEZVOUS_SUITE) $(@D)
	@touch $@

# A sysroot is kept until its script changes. `rm -r build/rendezvous` makes the next run take Debian's current point
# release.
$(RENDEZVOUS_DIR)/%/sysroot.stamp: mk/rendezvous-sysroot.sh $(RENDEZVOUS_DIR)/apt/apt.conf | $(RENDEZVOUS_DIR)/deps.stamp
	@mk/rendezvous-sysroot.sh $(RENDEZVOUS_DIR)/apt/apt.conf $* $(@D)
	@touch $@

##@ Test, as CI does

# The tests run a worker's real script, in network namespaces.
rendezvous-test-deps:
	@test/tools/install-missing.sh curl iproute2 openssl util-linux

# The programs of earlier releases, which the tests run together with today's.
RENDEZVOUS_RELEASED := $(patsubst %,$(RENDEZVOUS_DIR)/released/%/rendezvous,adb4383 9495d7a0 a96065f8 a035e59e 5a62eba5 87d275a7 db74ed67 c24c573b 7636bc60 d46729b0)
$(RENDEZVOUS_RELEASED): $(RENDEZVOUS_DIR)/released/%/rendezvous: mk/rendezvous-released.sh | $(RENDEZVOUS_DIR)/$(rendezvous_host)/sysroot.stamp go
	@mk/rendezvous-released.sh $* $(@D)/source
	@$(call rendezvous_env,$(rendezvous_host)) go build -C $(@D)/source -trimpath -buildvcs=false -tags $(RENDEZVOUS_TAGS) -ldflags '$(RENDEZVOUS_LDFLAGS)' \
		-o $(CURDIR)/$@ ./cmd/rendezvous

# Tests are compiled and linked like the product, static and with libdqlite. They make their own namespaces.
rendezvous_test = $(call rendezvous_env,$(rendezvous_host)) go test -trimpath -vet=off -tags $(RENDEZVOUS_TAGS) -ldflags '$(RENDEZVOUS_LDFLAGS)'
test-rendezvous test-race test-race-clusters: $(RENDEZVOUS_DIR)/$(rendezvous_host)/sysroot.stamp | go rendezvous-test-deps
sampled_releases = $(firstword $(RENDEZVOUS_RELEASED)) $(lastword $(RENDEZVOUS_RELEASED))
test-rendezvous: $(if $(QUICK),,$(if $(SHORT),$(sampled_releases),$(RENDEZVOUS_RELEASED)))
test-race-clusters: $(RENDEZVOUS_RELEASED)

# The clusters of these tests mostly wait, so more of them run at once than there are cores.
test-rendezvous: SCHEDULES = 2
test-rendezvous: ## run the tests of the rendezvous that need libdqlite, with SCHEDULES random schedules
	$(lazy_gc) $(rendezvous_test) -timeout 30m $(TESTFLAGS) ./internal/rendezvous/dqlite
	$(lazy_gc) $(rendezvous_test) -timeout 30m -parallel 8 $(SHORT) $(TESTFLAGS) ./cmd/rendezvous \
		-args $(if $(QUICK),-basic-sites -schedules 0,-schedules $(SCHEDULES))

# Five schedules have each size of cluster.
test-race: SCHEDULES = 5
test-race: ## run the rendezvous' packages and SCHEDULES random schedules with the race detector
	$(rendezvous_test) -race -timeout 30m ./internal/rendezvous/...
	$(rendezvous_test) -race -timeout 12h -parallel 4 -run '^TestSchedules$$' ./cmd/rendezvous -args -schedules $(SCHEDULES)

##@ Test at length

# Run all tests with clusters of real processes with the race detector, and SCHEDULES random schedules.
test-race-clusters: SCHEDULES = 20
test-race-clusters:
	$(rendezvous_test) -race -timeout 12h -parallel 4 ./cmd/rendezvous -args -schedules $(SCHEDULES)

# Many more schedules, without the race detector, which makes everything several times slower.
test-schedules: SCHEDULES = 500
test-schedules: $(RENDEZVOUS_DIR)/$(rendezvous_host)/sysroot.stamp | go rendezvous-test-deps
	$(rendezvous_test) -timeout 12h -parallel 6 -v -run '^TestSchedules$$' \
		./cmd/rendezvous -args -schedules $(SCHEDULES)

# Without the race detector, too.
bench-rendezvous: BENCH = .
bench-rendezvous: $(RENDEZVOUS_DIR)/released/c24c573b/rendezvous | go rendezvous-test-deps ## figures of the rendezvous, each next to a limit or c24c573b (BENCH=Idle: only that)
	$(rendezvous_test) -timeout 1h -run '^$$' -bench '$(BENCH)' -benchtime 1x ./cmd/rendezvous

# These always run, because Go knows what changed. A file in bin is replaced only if its bytes differ. Go does not
# look at the libraries when it decides whether to link again, so a new sysroot replaces the whole folder with the old
# result.
.PRECIOUS: $(RENDEZVOUS_DIR)/%/sysroot.stamp $(RENDEZVOUS_DIR)/%/rendezvous
$(RENDEZVOUS_DIR)/%/rendezvous: $(RENDEZVOUS_DIR)/%/sysroot.stamp rendezvous-always | go
	@echo "rendezvous: go build for $*, static, with Debian $(RENDEZVOUS_SUITE)'s libraries"
	@$(call rendezvous_env,$*) go build -trimpath -buildvcs=false -tags $(RENDEZVOUS_TAGS) \
		-ldflags '$(RENDEZVOUS_LDFLAGS) $(version_ldflags)' -o $@ ./cmd/rendezvous

bin/rendezvous-%: $(RENDEZVOUS_DIR)/%/rendezvous
	@mkdir -p $(@D)
	@cmp --silent $< $@ || install -m 0755 $< $@
	@embedded=$(RENDEZVOUS_EMBEDDED)/rendezvous-$*.gz; gzip --test $$embedded 2>/dev/null && gzip --decompress --stdout $$embedded | cmp --silent - $< || \
		{ libdeflate-gzip -12 -c <$< >$$embedded.new && mv $$embedded.new $$embedded; }
