# The only front door: `make help` lists what there is. Everything longer than a line is a script in a folder of scripts/.

# Third-party software and earlier releases, which all clones share.
export XMPP_CACHE ?= $(HOME)/.cache/xmpp-cluster
TARGET := $(or $(CARGO_TARGET_DIR),target)
# Optimised programs must not get the features for tests.
WORKSPACE := --workspace --exclude xmpp-tests
# Benchmarks measure the node of packages and images, unless XMPP_NODE_BIN names another.
SHIPPED := XMPP_NODE_BIN=$${XMPP_NODE_BIN:-$$(XMPP_PROGRAMS=xmpp-node scripts/build/static)/xmpp-node} && export XMPP_NODE_BIN

.PHONY: help demo cluster cluster-down docs screenshots test test-all test-full test-quick test-bench seeds verify fix bench bench-failover soak profile pgo interop interop-slow conformance fuzz e2e e2e-all memory monitoring images packages man
help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "make %-15s %s\n", $$1, $$2 }' Makefile

demo: ## run three nodes and three bridges on loopback for a minute; ARGS='--fault leader' or ARGS=--chat is passed on
	@scripts/setup/require
	@scripts/build/debug --trial xmpp-demo xmpp-node
	$(if $(filter --chat,$(ARGS)),@scripts/web-client $(TARGET)/web-client || echo 'Continuing without the web client' >&2)
	XMPP_WEB_CLIENT_DIR="$(abspath $(TARGET))/web-client" $(TARGET)/debug/xmpp-demo $(if $(filter --chat,$(ARGS)),,--for 60s) $(ARGS)

cluster: ## build the images and run an XMPP cluster on a local Kubernetes; needs Docker and kind, or root on Linux
	@scripts/cluster/local up

cluster-down: ## remove that Kubernetes with all its data
	@scripts/cluster/local down

test: ## run unit tests, simulations and clusters of real processes; needs no root and installs nothing
	@scripts/setup/require test && scripts/test/run

test-all: ## the same, and third-party software, earlier releases and Kubernetes; first says what it installs and changes
	@scripts/setup/require test && scripts/test/prepare && scripts/test/run all

test-full: ## the same, and the slow tests, benchmarks and monitoring; needs traefik, Go and micromamba
	@scripts/setup/require test && scripts/test/prepare && scripts/setup/debian slow monitoring
	@XMPP_SLOW=1 XMPP_K8S_ALL=1 scripts/test/run all benchmarks monitoring

test-quick: ## run only unit tests and simulations
	@scripts/setup/require test && scripts/test/run quick

test-bench: ## run each benchmark briefly, to check that it works
	@scripts/setup/require test && scripts/test/run benchmarks

seeds: ## run the generated tests on 50 new seeds; ARGS=200 runs more, and XMPP_TEST_FILTER selects tests
	-@[ -n "$$XMPP_TEST_FILTER" ] || scripts/setup/debian base interop
	@scripts/setup/require test && scripts/test/seeds $(ARGS)

interop: ## run only the system tests, with their third-party software, and update docs/reference/interop.md
	-@scripts/setup/debian base interop
	@scripts/setup/require test && XMPP_WRITE_DOCUMENTS=1 scripts/test/run system

interop-slow: ## run the slow system tests; needs traefik and micromamba
	-@scripts/setup/debian base interop slow
	@scripts/setup/require test && PYTEST_ADDOPTS='-m slow' scripts/test/run system

conformance: ## compare component streams, chat and rooms of this server, Prosody and ejabberd, and write tests/conformance/README.md
	@scripts/setup/debian base interop conformance
	@scripts/setup/require test && scripts/build/debug
	python3 tests/conformance/compare.py $(TARGET)/debug
	XMPP_BIN="$(abspath $(TARGET))/debug" PYTHONDONTWRITEBYTECODE=1 $$(scripts/setup/venv tests/system/requirements.txt)/bin/python \
		-m pytest -p no:cacheprovider -q --tb=no tests/system --prosody

fuzz: ## run each fuzz target for two minutes; ARGS='--for 600 framer' runs one for longer
	@scripts/setup/require && scripts/test/fuzz $(ARGS)

