# Build:    build, demo, run, install, packages, manifests, guide, clean
# Test:     test, lint, schedules, soak, release-check; deploy/guide/contributing.md lists the stages
# Measure:  pressure, pressure-baseline, bench, bench-compare, micro

GO      ?= go
PREFIX  ?= /usr/local
VERSION ?= $(shell sh deploy/version.sh 2>/dev/null)
BINARY  := $(CURDIR)/bin/sluice
RACE    := $(CURDIR)/bin/sluice-race
SUMMARY := $(CURDIR)/bin/test-summary
FIGURES := $(CURDIR)/bin/figures.tsv
BINS     = SLUICE_BIN="$(BINARY)" SLUICE_RACE_BIN="$(RACE)"

# The binary, the linters and the second tier use the same settings, so that they share
# compiled packages. Only the race detector needs a C compiler.
export CGO_ENABLED := 0
export GOFLAGS     := $(shell $(GO) env GOFLAGS) -trimpath

# The second tier: packages that run routers as processes, longest first. Their
# clients run without the race detector.
LOADED   := ./tests/mesh ./tests/pressure ./tests/manage
EXTERNAL := ./tests/java ./tests/brokers ./tests/incidents ./tests/packages ./tests/kubernetes ./tests/interop ./tests/console ./tests/tooling ./tests/identity ./tests/traces ./tests/access
TOOLS    := ./tests/bench ./tests/harness
# The first tier is every other package with tests. The longest start first.
TESTED    = $(patsubst sluice/%,./%,$(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./tests/... ./cmd/... ./...))
FAST      = $(filter-out ./tests/compat $(LOADED) $(EXTERNAL) $(TOOLS),$(TESTED))

# GOGC makes the compiler faster. It is not exported, because it would turn off a router's own heap tuning.
GOBUILD = GOGC=400 $(GO) build
# Go's test cache does not notice a change of bin/sluice, hence -count=1.
GOTEST  = $(GO) test -vet=off -count=1 -timeout 50m
# REPLAY is "go test" with the seeded scheduler.
REPLAY  = $(GO) run ./tests/replay -timeout 50m

.PHONY: build demo run install check lint lint-all cross-vet compat test test-deps clients binaries test-all test-race test-external test-load
.PHONY: ci-deps ci-cores ci-race ci-load ci-clients release-check test-plain test-applications test-full schedules soak-mixed soak-schedules
.PHONY: race fuzz soak pressure pressure-baseline bench bench-compare micro guide packages manifests clean

build:
	$(GOBUILD) -ldflags "-s -w -X main.version=$(VERSION)" -o "$(BINARY)" ./cmd/sluice

# demo shows backpressure and failover in a mesh on loopback. ARGS=-step=30s slows it down.
demo:
	@$(GO) run ./deploy/examples/demo $(ARGS)

run: build
	@echo 'The first message, in two other terminals:'
	@echo '    bin/sluice receive greetings'
	@echo '    bin/sluice send greetings "hello, world"'
	@$(BINARY) run

install: build
	mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 "$(BINARY)" "$(DESTDIR)$(PREFIX)/bin/sluice"

GOFMT = files=$$(gofmt -l */); test -z "$$files" || { echo "gofmt: $$files"; exit 1; }
check:
	@$(GOFMT)
	$(GO) vet ./...
	$(GO) vet -tags poison ./buffers ./links
	$(GO) test ./tests/arch

# lint downloads pinned linters into the checkout and runs them, vet included, on new files.
lint:
	@$(GOFMT)
	.ci/deps lint
	.ci/lint

# lint-all also vets the older files, and lints those of the debug build.
lint-all: check
	.ci/deps lint
	.ci/lint poison

# cross-vet compiles and vets the source and the tests for the systems that no stage runs on.
cross-vet:
	GOOS=darwin GOARCH=arm64 GOGC=400 $(GO) vet ./...
	GOOS=windows GOARCH=amd64 GOGC=400 $(GO) vet ./...

