# `make` builds bin/pando. `make help` lists the other targets, and test/README.md explains the tiers of tests.

SHELL := /bin/bash
.DELETE_ON_ERROR:
MAKEFLAGS += --no-print-directory

VERSION := $(shell sed -n 's/^const Version = "\(.*\)"$$/\1/p' config/version.go)
# The commit and its time, in seconds. An archive made by git has them in this file. A clone asks git, which reads none of another
# user's: that is no reason not to build.
ARCHIVED := $(shell sed /Format/d packaging/commit)
COMMIT   := $(or $(COMMIT),$(word 1,$(ARCHIVED)),$(shell git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null))
DATE     := $(or $(word 2,$(ARCHIVED)),$(shell git log -1 --format=%ct 2>/dev/null),0)

# The compiler, the linker and vet get more memory, and take less time. These flags recompile nothing.
BUILD_FLAGS := -buildvcs=false "-toolexec=env GOGC=400"

# test and test-short compile as `go run .` and `go test` do, and so share their cache. All other targets compile as a release does,
# without the debug information that would only be stripped again. With STATIC=yes, those two do so as well.
STATIC ?= $(if $(filter-out test test-short,$(or $(MAKECMDGOALS),build)),yes)
ifeq ($(STATIC),yes)
export STATIC
export CGO_ENABLED := 0
BUILD_FLAGS += -trimpath -gcflags=all=-dwarf=false
else # The server imports none of these large packages, and they compile sooner without inlining and debug information.
BUILD_FLAGS += $(foreach p,pando/test github.com/getkin github.com/santhosh-tekuri go.yaml.in/yaml/v4 go/types,"-gcflags=$p/...=-l -dwarf=false")
endif
export GOFLAGS := $(strip $(BUILD_FLAGS) $(subst $(BUILD_FLAGS),,$(GOFLAGS)))

# What make builds, and for which machines a release is. If ARCHS is given, only MAC_ARCHS adds builds for macOS.
OUT   ?= bin/pando
DIST  ?= dist
ifeq ($(origin ARCHS),undefined)
ARCHS = amd64 arm64
MAC_ARCHS ?= amd64 arm64
endif

# With these arguments, the Dockerfile builds the release's binary. IMAGE_FLAGS adds flags of your own.
IMAGE_ARGS = --build-arg GO=$(patsubst go%,%,$(shell go env GOVERSION)) --build-arg COMMIT=$(COMMIT) \
	--build-arg ALLOW_OLD_GO=$(ALLOW_OLD_GO)

# How long each fuzz target and each benchmark runs.
FUZZTIME  ?= 10s
BENCHTIME ?= 1s

# How many seeds the simulation of raft runs.
SIMULATION ?= 1000
# How many packages run at a time, and how many tests in each. Most tests wait more than they compute.
JOBS ?= 6

# $(call with-tests,ARGUMENTS) lists the packages that have tests, so that no other package is compiled without need.
with-tests = $(or $(shell go list -e -find -buildvcs=false -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $1),./...)
PRODUCT    = $(filter-out pando/test/%,$(call with-tests,-tags long ./...))

# `go test` that ends with a report of what passed, failed and was skipped. The timeout only ends a test that hangs.
TIMEOUT ?= $(if $(PANDO_LIVES_TIME),0,60m)
TEST     = go run ./test/harness/run -count=1 -vet=off -timeout $(TIMEOUT)
LONG     = $(TEST) -tags long,full

.PHONY: build
build: ## bin/pando, a static binary
	go build -ldflags '-s -w -X pando/config.commit=$(COMMIT)' -o $(OUT) .

# The same commit and the same Go give the same bytes, wherever this runs.
.PHONY: release
release: ## archives, .deb, .rpm, lists of contents and checksums, in dist/
	@packaging/with-safe-go.sh packaging/release.sh '$(DIST)' '$(VERSION)' '$(COMMIT)' '$(DATE)' $(ARCHS:%=linux/%) $(MAC_ARCHS:%=darwin/%)

