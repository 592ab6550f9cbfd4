# `make` builds bin/pando. `make test` is for every commit, `make test-all` is what CI runs. `make help` lists the rest.

SHELL := /bin/bash
.DELETE_ON_ERROR:
MAKEFLAGS += --no-print-directory

VERSION := $(shell sed -n 's/^const Version = "\(.*\)"$$/\1/p' config/version.go)
# The commit and its time, in seconds. An archive made by git has them in this file. A clone asks git, which reads none of another
# user's: that is no reason not to build.
ARCHIVED := $(shell sed /Format/d packaging/commit)
COMMIT   := $(or $(COMMIT),$(word 1,$(ARCHIVED)),$(shell git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null))
DATE     := $(or $(word 2,$(ARCHIVED)),$(shell git log -1 --format=%ct 2>/dev/null),0)

# All targets build as a release does, so that nothing is compiled twice. Debug information would only be stripped again.
# The compiler, the linker and vet get more memory and take less time.
export CGO_ENABLED := 0
BUILD_FLAGS := -buildvcs=false -trimpath -gcflags=all=-dwarf=false "-toolexec=env GOGC=400"
export GOFLAGS := $(strip $(BUILD_FLAGS) $(subst $(BUILD_FLAGS),,$(GOFLAGS)))

# What make builds, and for which machines a release is. If ARCHS is given, only MAC_ARCHS adds builds for macOS.
OUT   ?= bin/pando
DIST  ?= dist
ifeq ($(origin ARCHS),undefined)
ARCHS = amd64 arm64
MAC_ARCHS ?= amd64 arm64
endif

# How long each fuzz target and each benchmark runs.
FUZZTIME  ?= 20s
BENCHTIME ?= 1s

# How many seeds the simulation of raft runs.
SIMULATION ?= 1000
# How often test-kill kills; `make test-kill PANDO_KILLS=500` is a long run.
export PANDO_KILLS ?= 8
# `make test-all INSTALL=no` installs nothing and skips what needs it; INSTALL=yes does not ask.
export INSTALL

# How many packages run at a time, and how many tests in each. Most tests wait more than they compute.
JOBS ?= 6

GO_FILES = $(shell find . -name '*.go' -not -path '*/node_modules/*')
PRODUCT  = $(shell go list -buildvcs=false ./... | grep -v '^pando/test/')
folders  = $(sort $(dir $1))

# No list names the suites: test-long runs the tests that have the build tag long or call need.Long, and `make test` the others.
# Some long suites have targets of their own: they only compile, cannot skip by themselves, or run containers for minutes.
APART      = ./test/program/packages/% ./test/clients/% ./test/program/image/% ./test/program/chart/% ./test/program/deployed/% \
	./test/program/ports/%
LONG_FILES = $(filter-out $(APART),$(shell grep -l '^//go:build long' $(GO_FILES)))
SOME_LONG  = $(shell grep -l -E '^\sneed\.Long\b' $(GO_FILES))
LONG_TESTS = $(shell { cat $(LONG_FILES); grep -h -B1 -E '^\sneed\.Long\b' $(SOME_LONG); } | \
	grep -o -E '^func (Test|Fuzz|Example)\w*' | cut -c6- | paste -s -d '|' -)

# `go test` that says SKIP for what did not run. The timeout only ends a test that hangs.
TIMEOUT ?= $(if $(PANDO_LIVES_TIME),0,60m)
TEST     = go run ./test/harness/run -count=1 -vet=off -timeout $(TIMEOUT)
LONG     = $(TEST) -tags long

.PHONY: build
build: ## bin/pando, a static binary
	go build -ldflags '-s -w -X pando/config.commit=$(COMMIT)' -o $(OUT) .

# The same commit and the same Go give the same bytes, wherever this runs.
.PHONY: release
release: ## archives, .deb, .rpm, lists of contents and checksums, in dist/
	@packaging/with-safe-go.sh packaging/release.sh '$(DIST)' '$(VERSION)' '$(COMMIT)' '$(DATE)' $(ARCHS:%=linux/%) $(MAC_ARCHS:%=darwin/%)

