# Everything a contributor does, by one word each. Needs the .NET SDK (global.json); `make test` installs what the tests use where it may, and names the command where it may not.

RID ?= linux-$(if $(filter aarch64 arm64,$(shell uname -m)),arm64,x64)
CONFIGURATION ?= Release
ARGS ?=
# 1: `make run` and `make test` use the native programs that ship. They need a C compiler, and minutes for their first build.
NATIVE ?= $(if $(and $(filter Linux,$(shell uname -s)),$(or $(shell command -v clang || command -v gcc),$(INSTALLS_COMPILER))),1,0)
INSTALLS_COMPILER = $(and $(filter test,$(MAKECMDGOALS)),$(filter 0,$(shell id -u)),$(shell command -v apt-get))
VERSION := $(shell sed -n 's:.*<Version>\(.*\)</Version>.*:\1:p' Directory.Build.props)
ARCHITECTURES ?= x64 arm64

BENCHMARKS := dotnet tests/Pico.Benchmarks/bin/Release/net10.0/Pico.Benchmarks.dll
DOTNET_FLAGS := --nologo --verbosity quiet -consoleLoggerParameters:NoSummary
export DOTNET_NOLOGO := 1
export DOTNET_CLI_TELEMETRY_OPTOUT := 1

.PHONY: run build test test-tools test-unit test-cluster benchmarks bench bench-scale soak simulate format lint publish publish-agent publish-server images test-images released-images release docs manifests

## run: a server, an agent and a small service on this machine; Ctrl-C ends all of it
ifeq ($(NATIVE),1)
run: publish-server
	@exec artifacts/publish/server/pico demo $(ARGS)

test test-cluster: publish
test test-cluster: export PICO_TEST_BINARY ?= $(CURDIR)/artifacts/publish/server/pico
test test-cluster: export PICO_TEST_AGENT_BINARY ?= $(CURDIR)/artifacts/publish/agent/pico-agent
else
run:
	@echo "Building Pico …"
	@dotnet build src/Pico.Cli --configuration $(CONFIGURATION) $(DOTNET_FLAGS)
	@exec dotnet src/Pico.Cli/bin/$(CONFIGURATION)/net10.0/pico.dll demo $(ARGS)
endif

build:
	@echo "Building everything …"
	@dotnet build --configuration $(CONFIGURATION) $(DOTNET_FLAGS)

test-tools:
	@bash tests/tools --try

## test: all tests that need no Kubernetes cluster
test: test-tools build
	@status=0; bash tests/run $(CONFIGURATION) $(ARGS) || status=$$?; bash tests/tools --try; exit $$status

## test-unit: the quick loop; the faster namespaces of Pico.Tests, without fuzzing
QUICK := Agent Configuration Promise Resilience Server.Limits Server.Observing Server.Upstreams Tunnel
test-unit:
	@dotnet build tests/Pico.Tests --configuration $(CONFIGURATION) $(DOTNET_FLAGS)
	@PROJECTS=Pico.Tests bash tests/run $(CONFIGURATION) --filter-namespace Pico.Tests $(QUICK:%='Pico.Tests.%*') --filter-not-class '*FuzzTests' $(ARGS)

## test-cluster: on the Kubernetes that KUBECONFIG names (with `make test-images` there), else in K3s where Docker runs; needs helm and kubectl
test-cluster: build
	@PROJECTS=Pico.ClusterTests bash tests/run $(CONFIGURATION) $(ARGS)

benchmarks:
	@echo "Building the benchmarks …"
	@dotnet build tests/Pico.Benchmarks --configuration Release $(DOTNET_FLAGS)

## bench: the benchmarks behind every figure in the docs; ARGS=--quick takes little more than a minute
bench: publish benchmarks
	@exec $(BENCHMARKS) $(ARGS)

## bench-scale: 10,000 idle tunnels, connection storms, 20,000 long streams, 100,000 endpoints, the gossip of 100 nodes; ARGS="--only idle,storm" for some, --quick to try
bench-scale: publish benchmarks
	@exec $(BENCHMARKS) scale $(ARGS)