# compat compares this tree with the releases; with SLUICE_COMPAT=newest, only with the last one.
compat: build
	SLUICE_BIN="$(BINARY)" $(GO) test -count=1 ./tests/compat

# test needs only Go, so a missing tool never fails it; test-plain does require the tools.
# Except in CI, it uses fewer seeds and leaves out the SLOW tests.
SLOW := CommandsSurviveAKill|StuckDeliveries|Guards|HundredChangesUnderFaults|FailurePrintsItsReplay
SLOW := $(SLOW)|MeshApply.*|.*ClientThatDoesNotReadReplies.*|PublishBacklog_PatienceCountsTheSum|ImplicitTopic_Matrix
SLOW := $(SLOW)|MemoryLimit_(SlowsNeighbours|ListsOfAddresses)|Random(MeshRuns|Runs|Brokers)
SHORT = $(if $(CI),,-short -skip '^Test($(SLOW))$$')
test-all: SHORT =
test:
	@CI= $(REPLAY) $(SHORT) $(FAST)

ci-deps:
	GO="$(GO)" .ci/deps ci

# ci-cores repeats the tests of sockets and lock-free code on all cores, because a seed means one.
SOCKETS := Sockets_|WebSocket
ci-cores: build
	SEED= $(REPLAY) -count=1 -short ./router ./amqp/driver ./buffers ./links ./router/listen/... ./router/table
	SEED= $(BINS) $(REPLAY) -count=1 -run '^Test($(SOCKETS)|MemoryLimitAllowsForTheExecutable)' ./tests/e2e ./cmd/sluice

# ci-race runs the race detector, poisoned buffers and the lock-order check on the tests with most concurrency.
# RACE_SLOW are those that fill limits or repeat a path many times; test-race has them.
RACE_SLOW := FanOut_|Fallback$$|Random|Runs_|Memory|(Implicit)?Topic_|Filter|PublishBacklog_|Quota_|Overflow_|Problems_|AddressLimit_
RACE_SLOW := $(RACE_SLOW)|Route(Bounds|Forgets)|IdleAddress|SubscribeThenSend_|.*(Bounded|DoesNotRead|TakesBrokenConversations)
ci-race: export GORACE := atexit_sleep_ms=0
ci-race:
	$(REPLAY) -race -tags poison -short -cpu 1 -skip '^Test($(BULK)|$(SLOW)|$(RACE_SLOW))' ./tests/e2e ./tests/sites ./amqp/driver
	$(REPLAY) -race -tags poison -short -run '^TestMixed$$' ./tests/guarantees -mixed.twice=0
	SEED= $(REPLAY) -race -tags poison -count=1 -short ./router ./buffers

# ci-load is test-load without the race build of the binary, which only four of its tests use.
ci-load: RACE := $(BINARY)
ci-load: build
	$(BINS) $(GOTEST) -p 1 -parallel 4 $(LOADED) ./tests/harness

# ci-clients runs a short case with each real client and broker. ExactlyOnce has Spring, Qpid JMS and Artemis.
CLIENTS := ^Test(Proton|Rhea|GoAMQP|Rabbit4|ExactlyOnce)$$|^TestScenarios$$/^txMove-routed-waypoint$$/^mesh$$
ci-clients: build
	$(BINS) $(GOTEST) -run '$(CLIENTS)' ./tests/java ./tests/brokers ./tests/interop

# release-check runs what .ci/run leaves out. Each stage is a target of its own.
# Fuzzing is shorter than in "make fuzz", where it takes over an hour and a half.
release-check:
	@FUZZ_TIME=$(or $(FUZZ_TIME),10s) .ci/stages -k test-deps lint-all cross-vet compat test-plain test-race test-load test-external test-applications test-full pressure fuzz soak