# Targets that run many suites build the server once for all of them, unless PANDO_TEST_BINARY names one.
.PHONY: tested-binary
ifndef PANDO_TEST_BINARY
TESTED := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/pando-test/checkouts$(CURDIR)/pando
test test-rest test-long test-computing test-waiting test-race test-clients test-ports test-tools: export PANDO_TEST_BINARY = $(TESTED)
tested-binary:
	@go build -ldflags=-w -o '$(TESTED)' .
endif

# A test that lacks a program is skipped here even if CI is set, because this target installs nothing.
# The longest packages are named so that they start first. What only long tests need is not even compiled.
# The tests of the harness and of the benchmarks belong to test-rest.
# GOGC saves the test processes a sixth of their CPU time. The harness does not pass it on to servers.
WITH_TESTS = $(or $(shell go list -e -find -buildvcs=false -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...),./...)
TOOLS      = pando/test/bench% pando/test/harness/%
FIRST      = ./raft $(addprefix ./test/,cluster/virtual conformance conformance/misc security/access v3 program/docs program/cli)
.PHONY: test test-tools compile-tests
test: tested-binary ## units, conformance, simulation, and the binary on both APIs, alone and as a cluster; needs only Go
	@CI= GOGC=400 $(TEST) -p $(JOBS) -parallel $(JOBS) $(FIRST) $(filter-out $(TOOLS),$(WITH_TESTS))
test-tools: tested-binary
	@$(TEST) $(filter $(TOOLS),$(WITH_TESTS))
compile-tests:
	@go list -test -export $(WITH_TESTS) >/dev/null

# What cannot be installed is skipped, and listed at the end. The first words are for make -n, which runs each line that has
# $(MAKE) in it.
.PHONY: test-all
test-all: ## test, test-rest, test-race and test-release; says what it installs before it does (INSTALL=no: nothing)
	@$(if $(findstring n,$(filter-out --%,$(firstword -$(MAKEFLAGS)))),exit 0;) export PANDO_SKIPPED=$$(mktemp); trap 'rm -f "$$PANDO_SKIPPED"' EXIT; \
	test/harness/install/install.sh || { [ -z "$$CI$$PANDO_CI" ] || exit 1; export INSTALL=no; }; \
	$(MAKE) --keep-going test test-rest test-race test-release; status=$$?; \
	go run ./test/harness/run -report "$$PANDO_SKIPPED"; exit $$status

# Three queues run side by side: the suites that wait, the suites that compute, and at the lowest priority the work that
# has no timeouts. The first 66 seeds of the simulation are part of `make test`.
.PHONY: test-rest
test-rest: tested-binary released-binaries ## lint, the long suites, real clients, and more seeds
	@queue() { trap - INT; "$$@"; local status=$$?; echo "ended after $$SECONDS s: $$*"; return $$status; }; \
	PANDO_SIMULATION_SEED=67 queue nice -n 19 $(MAKE) --keep-going lint test-simulation & patient=$$!; \
	queue $(MAKE) test-computing & computing=$$!; \
	status=0; queue $(MAKE) --keep-going test-waiting test-clients test-tools || status=1; \
	wait $$computing || status=1; \
	wait $$patient || status=1; \
	exit $$status

# The earlier releases are built before the long suites start. Otherwise a test would build them on a busy machine, and
# could keep its cluster waiting for ten minutes.
.PHONY: released-binaries
released-binaries:
	@$(LONG) -run '^TestReleasesBuild$$' ./test/harness/server

.PHONY: test-release
test-release: test-deployed test-packages test-ports ## the packages, also on real machines, and the builds for other systems

# With the tags in GOFLAGS, the second go vet reuses what the first has found out about the dependencies.
.PHONY: lint
lint: lint-js ## go vet, staticcheck and gofmt, on what build tags leave out, too; and lint-js
	GOFLAGS='$(GOFLAGS) -tags=long' go vet ./...
	GOFLAGS='$(GOFLAGS) -tags=long,faults' go vet ./server ./internal/host
	GOGC=300 GOMEMLIMIT=2GiB go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags long ./...
	GOGC=300 GOMEMLIMIT=2GiB go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags long,faults ./server ./internal/host
	@unformatted=$$(gofmt -l $(GO_FILES)); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }

.PHONY: lint-js
lint-js: ## ESLint and TypeScript's check of the JSDoc comments; installs both with npm
	@test/harness/jslint/lint.sh

