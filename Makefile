# `make` builds bin/pando. `make test` is all that has to pass before a change goes in. `make help` lists the rest.

SHELL := /bin/bash
.DELETE_ON_ERROR:

VERSION := $(shell sed -n 's/^const Version = "\(.*\)"$$/\1/p' config/version.go)
# The commit and its time, in seconds. An archive made by git has them in this file. A clone asks git, which reads none of another
# user's: that is no reason not to build.
ARCHIVED := $(shell sed /Format/d packaging/commit)
COMMIT   := $(or $(COMMIT),$(word 1,$(ARCHIVED)),$(shell git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null))
DATE     := $(or $(word 2,$(ARCHIVED)),$(shell git log -1 --format=%ct 2>/dev/null),0)
export GOFLAGS := $(GOFLAGS) -buildvcs=false

# What make builds, and for which machines a release is.
OUT   ?= bin/pando
DIST  ?= dist
ARCHS ?= amd64 arm64

# How long each fuzz target and each benchmark runs.
FUZZTIME  ?= 20s
BENCHTIME ?= 1s

# How many seeds the simulation of raft runs.
SIMULATION ?= 1000
# How often test-kill kills; `make test-kill PANDO_KILLS=500` is a long run.
export PANDO_KILLS ?= 8
# `make test INSTALL=no` installs nothing and skips what needs it; INSTALL=yes does not ask.
export INSTALL

# Tests of whole processes: the race detector sees nothing of those, and would double the time.
PROCESS  := kill fault service takeover etcd34 etcd238 cluster lives bootstrap proxy tls access bench browser packages
UNIT      = $(shell go list ./... | grep -v -E '^pando/test/(data|cluster|harness/cluster|program/(service|browser|packages)|security/(tls|access)|bench|clients|conformance)(/|$$)')
GO_FILES  = $(shell find . -name '*.go' -not -path '*/node_modules/*')

# `go test` that says SKIP for what did not run. The tag adds the suites that take long.
TEST := go run ./test/harness/run -tags long -count=1

.PHONY: build
build: ## bin/pando, a static binary
	CGO_ENABLED=0 go build -trimpath -tags timetzdata -ldflags '-s -w -X pando/config.commit=$(COMMIT)' -o $(OUT) .

# The same commit and the same Go give the same bytes, wherever this runs.
.PHONY: release
release: ## archives, .deb, .rpm, lists of contents and checksums, in dist/
	@packaging/release.sh '$(DIST)' '$(VERSION)' '$(COMMIT)' '$(DATE)' $(ARCHS)

# What cannot be installed is skipped, and listed at the end. The first words are for make -n, which runs each line that has
# $(MAKE) in it.
.PHONY: test
test: ## everything; says what it installs before it does (INSTALL=no: nothing)
	@$(if $(findstring n,$(filter-out --%,$(firstword -$(MAKEFLAGS)))),exit 0;) export PANDO_SKIPPED=$$(mktemp); trap 'rm -f "$$PANDO_SKIPPED"' EXIT; \
	test/harness/install/install.sh || { [ -z "$$CI$$PANDO_CI" ] || exit 1; export INSTALL=no; }; \
	$(MAKE) lint && \
	$(MAKE) --keep-going SIMULATION=300 test-race conformance test-simulation $(PROCESS:%=test-%) test-clients; status=$$?; \
	go run ./test/harness/run -report "$$PANDO_SKIPPED"; exit $$status

.PHONY: lint
lint: ## go vet, staticcheck and gofmt, on what build tags leave out, too
	go vet ./...
	go vet -tags long,faults ./...
	go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags long ./...
	go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags long,faults ./server ./fsys/...
	@unformatted=$$(gofmt -l $(GO_FILES)); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }

.PHONY: test-race
test-race: ## every package under the race detector; 5 minutes at most
	@race=-race; command -v $${CC:-gcc} >/dev/null || { race=; \
		echo "the race detector: needs a C compiler (apt-get install gcc libc6-dev)" | tee -a "$${PANDO_SKIPPED:-/dev/null}"; }; \
	CGO_ENABLED=$${race:+1} go run ./test/harness/run $$race -timeout 5m $(UNIT)

