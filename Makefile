# What there is to do: build, run, check, test, race, fuzz, pressure,
# bench, bench-compare, micro, guide, packages, manifests, clean.

GO      ?= go
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo devel)
BINARY  := $(CURDIR)/bin/sluice
RACE    := $(CURDIR)/bin/sluice-race
# Packages whose tests load a router in a process of its own. Their own clients
# run without the race detector, and one package after the other, so that they
# measure the router and not each other.
LOADED  := ./tests/interop ./tests/brokers ./tests/access ./tests/identity ./tests/pressure ./tests/mesh ./tests/manage ./tests/incidents ./tests/console ./tests/traces ./tests/packages ./tests/kubernetes
BINS     = SLUICE_BIN=$(BINARY) SLUICE_RACE_BIN=$(RACE)

.PHONY: build run check clients binaries test race fuzz pressure bench bench-compare micro guide packages manifests clean

build:
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags "-s -w -X main.version=$(VERSION)" -o $(BINARY) ./cmd/sluice

run: build
	@echo 'The first message, in two other terminals:'
	@echo '    bin/sluice receive greetings'
	@echo '    bin/sluice send greetings "hello, world"'
	@$(BINARY) run

check:
	@files=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$files" || { echo "gofmt: $$files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags poison ./buffers ./links
	@if ls tests/arch/*_test.go >/dev/null 2>&1; then $(GO) test ./tests/arch; fi

# clients installs the foreign clients and the broker that tests/interop and tests/brokers talk to, and the browser of tests/console.
clients:
	tests/interop/install

binaries: build
	CGO_ENABLED=1 $(GO) build -race -tags poison -o $(RACE) ./cmd/sluice

test: check clients binaries
	$(BINS) $(GO) test -race -shuffle=on -timeout 10m $$($(GO) list ./... | grep -v $(LOADED:./tests/%=-e /tests/%))
	$(BINS) $(GO) test -shuffle=on -p 1 -timeout 20m $(LOADED)

race: binaries
	$(BINS) $(GO) test -race -tags poison -shuffle=on -timeout 20m ./...

# fuzz gives every target a minute.
fuzz:
	@grep -rlE '^func Fuzz' --include='*_test.go' . | while read f; do \
		for t in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' $$f); do \
			echo "$$t in $$(dirname $$f)"; \
			$(GO) test -run '^$$' -fuzz "^$$t\$$" -fuzztime 1m -parallel 2 ./$$(dirname $$f) </dev/null || exit 1; \
		done; \
	done

# pressure loads the three stages at full size.
pressure: binaries
	$(BINS) SLUICE_FULL=1 $(GO) test -v -count=1 -timeout 60m ./tests/pressure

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
manifests:
	cp deploy/alerts.yaml deploy/kubernetes/sluice/files/alerts.yaml
	cd tests/kubernetes/chart && $(GO) build -o $(CURDIR)/bin/chart .
	cd deploy/kubernetes && $(CURDIR)/bin/chart -plain sluice >mesh.yaml
	cd deploy/kubernetes && $(CURDIR)/bin/chart -plain sluice secure.values.yaml >secure.yaml

# clean removes build output and downloaded tools. It stays inside the checkout.
clean:
	rm -rf bin dist .tools tests/interop/rhea/node_modules tests/brokers/azure/node_modules