# The steps of .github/workflows/release.yml. Each script names the variables that it needs.
.PHONY: check-tag publish-registry publish-files
check-tag: ## fails unless TAG is this version, and the changelog dates the version and names its tested commit
	@packaging/check-tag.sh '$(VERSION)'
publish-registry: check-tag ## pushes the image for amd64 and arm64, and the chart; needs buildah and helm
	@packaging/publish-registry.sh '$(DIST)' '$(VERSION)' $(IMAGE_ARGS) $(IMAGE_FLAGS)
publish-files: check-tag ## creates the GitHub release from the changelog and the files of `make release`; needs gh
	@packaging/publish-files.sh '$(DIST)' '$(VERSION)'

# Targets that run many suites build the server once for all of them, unless PANDO_TEST_BINARY names one.
.PHONY: tested-binary
ifndef PANDO_TEST_BINARY
TESTED := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/pando-test/checkouts$(CURDIR)/pando
test test-short prove test-race test-ci-short test-ci-suites test-last-release test-clients test-ports: export PANDO_TEST_BINARY = $(TESTED)
tested-binary:
	@go build -ldflags=-w -o '$(TESTED)' .
endif

# A test that lacks a program is skipped here even if CI is set, because this target installs nothing.
# The slowest packages start first. GOGC saves the test processes a sixth of their CPU time, and does not reach the servers.
SHORT = CI= GOGC=400 $(TEST) -p $(JOBS) -parallel $(JOBS)
# Each package costs a link, so a new package joins this list only by replacing another.
MAIN = $(addprefix pando/,test/conformance raft test/data/kill test/tour raft/wal httpapi/internal/keysapi httpapi \
	store store/quota snapshot eventhistory tree ttl)
.PHONY: test test-short
test: tested-binary ## etcd's recorded responses, the core's units, the simulation, kill -9, and three members; needs only Go
	@$(SHORT) $(MAIN)
test-short: tested-binary ## the product's and the suites' short tests; needs only Go
	@$(SHORT) $(call short,./raft ./test/... ./...)
short = $(filter-out pando/test/bench% pando/test/harness/%,$(call with-tests,$1))

# CI runs each short test once. The race detector takes the product's packages, but it skips some tests of these folders.
NOT_RACED = $(sort $(dir $(shell grep -r -l --include='*_test.go' 'need\.NoRaceDetector' .)))
CI_SUITES = $(shell sed 's/\#.*//' .ci/suites)
.PHONY: test-ci-short
test-ci-short: tested-binary ## the short tests that no other step of CI runs
	@$(SHORT) $(filter-out $(MAIN) $(CI_SUITES:./%=pando/%),$(call short,./test/... $(NOT_RACED)))

# A Mac runs this target, with GNU make 3.81.
.PHONY: smoke
smoke: build ## starts bin/pando, and uses both APIs before and after a restart; also works on macOS
	@test/harness/smoke.sh '$(OUT)'

# Without inlining, the build takes a quarter less time. The simulation has one goroutine, so two seeds do. By default, each
# process would sleep for a second before it exits.
RACE = -tags long -race -gcflags='all=-l -dwarf=false'
.PHONY: test-race test-race-server
test-race: tested-binary ## the product's packages with their long tests, under the race detector; needs a C compiler
	@CGO_ENABLED=1 PANDO_SIMULATION_SEEDS=2 GORACE=atexit_sleep_ms=0 $(TEST) -p 3 $(RACE) ./raft $(PRODUCT)
test-race-server: ## suites with real clients, against a server under the race detector; needs a C compiler
	@CGO_ENABLED=1 go build -ldflags=-w $(RACE) -o bin/raced/pando .
	@PANDO_TEST_BINARY='$(CURDIR)/bin/raced/pando' test/harness/races.sh \
		$(TEST) -p 2 $(addprefix ./test/,api/share api/streams conformance tour)