.PHONY: $(PROCESS:%=test-%)
test-kill: ## servers that are killed at any moment
test-fault: ## disks that fail, fill up and lie
test-service: ## what systemd, a container's runtime and a shell see: readiness, health, signals, exit codes, draining
test-takeover: ## data directories that real etcds wrote
test-cluster: ## clusters of processes, on a network that is cut, with members that are killed, frozen and replaced; with PANDO_TEST_ETCD238 also mixed ones
test-lives: ## whole lives of clusters against a model: a few seeds, PANDO_LIVES_SEED, or seeds for PANDO_LIVES_TIME
test-etcd34: ## Pando beside Debian's etcd 3.4
test-etcd238: ## one data directory from Pando to etcd 2.3.8 and back; PANDO_TEST_ETCD238 names its binary
test-bootstrap: ## clusters that find themselves through a discovery service, Debian's too, and through DNS
test-proxy: ## proxy mode in front of members that are killed and replaced
test-bench: ## the comparison behind docs/performance.md, in little
test-tls: ## TLS on both ports: who is let in, certificates that are exchanged, files that are wrong, curl and etcdctl
test-access: ## who may do what: passwords in either API, shares, certificates, takeovers
test-browser: ## the page below /ui/ in a real browser
test-packages: ## what make release makes
# Their folders; see test/README.md.
test-cluster: FOLDERS = ./test/cluster/scenario/... ./test/harness/cluster/...
test-lives: LIMIT = $(if $(PANDO_LIVES_TIME),0)
test-bench: FOLDERS = ./test/bench/...
$(PROCESS:%=test-%): test-%:
	@$(TEST) -timeout $(or $(LIMIT),15m) $(or $(FOLDERS),$(patsubst %,./%/...,$(wildcard test/*/$*)))
.PHONY: test-faults
test-faults: ## ten minutes (PANDO_TEST_CLUSTER_TIME) of kills, pauses, partitions, bad disks and wrong clocks under clients of v2, and ten under those of both APIs
	PANDO_TEST_CLUSTER_TIME=$${PANDO_TEST_CLUSTER_TIME:-10m} \
		go test -tags long -count=1 -timeout 100m -v -run KillPauseRestart ./test/cluster/scenario

.PHONY: test-simulation
test-simulation: ## 1,000 seeds of raft's simulation, from PANDO_SIMULATION_SEED on; 5 minutes at most
	@PANDO_SIMULATION_SEEDS=$${PANDO_SIMULATION_SEEDS:-$(SIMULATION)} $(TEST) -timeout 30m -run 'TestSimulation$$' ./raft

.PHONY: test-clients
test-clients: ## programs with real client libraries
	@test/harness/install/with.sh "tests with real clients" $(TEST) -timeout 10m ./test/clients/...

.PHONY: conformance conformance-etcd34
conformance: ## the recorded cases against Pando
	@$(TEST) -timeout 10m ./test/conformance/...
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

.PHONY: bench bench-page bench-go bench-compare bench-server bench-cluster
bench: build ## Pando beside etcd 3.4 and BINARIES: docs/performance.md, in 40 minutes; ONLY=get,put is part of it, ROUNDS=2 is shorter, QUICK=1 tries it in bin/bench
	@test/harness/install/with.sh "the comparison with etcd 3.4" go run ./test/bench/compare --pando bin/pando \
		$(if $(ONLY),--only $(ONLY)) $(if $(ROUNDS),--rounds $(ROUNDS)) $(if $(QUICK),--quick --out bin/bench) $(BINARIES)
bench-page: ## docs/performance.md again, from docs/benchmarks/results.json
	go run ./test/bench/compare --render
bench-go: ## the benchmarks of every package
	go test -run '^$$' -bench . -benchmem -benchtime $(BENCHTIME) $(UNIT)
bench-compare: ## micro-benchmarks (BENCH, BENCHTIME, COUNT) beside those of the commit before, or of BASE, by benchstat
	@BASE='$(BASE)' BENCH='$(BENCH)' BENCHTIME='$(BENCHTIME)' COUNT='$(COUNT)' test/bench/compare.sh \
		$(addprefix pando/,tree ttl store eventhistory snapshot raft/wal auth metrics front httpapi)
bench-compare: BENCHTIME = 200ms
bench-server: ## the binary over sockets: passwords, crowds, expiry
	go test -run '^$$' -bench . -benchtime 1x -timeout 60m ./test/bench
bench-cluster: ## leaders killed, restarts and returns: what clients notice, 20 times each
	go test -tags long -run '^$$' -bench . -benchtime 20x -timeout 60m ./test/cluster/scenario

.PHONY: pictures
pictures: ## the pictures of the page in docs/ui.md
	PANDO_TEST_PICTURES=$(CURDIR)/docs/images go test -count=1 -run 'TestEdit|TestV3$$|TestSlowMember' ./test/program/browser

.PHONY: image
image: ## the Docker image, with the binary of the release
	docker build --build-arg GO=$(patsubst go%,%,$(shell go env GOVERSION)) --build-arg COMMIT=$(COMMIT) --tag pando:$(VERSION) .

.PHONY: clean
clean: ## remove what was built
	rm -rf bin dist

.PHONY: help
help: ## this list
	@grep -h -E '^[a-z0-9 -]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):.*## /\1\t/' | sort | expand -t 20