# test-plain runs the first tier with Go's own runtime on all cores, and tests the benchmark and the harness.
test-plain: build
	@$(BINS) $(GOTEST) $(TOOLS) $(FAST)

# test-applications takes real client libraries through restarts and other ordinary events. It mostly waits.
test-applications: build
	.ci/deps applications
	$(BINS) $(GOTEST) -v -parallel 6 ./tests/java -run '^TestApplications$$' -applications $(ARGS)

# test-full runs the suites that have larger or additional cases at full size. For the load tests, see pressure.
test-full: build
	$(BINS) SLUICE_FULL=1 $(GOTEST) -p 1 $(addprefix ./tests/,e2e guarantees java brokers interop access console)

# test-deps lists and installs what test-all needs. clients is its former name.
test-deps clients:
	GO="$(GO)" .ci/deps test

binaries: build
	CGO_ENABLED=1 $(GOBUILD) -race -tags poison -o "$(RACE)" ./cmd/sluice

# test-all runs both tiers. Its summary names missing tools and known failures.
test-all: test
	@: >"$(SUMMARY)"
	@SLUICE_SUMMARY="$(SUMMARY)" $(MAKE) --no-print-directory -k -j2 test-race test-external test-load && result=passed || result=FAILED; \
		echo; echo "test-all $$result"; sort -u "$(SUMMARY)" | sed 's/^/  /'; test $$result = passed

# With -short, randomized tests use fewer seeds; test-all and race use them all.
# Some tests take minutes under the race detector, which only the race target gives
# them: those of the routing engine, which has no goroutines or buffers, and the
# BULK tests, which repeat the paths of others with far more data. -cpu 1 avoids a
# crash of the Go runtime in tests with fake time (tests/harness/bubble/race.go).
BULK := (Edge_ServiceWithA)?ClientThatDoesNotReadReplies|MemoryLimit_(HoldsForManyStreams|SlowsNeighbours|ListsOfAddresses)
BULK := $(BULK)|Sockets_FanInToSlowReader|FanOut_ChainBehindSlowReceiver
test-race: binaries
	@$(BINS) CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GOTEST) -race -tags poison -short -cpu 1 \
		-skip '^Test($(BULK))' $(filter-out ./router/control/mesh,$(FAST)) $(TOOLS)

test-external: binaries
	$(BINS) $(GOTEST) -p 3 $(EXTERNAL)

test-load: binaries
	$(BINS) $(GOTEST) -p 1 -parallel 4 $(LOADED)

race: binaries
	$(BINS) CGO_ENABLED=1 $(GOTEST) -race -tags poison ./...

# fuzz gives each of about a hundred targets FUZZ_TIME, or a minute. Minimizing one large input could take all of it.
fuzz:
	@grep -rlE '^func Fuzz' --include='*_test.go' . | while read f; do \
		for t in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' $$f); do \
			echo "$$t in $$(dirname $$f)"; \
			$(GO) test -run '^$$' -fuzz "^$$t\$$" -fuzztime $(or $(FUZZ_TIME),1m) -fuzzminimizetime 20x -parallel 2 ./$$(dirname $$f) </dev/null || exit 1; \
		done; \
	done