## soak: an hour of mixed traffic with churn, slow readers, resets and reconnects, after which nothing may have drifted; ARGS="--minutes 5" for less
soak: publish benchmarks
	@exec $(BENCHMARKS) soak $(ARGS)

## simulate: the gossip in its simulator, 24 hours of one cluster and 2000 seeds of ten minutes; ARGS="--seeds 10 --hours 1" for less
simulate: benchmarks
	@exec $(BENCHMARKS) simulate $(ARGS)

format:
	@dotnet format --no-restore

## lint: fails if the layout of the code is not what `make format` gives; every build runs the analyzers and checks most of the style
lint:
	@echo "Checking the format …"
	@dotnet format whitespace --no-restore --verify-no-changes
	@shellcheck release/build release/common release/image release/program release/sbom release/tool release/tools

## publish: what is shipped, into artifacts/publish/agent and artifacts/publish/server; one native file each
publish: publish-agent publish-server

publish-agent:
	@echo "Publishing the agent (native, $(RID)) …"
	@release/program src/Pico.AgentCli $(RID) artifacts/publish/agent

publish-server:
	@echo "Publishing pico (native, $(RID); the first time takes minutes) …"
	@release/program src/Pico.Cli $(RID) artifacts/publish/server

## release: everything that users install, into artifacts/release/VERSION (docs/install.md)
release:
	@release/build "$(VERSION)" $(ARCHITECTURES)

## images: pico-server:dev, pico-agent:dev and the cluster tests' service, for this machine's architecture (BUILDER="podman build" for another tool)
BUILDER ?= docker build
images:
	@$(BUILDER) --file Dockerfile.server --build-arg VERSION=$(VERSION) --tag pico-server:dev .
	@$(BUILDER) --file Dockerfile.agent --build-arg VERSION=$(VERSION) --tag pico-agent:dev .
	@$(BUILDER) --file tests/Pico.TestService/Dockerfile --tag pico-test-service:dev .

## test-images: those, and pico-test-clients:dev with the programs that tests/tools has installed
test-images: images
	@tests/Pico.ClusterTests/Remote/Peers/pack
	@$(BUILDER) --tag pico-test-clients:dev artifacts/test-clients

## released-images: pico-server:55c4bf5 and pico-agent:55c4bf5, the first release, for UpgradeTests
released-images:
	@folder=$$(mktemp -d) && trap 'rm -rf "$$folder"' EXIT && git archive 55c4bf5 | tar -x -C "$$folder" && cd "$$folder" && \
	for image in server agent; do $(BUILDER) --file Dockerfile.$$image --tag pico-$$image:55c4bf5 . || exit; done

## docs: the pages that are generated from the code
docs:
	@dotnet build src/Pico.Cli --configuration $(CONFIGURATION) $(DOTNET_FLAGS)
	@dotnet src/Pico.Cli/bin/$(CONFIGURATION)/net10.0/pico.dll reference > docs/configuration.md.new
	@mv docs/configuration.md.new docs/configuration.md
	@dotnet src/Pico.Cli/bin/$(CONFIGURATION)/net10.0/pico.dll metrics-reference > docs/metrics.md.new
	@mv docs/metrics.md.new docs/metrics.md
	@dotnet src/Pico.Cli/bin/$(CONFIGURATION)/net10.0/pico.dll reference-data > docs/reference.json.new
	@mv docs/reference.json.new docs/reference.json
	@echo "docs/configuration.md, docs/metrics.md and docs/reference.json are written."

## manifests: the chart's version from Directory.Build.props, and manifests/*.yaml from the chart; needs helm
manifests:
	@sed -i -E 's/^(version|appVersion): .*/\1: $(VERSION)/' charts/pico/Chart.yaml
	@manifests/render
	@echo "manifests/*.yaml are written."
