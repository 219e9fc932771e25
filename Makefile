# What a developer and CI run. Each target sets up what it needs by itself
# (assets/dev/setup.sh); a second run installs and rebuilds nothing.

SHELL := /bin/sh
.DEFAULT_GOAL := help

# The package that the tests install in their nodes; another one: SFHA_DEB=FILE.
TARGET := $(or $(CARGO_TARGET_DIR),target)
WITH_DEB = SFHA_DEB="$${SFHA_DEB:-$$(realpath $(TARGET)/lab-deb/sfha_*_$(NATIVE).deb)}"
WITH_RELEASE = SFHA_DEB="$${SFHA_DEB:-$$(realpath $(TARGET)/debian/sfha_*_$(NATIVE).deb)}"
NATIVE = $(shell dpkg --print-architecture)
# The processors that a release is built for, by Debian's names.
ARCHITECTURES = amd64 arm64
SETUP = ./assets/dev/setup.sh
# The commits of 0.1.0 to 0.5.0.
RELEASES = 344bbd1 8e196de8 44b3d124 48eab944 fa286d31
# ARGS may select a test of any tier.
WITH_ARGS = $(if $(ARGS),all)
SEEDS = 200000
SECONDS = 60
ROUNDS = 100

.PHONY: help
help: ## this list
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' Makefile | expand -t 22

.PHONY: setup
setup: ## install what builds, all tests and demo need (root; Debian 12)
	@$(SETUP) build all
	@./assets/dev/clients.sh all

.PHONY: demo
demo: ## three nodes on this machine: init, join, VIP, failover
	@$(SETUP) build demo
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) $(TARGET)/debug/sfha-demo

.PHONY: test-unit
test-unit: ## the tests that need no root, package or lab
	@$(SETUP) build runner
	@./assets/dev/test.sh unit

.PHONY: test
test: ## tests without the lab, and the main job in it; any one: make test ARGS='-E "test(name)"'
	@$(SETUP) build test $(WITH_ARGS)
	@./assets/dev/clients.sh $(WITH_ARGS)
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) ./assets/dev/test.sh quick $(ARGS)

.PHONY: test-lab
test-lab: ## most other tests on whole nodes, in 20 minutes
	@$(SETUP) build lab $(WITH_ARGS)
	@$(if $(ARGS),./assets/dev/clients.sh all)
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) ./assets/dev/test.sh lab $(ARGS)

.PHONY: test-slow
test-slow: setup deb ## the slow tests on whole nodes: emulated guests, random faults, scenarios that seldom break
	@$(WITH_RELEASE) ./assets/dev/test.sh slow

# The setup runs a second time: to install Debian's QEMU, apt removes a qemu-utils that came from the backports.
.PHONY: test-machines
test-machines: setup deb ## a server's life on emulated machines with their own kernels
	@$(SETUP) all old
	@old=$$(./assets/dev/old-deb.sh $(lastword $(RELEASES))) && $(WITH_RELEASE) SFHA_OLD_DEB="$$old" ./assets/dev/test.sh machines

.PHONY: test-all
test-all: setup ## these, DRBD, upgrades from the releases and fuzzing; a second run goes on where the first has stopped
	@./assets/dev/test-all.sh test test-lab test-slow test-machines 'soak-degraded SECONDS=25' demo test-drbd \
		$(foreach release,$(RELEASES),'upgrade-from REV=$(release)') 'fuzz SECONDS=30 FUZZ_SEED=1'

.PHONY: test-drbd
test-drbd: setup deb ## the recipes with DRBD, in the guest
	@$(WITH_RELEASE) cargo nextest run --run-ignored all --ignore-default-filter --no-capture --test guest -E 'test(recipes_with_drbd)'

.PHONY: check
check: ## format, lints, documentation, licences, dependencies
	@$(SETUP) build check
	@./assets/dev/check.sh

.PHONY: deb
deb: ## the package for this machine: target/debian/
	@$(SETUP) build
	@./assets/dev/deb.sh release

.PHONY: debs
debs: ## the packages for all processors; for one: make debs ARCHITECTURES=NAME
	@$(SETUP) build $(addprefix for=,$(ARCHITECTURES))
	@for architecture in $(ARCHITECTURES); do ./assets/dev/deb.sh release "$$architecture" || exit; done

.PHONY: rpm
rpm: deb ## the package for Rocky and Alma 9: target/rpm/
	@$(SETUP) rpm
	@./assets/dev/rpm.sh $(TARGET)/debian/sfha_*_$(NATIVE).deb $(TARGET)/rpm

.PHONY: apt-repository
apt-repository: ## the packages of target/debian/, signed, in target/apt/: make apt-repository KEY=FINGERPRINT
	@$(SETUP) apt
	@./assets/dev/apt-repository.sh "$(KEY)" $(TARGET)/apt $(TARGET)/debian/sfha_*.deb

.PHONY: lab-deb
lab-deb: ## the package, quick to build: target/lab-deb/
	@$(SETUP) build
	@./assets/dev/deb.sh lab

