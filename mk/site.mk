# The manual as a static site. MkDocs Material comes from conda-forge, because Debian 12's MkDocs cannot check anchors.
# To use an existing installation instead: make site MKDOCS=/path/to/mkdocs

SITE_TOOLS := build/site-tools
MATERIAL_VERSION := 9.7.6
MKDOCS ?= $(SITE_TOOLS)/material-$(MATERIAL_VERSION)/bin/mkdocs
# The pages of the commands come from the help of this binary.
SITE_GEN ?= $(SITE_TOOLS)/gen
site_modules := $(SITE_TOOLS)/node_modules/.package-lock.json

##@ The manual as a site

.PHONY: site
site: $(MKDOCS) $(SITE_GEN) $(site_modules) ## build the manual into build/site; a broken link fails the build
	GEN=$(SITE_GEN) NO_MKDOCS_2_WARNING=1 PYTHONDONTWRITEBYTECODE=1 $(MKDOCS) build --strict
	@printf 'To read it at http://127.0.0.1:8000, run:\n  python3 -m http.server --bind 127.0.0.1 --directory build/site\n'

.PHONY: test-site
test-site: site ## test the site's search and diagrams in Chromium (needs Node.js 26)
	@command -v chromium >/dev/null || test/tools/install-missing.sh chromium
	CHROMIUM=$$(command -v chromium) NODE_PATH=$(SITE_TOOLS)/node_modules node --test test/docs/site.test.js

.PHONY: $(SITE_TOOLS)/gen
$(SITE_TOOLS)/gen: go
	CGO_ENABLED=0 go build -trimpath -buildvcs=false -o $@ ./cmd/gen

$(SITE_TOOLS)/material-%/bin/mkdocs:
	@command -v micromamba >/dev/null || { \
		printf 'micromamba was not found. Install it, or install mkdocs-material $* yourself and run:\n  make site MKDOCS=/path/to/mkdocs\n' >&2; \
		exit 1; }
	micromamba create --quiet --yes --prefix '$(CURDIR)/$(SITE_TOOLS)/material-$*' --override-channels --channel conda-forge mkdocs-material=$*

$(site_modules): mk/site/package.json mk/site/package-lock.json
	@command -v npm >/dev/null || test/tools/install-missing.sh npm
	install -D -m 644 -t $(SITE_TOOLS) $^
	npm ci --prefix $(SITE_TOOLS) --ignore-scripts --no-audit --no-fund
