# What users install, and what a release consists of.
#
# Needs the targets and functions of go.mk, rendezvous.mk and test.mk.

PACKAGE := build/package
# make install copies to this folder. DESTDIR comes before it, for people who make packages of their own.
PREFIX ?= /usr/local
DESTDIR ?=

# version_ldflags make the linker write the commit into a program. A container has no clone, and gets it as GEN_STAMP.
version_ldflags = -X "muster/internal/base/version.stamped=$(or $(GEN_STAMP),$(shell mk/version.sh))"

# The digests of everything that is there.
package_sums = cd $(PACKAGE) && sha256sum muster* >SHA256SUMS

##@ Install and release

.PHONY: notices install uninstall package package-sources test-package test-image test-renovate
notices: rendezvous | go
	@mk/notices.sh $(RENDEZVOUS_DIR)/$(rendezvous_host)/notices >bin/notices
	@gzip --best --no-name --stdout bin/notices >$(RENDEZVOUS_EMBEDDED)/notices.gz.new
	@cmp --silent $(RENDEZVOUS_EMBEDDED)/notices.gz.new $(RENDEZVOUS_EMBEDDED)/notices.gz && rm $(RENDEZVOUS_EMBEDDED)/notices.gz.new || \
		mv $(RENDEZVOUS_EMBEDDED)/notices.gz.new $(RENDEZVOUS_EMBEDDED)/notices.gz

install: build ## install gen below PREFIX (/usr/local), with its man pages and completions
	mk/share.sh $(PACKAGE)/install
	@mk/give-back.sh bin build/go $(RENDEZVOUS_DIR) $(RENDEZVOUS_EMBEDDED) $(PACKAGE)
	@mk/install.sh install '$(DESTDIR)$(PREFIX)' bin/gen $(PACKAGE)/install

uninstall: ## remove what make install has put below PREFIX
	@mk/install.sh uninstall '$(DESTDIR)$(PREFIX)'

package: build ## make the packages of a release in build/package: archives, deb, rpm, container image and checksums
	@test/tools/install-missing.sh jq
	VERSION_LDFLAGS='$(version_ldflags)' mk/package.sh $(PACKAGE)
	$(package_sums)

package-sources: build ## add the sources of a release to build/package, with Debian's of the C libraries (after make package)
	mkdir -p $(PACKAGE)
	mk/source.sh $(PACKAGE)
	$(package_sums)

test-package: build ## install the deb in a fresh Debian, use it there as an ordinary user, and remove it
	@test/tools/install-missing.sh jq mmdebstrap debian-archive-keyring
	VERSION_LDFLAGS='$(version_ldflags)' SYSTEMS=linux ARCHITECTURES=$(rendezvous_host) mk/package.sh build/test-package
	$(if $(filter-out 0,$(shell id -u)),sudo) test/repo/package.sh build/test-package/muster_*_$(rendezvous_host).deb

# IMAGE is the archive to test, such as that of make package. By default an image is built for this host's architecture.
test-image: build $(ci_job_stamp) ## run the main job and the CI job in the container image, as an unprivileged user (needs micromamba)
	@test/tools/install-missing.sh jq skopeo umoci runc qemu-user-static
	$(if $(IMAGE),,VERSION=test SOURCE_DATE_EPOCH=0 mk/image.sh build/test-image.tar $(rendezvous_host)=bin/gen)
	go test -tags e2e -count 1 $(if $(filter-out 0,$(shell id -u)),-exec sudo) ./test/docs -run '^TestImage' -args \
		-ci-tools $(CURDIR)/$(CI_JOB)/bin -ci-gen $(CURDIR)/bin/gen -image $(abspath $(or $(IMAGE),build/test-image.tar))

RENOVATE := build/renovate

# The test's network namespace has only loopback, so Renovate reaches nothing but the test's servers.
test-renovate: build $(ci_job_stamp) $(RENOVATE)/node_modules/.package-lock.json ## run the real Renovate with the preset (needs micromamba)
	PATH=$(CURDIR)/$(RENOVATE)/node/bin:$$PATH go test -tags e2e -count 1 -timeout 30m \
		-exec "unshare --map-root-user --net sh -ec 'ip link set lo up; exec \"\$$@\"' sh" ./test/docs -run '^TestRenovate$$' -args \
		-ci-tools $(CURDIR)/$(CI_JOB)/bin -ci-gen $(CURDIR)/bin/gen -renovate $(CURDIR)/$(RENOVATE)/node_modules/.bin

# Renovate 44 requires Node.js 24, and does not support 26.
$(RENOVATE)/node_modules/.package-lock.json: test/tools/renovate/package.json test/tools/renovate/package-lock.json
	rm -rf $(RENOVATE)
	micromamba create --quiet --yes --prefix $(CURDIR)/$(RENOVATE)/node --override-channels --channel conda-forge nodejs=24.16.0
	cp $^ $(RENOVATE)
	PATH=$(CURDIR)/$(RENOVATE)/node/bin:$$PATH npm ci --prefix $(RENOVATE) --ignore-scripts --no-audit --no-fund