# The suites below test/ are left out: the detector sees nothing of the processes that they start. The simulation has one
# goroutine, so two seeds do. Without inlining the build takes a quarter less time. The longest packages start first.
# By default, each process would sleep for a second before it exits.
RACE = $(if $(shell command -v $${CC:-gcc}),-race -gcflags='all=-l -dwarf=false')
.PHONY: test-race
test-race: tested-binary ## the packages of the product under the race detector
	@$(if $(RACE),CGO_ENABLED=1 PANDO_SIMULATION_SEEDS=2 GORACE=atexit_sleep_ms=0 $(TEST) -p 3 $(RACE) ./raft ./httpapi/... $(PRODUCT), \
		echo "the race detector: needs a C compiler (apt-get install gcc libc6-dev)" | tee -a "$${PANDO_SKIPPED:-/dev/null}")

# Each of these suites keeps a core busy, so they run one at a time. The other long suites mostly wait, and three of them
# run at a time. The longest start first. Each suite's line in the output has the times to go by.
COMPUTING = $(patsubst %,./test/%/,cluster/lives program/browser security/hostile security/hostile/v3 cluster/virtual)
LONGEST   = $(patsubst %,./test/%/,cluster/scenario data/fault cluster/gray v3 data/offsite cluster/beside cluster/machines \
	cluster/repair cluster/join)
WAITING   = $(LONGEST) $(filter-out $(LONGEST) $(COMPUTING),$(call folders,$(LONG_FILES) $(SOME_LONG)))
ONLY_LONG = $(LONG) -run '^($(LONG_TESTS))$$'
.PHONY: test-long test-computing test-waiting
test-long: tested-binary ## the long tests: faults, lives of clusters, real etcds, systemd, the browser
	@(trap - INT; $(MAKE) test-computing) & $(MAKE) test-waiting; status=$$?; wait $$! && exit $$status
test-computing: tested-binary
	@$(ONLY_LONG) -p 1 $(COMPUTING)
test-waiting: tested-binary
	@$(ONLY_LONG) -p 3 $(WAITING)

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
	@PANDO_TEST_PORTS='$(PORTS)' $(LONG) ./test/program/ports
	@PANDO_TEST_BINARY='$(PORTS)/portable' $(LONG) -p $(JOBS) -run '^Test(Conformance|CORS|Misc|Kill|SystemCallsMakeWritesDurable)$$|Lock' \
		./test/conformance ./test/conformance/misc ./test/data/kill ./internal/cli/keycmd
	@$(TEST) -tags portable ./internal/host/netaddr

.PHONY: test-faults
test-faults: ## ten minutes (PANDO_TEST_CLUSTER_TIME) of kills, pauses, partitions, bad disks and wrong clocks under clients of v2, and ten under those of both APIs
	PANDO_TEST_CLUSTER_TIME=$${PANDO_TEST_CLUSTER_TIME:-10m} \
		go test -tags long -count=1 -timeout 100m -v -run KillPauseRestart ./test/cluster/scenario

.PHONY: test-simulation
test-simulation: ## 1,000 seeds of raft's simulation, from PANDO_SIMULATION_SEED on, and how often each rule fired
	@PANDO_SIMULATION_SEEDS=$${PANDO_SIMULATION_SEEDS:-$(SIMULATION)} go test -count=1 -vet=off -timeout 0 -v -run 'TestSimulation$$' ./raft | \
		grep -v -e '=== RUN' -e '--- PASS'; exit $${PIPESTATUS[0]}

.PHONY: test-mutants
test-mutants: ## plants the bugs of test/mutants (or those that match MUTANTS) one at a time, and fails if a suite misses one
	@go run ./test/mutants '$(MUTANTS)'

.PHONY: test-deployed
test-deployed: ## the manual on three containers with systemd, Debian's etcd and the .deb; needs root
	@test/harness/install/with.sh "the manual on real machines" $(LONG) -parallel 3 ./test/program/deployed

.PHONY: test-clients
test-clients: tested-binary ## programs with real client libraries
	@test/harness/install/with.sh "tests with real clients" $(LONG) ./test/clients/...