e2e: ## run the tests on a real Kubernetes of three nodes; needs root on Linux, or Docker and kind; ARGS go to pytest
	@bed=$$(tests/k8s/bed) && scripts/setup/debian base kubernetes $$bed
	@scripts/setup/require test && tests/k8s/e2e $(ARGS)

e2e-all: ## the same, and the slow ones with cert-manager, ExternalDNS, Traefik and SeaweedFS; needs Go and micromamba
	@bed=$$(tests/k8s/bed) && scripts/setup/debian base kubernetes $$bed
	@scripts/setup/require test && XMPP_K8S_ALL=1 tests/k8s/e2e $(ARGS)

memory: ## measure the operator's memory with 50 clusters at a real API server
	@scripts/setup/require && tests/k8s/memory "$$(scripts/build/static)/xmpp-operator"

monitoring: ## test alerts, each query of the dashboard, and Argo CD's health script; needs prometheus and lua5.4 from Debian
	@scripts/setup/require test && scripts/test/run monitoring

images: ## write the container images as OCI archives to target/images, without Docker; XMPP_PROFILE=quick builds faster
	@scripts/setup/require && scripts/package/images $(TARGET)/images

packages: ## write everything that a release consists of to target/packages; XMPP_REGISTRY and XMPP_ARCHITECTURES change it
	@scripts/setup/require && rm -rf $(TARGET)/packages && scripts/package/all $(TARGET)/packages

man: release ## write manual pages and shell completions to target/man and target/completions
	scripts/package/man-pages $(TARGET) $(TARGET)/release

docs: ## build the manual as a site in target/docs; needs npm
	@scripts/setup/require python && rm -rf $(TARGET)/docs && scripts/docs/build-site $(TARGET)/docs

screenshots: ## record the pictures in docs/images with a local cluster; needs chromium, npm and a font with emojis
	@scripts/setup/require python && scripts/build/debug
	XMPP_BIN="$(abspath $(TARGET))/debug" PYTHONDONTWRITEBYTECODE=1 $$(scripts/setup/venv tests/system/requirements.txt)/bin/python \
		-m pytest -p no:cacheprovider -n 0 -q -ra tests/system/support/screenshots.py

verify: ## check format, lints, documentation, dependencies and files; changes nothing; ARGS=--quick omits rustdoc
	@scripts/setup/require python && scripts/check/verify $(ARGS)

fix: ## correct what `make verify` can correct, and write the generated documents
	@scripts/setup/require python && scripts/check/fix

bench: benchmarks ## measure throughput, latency, CPU time and memory of one node and of three; ARGS=--beside compares with other servers
	$(SHIPPED) && $(TARGET)/release/xmpp-bench $(ARGS)

bench-failover: benchmarks ## measure the gaps of 100 kills and 50 freezes under 1000 messages/s; ARGS='--kind leader'
	$(SHIPPED) && $(TARGET)/release/xmpp-bench-failover $(ARGS)

soak: benchmarks ## repeat a working day on one cluster for an hour, and fail if anything grows; ARGS='--for 8h'
	$(SHIPPED) && $(TARGET)/release/xmpp-bench --soak $(ARGS)

profile: dist ## draw a flame graph of three nodes under 1000 messages/s; ARGS=window:64 for another load
	scripts/test/profile $(TARGET)/dist $(ARGS)

pgo: benchmarks ## record the profile that guides the compiler for packages and images; needs rustup's llvm-tools
	built=$$(XMPP_PGO=record XMPP_PROGRAMS=xmpp-node scripts/build/static) && scripts/build/pgo record $(TARGET)/release/xmpp-bench "$$built/xmpp-node"

.PHONY: release benchmarks dist
release:
	@scripts/setup/require
	cargo build --release --locked $(WORKSPACE) --bins
benchmarks:
	@scripts/setup/require
	cargo build --release --locked $(WORKSPACE) --bin xmpp-bench --bin xmpp-bench-failover
dist:
	@scripts/setup/require
	cargo build --profile dist --locked $(WORKSPACE) --bin xmpp-node --bin xmpp-bench