# The earlier releases and the server with faults are built before any cluster starts.
BUILD_BINARIES = go test -count=1 -vet=off -timeout $(TIMEOUT) -tags long ./test/harness/binaries
.PHONY: test-ci-suites prove test-last-release
test-ci-suites: tested-binary ## the long suites that .ci/suites lists
	@$(BUILD_BINARIES)
	@$(TEST) -tags long -p 3 $(CI_SUITES)
prove: tested-binary ## every suite of a release that has not yet passed on this code; installs programs, and needs root
	@SUITE='$(LONG)' PREPARE='test/harness/install/install.sh && $(BUILD_BINARIES)' test/harness/prove/prove.sh
test-last-release: tested-binary ## the last release's version of each test that has changed since, against this binary
	@test/harness/lastrelease.sh

# With the tags in GOFLAGS, the second go vet reuses what the first has found out about the dependencies.
.PHONY: lint lint-js lint-workflows
lint: lint-js lint-workflows ## go vet, staticcheck and gofmt, on what build tags leave out, too; lint-js and lint-workflows
	GOFLAGS='$(GOFLAGS) -tags=long' go vet ./...
	GOFLAGS='$(GOFLAGS) -tags=long,faults' go vet ./server ./internal/host
	GOGC=300 GOMEMLIMIT=2GiB go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags long ./...
	GOGC=300 GOMEMLIMIT=2GiB go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags long,faults ./server ./internal/host
	@unformatted=$$(gofmt -l . | grep -v /node_modules/); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }
lint-js: ## ESLint and TypeScript's check of the JSDoc comments; installs both with npm
	@test/harness/jslint/lint.sh
