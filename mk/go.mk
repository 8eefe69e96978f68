# Go itself. The machine's own is used if it is new enough for go.mod, or can fetch a newer one by itself (from 1.21
# on). Otherwise Debian's older Go fetches the release below as a module, which is compared with the digest in
# mk/go.sh.

GO_HOME := $(shell mk/go.sh --where)
export PATH := $(if $(GO_HOME),$(GO_HOME)/bin:)$(PATH)

# gen, its tests and the lint are compiled with the same settings, so that Go compiles each library once.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath,$(shell PATH="$(PATH)" go env GOFLAGS 2>/dev/null)) -trimpath

.PHONY: go
go:
	@mk/go.sh

##@ Rewrite what is generated

.PHONY: outdated
outdated: go ## list releases of Kubernetes that muster does not know or has no digests of
	@versions=$$(go list -m -versions k8s.io/kubernetes) && go run ./test/tools/outdated <<<"$$versions"