# A suite that still lacks something after the installation says so itself.
# Debian's runc and containerd would replace those of Docker.
PODMAN = podman netavark aardvark-dns iptables iproute2 curl $(if $(shell command -v runc),,runc)
.PHONY: test-image test-chart
test-image: ## the Dockerfile and docker-compose.yml, with podman; needs root, and is not part of test-all
	-@test/harness/install/packages.sh $(PODMAN) $(if $(shell command -v docker-compose),,docker-compose)
	@$(LONG) ./test/program/image
test-chart: ## the Helm chart on a Kubernetes of one node; needs root, and is not part of test-all
	-@test/harness/install/packages.sh $(PODMAN) containernetworking-plugins catatonit openssl age \
		$(if $(shell command -v containerd),,containerd) && test/harness/install/kubernetes.sh
	-@test/harness/install/rclone.sh
	@$(LONG) ./test/program/helm ./test/program/chart

.PHONY: conformance conformance-etcd34
conformance: ## the recorded cases against Pando
	@$(LONG) ./test/conformance/...
conformance-etcd34: ## the same cases against Debian's etcd 3.4: they have to hold there too
	@test/harness/install/with.sh "the cases against etcd 3.4" test/harness/install/etcd34.sh go run ./test/conformance/cmd/conformance

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME
	@for package in $$(go list ./...); do \
		for target in $$(go test -list '^Fuzz' "$$package" | grep '^Fuzz'); do \
			echo "$$package $$target"; \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) "$$package" || exit 1; \
		done; \
	done

# A report with findings fails; that the database or the program cannot be had does not, and is said.
.PHONY: vuln
vuln: ## known vulnerabilities in what is called, by govulncheck; needs vuln.go.dev
	@out=$$(go run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./... 2>&1); status=$$?; \
	if [ $$status -ne 0 ] && ! grep -q '^Vulnerability #' <<< "$$out"; then \
		echo "not checked: govulncheck or its database cannot be reached: $$(grep -v '^exit status' <<< "$$out" | tail -1)"; \
	else \
		echo "$$out"; exit $$status; \
	fi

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
		$(addprefix pando/,tree ttl store eventhistory snapshot raft/wal auth metrics front httpapi \
			httpapi/internal/keysapi httpapi/internal/parse)
bench-compare: BENCHTIME = 200ms
bench-server: ## the binary over sockets: passwords, crowds, expiry
	go test -run '^$$' -bench . -benchtime 1x -timeout 60m ./test/bench
bench-cluster: ## leaders killed, restarts and returns: what clients notice, 20 times each
	go test -tags long -run '^$$' -bench . -benchtime 20x -timeout 60m ./test/cluster/scenario ./test/cluster/repair
bench-gray: ## bad disks and networks beside etcd 3.4: rewrites their table in docs/reference/performance.md; needs root
	go test -tags long -count 3 -parallel 4 -timeout 60m ./test/cluster/gray -table $(CURDIR)/test/bench/page/gray.md.tmpl
	$(MAKE) bench-page
bench-timing: ## the bounds on time that tests state, one test at a time; needs a quiet machine
	PANDO_TEST_TIMING=1 test/harness/install/with.sh "the bounds on time" $(LONG) -p 1 -parallel 1 \
		$(call folders,$(shell grep -l -E 'timing\.(AtMost|Limit)' $(GO_FILES)))

.PHONY: docs
docs: ## the tables of docs/reference/settings.md and docs/reference/metrics.md, from the code; the chart's copy of the alerts
	cp docs/alerts.yml packaging/helm/pando/
	go test -count=1 -vet=off -p 1 -run TestReferencePage ./config ./metrics ./proxy -rewrite

.PHONY: pictures
pictures: ## the pictures of the web page in docs/images
	PANDO_TEST_PICTURES=$(CURDIR)/docs/images go test -tags long -count=1 -run 'TestPictures|TestSlowMember' ./test/program/browser

.PHONY: image
image: ## the Docker image, with the binary of the release
	docker build --build-arg GO=$(patsubst go%,%,$(shell go env GOVERSION)) --build-arg COMMIT=$(COMMIT) \
		--build-arg ALLOW_OLD_GO=$(ALLOW_OLD_GO) --tag pando:$(VERSION) .

.PHONY: clean
clean: ## remove what was built
	rm -rf bin dist

.PHONY: help
help: ## this list
	@grep -h -E '^[a-z0-9% -]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9%-]+):.*## /\1\t/' | sort | expand -t 20
