# Build:    build, run, install, packages, manifests, guide, clean
# Test:     test, test-all, test-deps, check, lint, compat, race, fuzz, soak
# Measure:  pressure, pressure-baseline, bench, bench-compare, micro

GO      ?= go
PREFIX  ?= /usr/local
VERSION ?= $(shell sh deploy/version.sh 2>/dev/null || echo devel)
BINARY  := $(CURDIR)/bin/sluice
RACE    := $(CURDIR)/bin/sluice-race
SUMMARY := $(CURDIR)/bin/test-summary
FIGURES := $(CURDIR)/bin/figures.tsv
BINS     = SLUICE_BIN="$(BINARY)" SLUICE_RACE_BIN="$(RACE)"

# The binary, the tests and the linters use the same settings, so that each
# package is compiled once. Only the race detector needs a C compiler.
export CGO_ENABLED := 0
export GOFLAGS     := $(shell $(GO) env GOFLAGS) -trimpath

# The second tier: packages that run routers as processes, longest first. Their
# clients run without the race detector.
LOADED   := ./tests/mesh ./tests/pressure ./tests/manage
EXTERNAL := ./tests/java ./tests/brokers ./tests/incidents ./tests/packages ./tests/kubernetes ./tests/interop ./tests/console ./tests/tooling ./tests/identity ./tests/traces ./tests/access
# The first tier is every other package with tests; the end-to-end ones start first.
TESTED    = $(patsubst sluice/%,./%,$(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./tests/... ./...))
FAST      = $(filter-out ./tests/compat $(LOADED) $(EXTERNAL),$(TESTED))
GOTEST    = $(GO) test -vet=off -shuffle=on -timeout 50m

.PHONY: build run install check lint compat test test-deps clients binaries test-all test-race test-external test-load
.PHONY: race fuzz soak pressure pressure-baseline bench bench-compare micro guide packages manifests clean

build:
	$(GO) build -ldflags "-s -w -X main.version=$(VERSION)" -o "$(BINARY)" ./cmd/sluice

run: build
	@echo 'The first message, in two other terminals:'
	@echo '    bin/sluice receive greetings'
	@echo '    bin/sluice send greetings "hello, world"'
	@$(BINARY) run

install: build
	mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 "$(BINARY)" "$(DESTDIR)$(PREFIX)/bin/sluice"

check:
	@files=$$(gofmt -l */); test -z "$$files" || { echo "gofmt: $$files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags poison ./buffers ./links
	$(GO) test ./tests/arch

# lint downloads pinned linters into the checkout and runs them on new files.
lint: check
	.ci/deps lint
	.ci/lint

# compat compares this tree with the releases; with SLUICE_COMPAT=newest, only with the last one.
compat: build
	SLUICE_BIN="$(BINARY)" $(GO) test -count=1 ./tests/compat

# test needs only Go, so a missing tool never fails it. test-race repeats these
# packages and does require their tools. Randomized tests use fewer seeds,
# except in CI and for test-all.
SHORT = $(if $(CI),,-short)
test-all: SHORT =
test: build
	@CI= SLUICE_BIN="$(BINARY)" $(GOTEST) $(SHORT) $(FAST)

# test-deps lists and installs what test-all needs. clients is its former name.
test-deps clients:
	GO="$(GO)" .ci/deps test

binaries: build
	CGO_ENABLED=1 $(GO) build -race -tags poison -o "$(RACE)" ./cmd/sluice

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
		-skip '^Test($(BULK))' $(filter-out ./router/control/mesh,$(FAST))

test-external: binaries
	$(BINS) $(GOTEST) -p 3 $(EXTERNAL)

test-load: binaries
	$(BINS) $(GOTEST) -p 1 -parallel 4 $(LOADED)

race: binaries
	$(BINS) CGO_ENABLED=1 $(GOTEST) -race -tags poison ./...

# fuzz gives every target a minute. Minimizing one large input could take all of it.
fuzz:
	@grep -rlE '^func Fuzz' --include='*_test.go' . | while read f; do \
		for t in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' $$f); do \
			echo "$$t in $$(dirname $$f)"; \
			$(GO) test -run '^$$' -fuzz "^$$t\$$" -fuzztime 1m -fuzzminimizetime 20x -parallel 2 ./$$(dirname $$f) </dev/null || exit 1; \
		done; \
	done

# soak runs the mixed random test for SOAK_TIME and prints the seeds that fail. SOAK holds flags, such as -mixed.first=1.
SOAK_TIME ?= 10m
SOAK      ?=
soak:
	$(GO) -C tests/guarantees test -timeout 0 -tags poison -run '^TestMixed$$' -mixed.time=$(SOAK_TIME) $(SOAK)

# pressure runs the load tests at full size. Counters decide the result, as does RSS
# against a memoryLimit. Times, rates and other RSS figures are listed beside the baseline.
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
guide:
	$(GO) test -count=1 -run 'Reference|GuideMetrics' ./router/control/schema ./router/control/management ./deploy ./cmd/sluice -update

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