# schedules runs the tests in fake time under N seeds, counted from SEED. ARGS holds flags, such as -short or -run.
N        = 20
ARGS     =
PACKAGES = $(filter $(shell grep -rl --include='*_test.go' '"testing/synctest"' ./*/ | sed 's|/[^/]*$$||'),$(FAST))
schedules:
	$(GO) build -o bin/schedules ./tests/replay/schedules
	@CI= $(REPLAY) -count=1 -timeout 0 -exec '"$(CURDIR)/bin/schedules" -n $(N)' $(PACKAGES) $(ARGS)

# soak runs the mixed test for SOAK_TIME, and the other tests in fake time under SOAK_SCHEDULES seeds.
# SEED is random unless it is set. SOAK holds flags of the mixed test, such as -mixed.first=1.
SOAK_TIME      ?= 10m
SOAK_SCHEDULES ?= 4
SOAK           ?=
SOAK_SEED       = $(or $(SEED),$(strip $(shell od -An -N3 -tu4 /dev/urandom)))
soak: soak-mixed soak-schedules

soak-mixed:
	SEED=$(SOAK_SEED) $(REPLAY) -count=1 -timeout 0 -v -tags poison -run '^TestMixed$$' ./tests/guarantees -mixed.time=$(SOAK_TIME) $(SOAK)

soak-schedules:
	$(MAKE) --no-print-directory schedules SEED=$(SOAK_SEED) N=$(SOAK_SCHEDULES) ARGS="-skip '^TestMixed\b'"

# pressure runs the load tests at full size. Counters decide the result, as do the live heap and RSS
# against their limits. Times, rates and other RSS figures are listed beside the baseline.
BASELINE := tests/pressure/baseline.tsv
pressure: binaries
	@echo "# $(VERSION), $$($(GO) env GOVERSION), $$(getconf _NPROCESSORS_ONLN) cores, $$(uptime | sed 's/.*load/load/')" >"$(FIGURES)"
	@$(BINS) SLUICE_FULL=1 SLUICE_FIGURES="$(FIGURES)" $(GO) test -vet=off -v -count=1 -p 1 -parallel 6 -timeout 30m $(LOADED) && result=passed || result=FAILED; \
		$(GO) run ./tests/harness/internal/figures $(BASELINE) "$(FIGURES)"; echo "pressure $$result"; test $$result = passed

# pressure-baseline makes the figures of a passing run the baseline. Use a quiet machine.
pressure-baseline: pressure
	LC_ALL=C sort "$(FIGURES)" >$(BASELINE)

# bench measures the router from outside and prints tables; BENCH holds flags
# (BENCH=-help lists them). bench-compare measures another router beside it.
bench: build
	$(GO) run ./tests/bench -binary $(BINARY) $(BENCH)

bench-compare: build
	@test -n "$(OTHER)" || { echo 'usage: make bench-compare OTHER=host:port [OTHER_PID=…] [OTHER_PREFIX=/queue/] [OTHER_MULTICAST=address]'; exit 2; }
	$(GO) run ./tests/bench -binary $(BINARY) -other $(OTHER) -other-pid $(or $(OTHER_PID),0) -prefix "$(OTHER_PREFIX)" \
		-multicast $(or $(OTHER_MULTICAST),multicast/bench) $(BENCH)

# micro measures single steps inside of the packages.
micro:
	$(GO) test -run '^$$' -bench . -benchmem ./...

# guide writes the tables of the guide that are made of the code: configuration, management, metrics, commands.
# It also copies the recipes' files into their pages.
guide:
	$(GO) test -count=1 -run 'Reference|GuideMetrics|RecipeListings' ./router/control/schema ./router/control/management ./deploy ./cmd/sluice -update

# packages makes what people install, in the folder dist: .deb, .rpm, archives, container images.
packages:
	cd deploy/packages && $(GO) run .

# manifests makes what deploy/kubernetes has from the chart and from the alerts.
manifests: export PATH := $(CURDIR)/.tools/helm/bin:$(PATH)
manifests:
	.ci/deps helm
	cp deploy/alerts.yaml deploy/kubernetes/sluice/files/alerts.yaml
	cd tests/kubernetes/chart && $(GO) build -o $(CURDIR)/bin/chart .
	cd deploy/kubernetes && $(CURDIR)/bin/chart -plain sluice >mesh.yaml
	cd deploy/kubernetes && $(CURDIR)/bin/chart -plain sluice secure.values.yaml >secure.yaml

# clean removes build output and downloaded tools. It stays inside the checkout.
clean:
	rm -rf bin dist .tools .ci/js/node_modules tests/interop/rhea/node_modules tests/brokers/azure/node_modules