.PHONY: bench
bench: ## measure what users get (the release package), against keepalived and Pacemaker
	@$(SETUP) build lab bench
	@./assets/dev/deb.sh release
	@$(WITH_RELEASE) cargo run -q --profile lab -p sfha-tests --no-default-features --bin sfha-bench -- --write docs/benchmarks.md $(ARGS)

.PHONY: reference
reference: ## generated pages: docs/*/reference.md (keys of config.yml) and the schemas in docs/json/
	@SFHA_RENEW=1 cargo nextest run --cargo-quiet -p sfha-config --test files -E 'test(reference::every_key)'
	@SFHA_RENEW=1 cargo nextest run --cargo-quiet -p sfha-proto --test schemas

.PHONY: pictures
pictures: ## the dashboard as pictures: target/pictures/ (docs/pictures/: those in pages)
	@$(SETUP) build runner
	@cargo nextest run --cargo-quiet --run-ignored all --ignore-default-filter -E 'test(=console::ui::tests::pictures::pictures)'

.PHONY: fuzz
fuzz: ## every parser under libFuzzer: make fuzz SECONDS=3600
	@$(SETUP) build fuzz
	@./assets/dev/fuzz.sh $(SECONDS)

.PHONY: chaos
chaos: setup ## random faults in the lab: make chaos SECONDS=3600 [SEED=1 NODES=5]
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_CHAOS_SECONDS=$(SECONDS) $(if $(SEED),SFHA_CHAOS_SEED=$(SEED)) $(if $(NODES),SFHA_CHAOS_NODES=$(NODES)) \
		cargo nextest run --run-ignored all --profile soak --no-capture --test chaos

.PHONY: upgrade-from
upgrade-from: ## a cluster that serves, upgraded from an older revision: make upgrade-from REV=HEAD~100
	@$(SETUP) build lab old
	@./assets/dev/deb.sh lab
	@old=$$(./assets/dev/old-deb.sh "$(REV)") && $(WITH_DEB) SFHA_OLD_DEB="$$old" ./assets/dev/test.sh upgrade

.PHONY: soak-fencing
soak-fencing: setup ## fencing in the lab, twenty rounds, fifty of two nodes, fifty of a broken line, and twenty of a dead host
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_FENCE_ROUNDS=20 SFHA_DUEL_ROUNDS=50 SFHA_BREAK_ROUNDS=50 SFHA_DEAD_HOST_ROUNDS=20 \
		cargo nextest run --run-ignored all --profile soak --no-capture --test e2e --test guest -E 'test(fencing::) or test(dead_host) or test(home::no_break)'

.PHONY: soak-services
soak-services: ## a service on a node that is cut off, hangs and is busy: make soak-services ROUNDS=100
	@$(SETUP) build lab
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_ISOLATION_ROUNDS=$(ROUNDS) \
		cargo nextest run --run-ignored all --profile soak --no-capture --test e2e -E 'test(guard::a_service_on_a_node_that_is_cut_off)'

.PHONY: soak-postgresql
soak-postgresql: ## PostgreSQL loses no write, whatever fails: make soak-postgresql ROUNDS=100 [MB=1024]
	@$(SETUP) build lab
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_DATABASE_ROUNDS=$(ROUNDS) $(if $(MB),SFHA_DATABASE_MB=$(MB)) \
		cargo nextest run --run-ignored all --profile soak --no-capture --test e2e -E 'test(postgresql::rounds::no_failure)'

.PHONY: soak-volumes
soak-volumes: ## WordPress, MediaWiki and a unit with replicated folders, whatever fails: make soak-volumes ROUNDS=100
	@$(SETUP) build lab
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_VOLUME_ROUNDS=$(ROUNDS) \
		cargo nextest run --run-ignored all --profile soak --no-capture --test e2e -E 'test(/^applications::.*every_fault/)'

.PHONY: soak-degraded
soak-degraded: ## broken paths and bad disks that last a minute each: make soak-degraded SECONDS=60
	@$(SETUP) build lab
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_FAULT_SECONDS=$(SECONDS) \
		cargo nextest run --run-ignored all --profile soak --success-output final --test e2e -E 'test(half_broken::)'

.PHONY: soak-providers
soak-providers: ## a public address at three sites, through fifty failures
	@$(SETUP) build lab
	@./assets/dev/deb.sh lab
	@$(WITH_DEB) SFHA_PROVIDER_ROUNDS=50 \
		cargo nextest run --run-ignored all --profile soak --no-capture --test e2e -E 'test(carriers::a_public_address)'

.PHONY: soak
soak: ## the simulation with many more faults: make soak SEEDS=1000000 [FROM=500000]
	@$(SETUP) build runner
	@SFHA_SIM_SEEDS=$(SEEDS) $(if $(FROM),SFHA_SIM_FROM=$(FROM)) cargo nextest run --profile soak --cargo-profile soak -p sfha-sim $(ARGS)

.PHONY: mutations
mutations: ## whether the tests bite: the rules of core and drivers broken, one at a time
	@$(SETUP) build runner
	@./assets/dev/mutations.sh $(ARGS)
