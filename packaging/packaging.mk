# Targets of packaging/; the Makefile includes this file.

# Each platform but that of this machine takes some minutes the first time.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
PACKAGES_DIR ?= build/packages
PACKAGES_LIMIT ?= 30m

##@ Packages

.PHONY: packages
packages: $(TOOLS)/nfpm ## archives, .deb, .rpm, image, charts, SBOM and checksums for PLATFORMS into build/packages
	go -C packaging run ./assemble -source '$(CURDIR)' -out '$(abspath $(PACKAGES_DIR))' -platforms '$(PLATFORMS)' -nfpm '$(CURDIR)/$(TOOLS)/nfpm'

.PHONY: test-packages
test-packages: PLATFORMS = linux/$(shell go env GOARCH)
test-packages: packages $(TOOLS)/promtool ## as root: the .deb and the .rpm in a fresh Debian, the image in an empty root, the charts on Kubernetes (limit PACKAGES_LIMIT)
	packaging/acceptance/run.sh '$(abspath $(PACKAGES_DIR))' -timeout=$(PACKAGES_LIMIT) $(TEST_ARGS)

.PHONY: lint-packages
lint-packages: $(TOOLS)/golangci-lint ## the linters on the module in packaging/
	$(LINT_ENV) scripts/lint-go.sh $(TOOLS)/golangci-lint packaging