lint-workflows: ## actionlint, on the workflows of GitHub Actions
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 -shellcheck= -pyflakes= .github/workflows/*.yml

# One suite, with its long tests; see test/README.md.
test-%: ## the folder test/% or test/*/%, such as test-kill, test-v3, test-cluster, test-lives or test-browser
	@$(LONG) $(patsubst %,./%/...,$(or $(wildcard test/$* test/*/$*),$(error there is no suite $*)))

# The build for FreeBSD is never run, so it is not optimized. The build for macOS shares its cache with test-packages.
PORTS = $(CURDIR)/bin/ports
.PHONY: compile-ports test-ports
compile-ports:
	go build -ldflags=-w -tags portable -o '$(PORTS)/portable' .
	GOARCH=arm64 go build -ldflags=-w -o '$(PORTS)/linux-arm64' .
	GOOS=freebsd GOARCH=amd64 go build -gcflags='all=-N -l -dwarf=false' -ldflags=-w -o '$(PORTS)/freebsd-amd64' .
	GOOS=darwin GOARCH=arm64 go build -ldflags=-w -o '$(PORTS)/darwin-arm64' .
	GOOS=darwin GOARCH=arm64 go list -test -export ./... >/dev/null
test-ports: tested-binary compile-ports ## links for macOS and FreeBSD, runs their code on Linux, and runs arm64 under QEMU
	-@test/harness/install/packages.sh qemu-user strace
	@PANDO_TEST_PORTS='$(PORTS)' $(LONG) ./test/program/ports
	@PANDO_TEST_BINARY='$(PORTS)/portable' $(TEST) -tags long,full,portable -p $(JOBS) \
		./test/conformance ./test/conformance/misc ./test/data/kill ./internal/cli/keycmd ./internal/network/netaddr

.PHONY: test-faults
test-faults: ## ten minutes (PANDO_TEST_CLUSTER_TIME) of kills, pauses, partitions, bad disks and wrong clocks under clients of v2, and ten under those of both APIs
	PANDO_TEST_CLUSTER_TIME=$${PANDO_TEST_CLUSTER_TIME:-10m} \
		go test -tags long -count=1 -timeout 100m -v -run KillPauseRestart ./test/cluster/scenario

.PHONY: test-simulation
test-simulation: ## 1,000 seeds of raft's simulation, from a fresh seed or PANDO_SIMULATION_SEED on, and how often each rule fired
	@PANDO_SIMULATION_SEED=$${PANDO_SIMULATION_SEED:-$$((RANDOM * 32768 + RANDOM))} \
		PANDO_SIMULATION_SEEDS=$${PANDO_SIMULATION_SEEDS:-$(SIMULATION)} go test -count=1 -vet=off -timeout 0 -v -run 'TestSimulation$$' ./raft | \
		grep -v -e '=== RUN' -e '--- PASS'; exit $${PIPESTATUS[0]}

.PHONY: test-mutants
test-mutants: ## plants the bugs of test/mutants (or those that match MUTANTS) one at a time, and fails if a suite misses one
	@go run ./test/mutants '$(MUTANTS)'

.PHONY: test-deployed test-clients
test-deployed: ## the manual on three containers with systemd, Debian's etcd and the .deb; needs root
	@test/harness/install/with.sh "the manual on real machines" $(LONG) -parallel 3 ./test/program/deployed
test-clients: tested-binary ## programs with real client libraries
	@test/harness/install/with.sh "tests with real clients" $(LONG) ./test/clients/...

# A suite that still lacks something after the installation says so itself.
# Debian's runc and containerd would replace those of Docker.
PODMAN = podman netavark aardvark-dns iptables iproute2 curl etcd-server etcd-client $(if $(shell command -v runc),,runc)
.PHONY: test-image test-chart
test-image: ## the Dockerfile, docker-compose.yml and publishing, with podman; needs root
	-@test/harness/install/packages.sh $(PODMAN) buildah docker-registry $(foreach p,docker-compose gh,$(if $(shell command -v $p),,$p))
	-@test/harness/install/kubernetes.sh
	@$(LONG) ./test/program/image
test-chart: ## the Helm chart on a Kubernetes of one node; needs root
	-@test/harness/install/packages.sh $(PODMAN) containernetworking-plugins catatonit openssl age \
		$(if $(shell command -v containerd),,containerd) && test/harness/install/kubernetes.sh
	-@test/harness/install/rclone.sh
	-@test/harness/install/releases.sh
	@$(LONG) ./test/program/helm ./test/program/chart

.PHONY: conformance-etcd34
conformance-etcd34: ## the recorded cases against Debian's etcd 3.4: they have to hold there too
	@test/harness/install/with.sh "the cases against etcd 3.4" test/harness/install/etcd34.sh go run ./test/conformance/cmd/conformance

.PHONY: fuzz
fuzz: ## every fuzz target (or those that match FUZZ) for FUZZTIME; lists the failures at the end
	@test/harness/fuzz.sh '$(FUZZTIME)' '$(FUZZ)'

# docs/dev/dependencies.md says why these modules stay at the versions that other modules require.
HELD_MODULES = go.etcd.io/raft/v3 go.etcd.io/bbolt github.com/dustin/go-humanize
LINKED_MODULES = $(sort $(shell go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}' .))
.PHONY: update
update: ## raises the modules that the binary links to their newest versions; needs only the Go proxy
	@go get go@$$(go list -m -f '{{.GoVersion}}') $(patsubst %,%@upgrade,$(filter-out $(HELD_MODULES),$(LINKED_MODULES)))
	@go mod tidy
	@go list -m -u -f '{{with .Update}}held back: {{$$.Path}} {{$$.Version}}, newest {{.Version}}{{end}}' $(HELD_MODULES)

# Only what is published can refuse a release, so the tools of the tests are left out. The standard library is checked too, so
# this target uses the same Go as a release.
.PHONY: vuln
vuln: ## known vulnerabilities in what the binary calls, by govulncheck; fails if it cannot read vuln.go.dev, or the copy at VULNDB
	@packaging/with-safe-go.sh go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(VULNDB:%=-db %) .

.PHONY: bench bench-page bench-go bench-compare bench-server bench-cluster bench-gray bench-timing
bench: build ## the published figures, beside etcd 3.4, BINARIES (etcd 3.7) and the last RELEASE; takes ONLY, ROUNDS and QUICK: docs/dev/benchmarks.md
	@command -v etcd >/dev/null || test/harness/install/packages.sh etcd-server
	@go run ./test/bench/compare --pando $(OUT) $(if $(RELEASE),--release $(RELEASE)) \
		$(if $(ONLY),--only $(ONLY)) $(if $(ROUNDS),--rounds $(ROUNDS)) \
		$(if $(QUICK),--quick --out bin/bench,--readme README.md) $(BINARIES)
bench-page: ## the pages of `make bench` again, from docs/benchmarks/results.json
	go run ./test/bench/compare --render --readme README.md
bench-go: ## the benchmarks of every package
	go test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) $(PRODUCT)
bench-compare: ## micro-benchmarks (BENCH, BENCHTIME, COUNT) beside those of the commit before, or of BASE, by benchstat
	@BASE='$(BASE)' BENCH='$(BENCH)' BENCHTIME='$(BENCHTIME)' COUNT='$(COUNT)' test/bench/compare.sh \
		$(addprefix pando/,tree ttl store eventhistory snapshot raft/wal httpapi httpapi/internal/keysapi httpapi/internal/parse \
			internal/security/auth internal/monitoring/metrics internal/api/httpserver)
bench-compare: BENCHTIME = 200ms
bench-server: ## the binary over sockets: passwords, crowds, expiry
	go test -run '^$$' -bench . -benchtime 1x -timeout 60m ./test/bench
bench-cluster: ## leaders killed, restarts and returns: what clients notice, 20 times each
	go test -tags long -run '^$$' -bench . -benchtime 20x -timeout 60m ./test/cluster/scenario ./test/cluster/repair
bench-gray: ## bad disks and networks beside etcd 3.4: rewrites their table in docs/dev/benchmarks.md; needs root
	go test -tags long -count 3 -parallel 4 -timeout 60m ./test/cluster/gray -table $(CURDIR)/test/bench/page/gray.md.tmpl
	$(MAKE) bench-page
bench-timing: ## the bounds on time that tests state, one test at a time; needs a quiet machine
	PANDO_TEST_TIMING=1 test/harness/install/with.sh "the bounds on time" $(LONG) -p 1 -parallel 1 \
		$(sort $(dir $(shell grep -r -l -E --include='*.go' 'timing\.(AtMost|Limit)' .)))

.PHONY: docs
docs: ## the tables of docs/reference/settings.md and docs/reference/metrics.md, from the code; the chart's copy of the alerts
	cp docs/alerts.yml packaging/helm/pando/
	go test -count=1 -vet=off -p 1 -run TestReferencePage ./config ./internal/monitoring/metrics ./internal/api/proxy -rewrite

.PHONY: fixture
fixture: ## records what the last release stores, in test/harness/fixtures; needs root
	$(BUILD_BINARIES) && go test -tags long -count=1 -run TestRecord ./test/data/formats -record

.PHONY: pictures
pictures: ## the pictures of the web page in docs/images
	PANDO_TEST_PICTURES=$(CURDIR)/docs/images go test -tags long,full -count=1 -run 'TestPictures|TestSlowMember' ./test/program/browser

.PHONY: image
image: ## the Docker image, with the binary of the release
	docker build $(IMAGE_ARGS) $(IMAGE_FLAGS) --tag pando:$(VERSION) .

.PHONY: clean
clean: ## remove what was built
	rm -rf bin dist

.PHONY: help
help: ## this list
	@grep -h -E '^[a-z0-9% -]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9%-]+):.*## /\1\t/' | sort | expand -t 20
