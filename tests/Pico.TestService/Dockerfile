# The sample service of the cluster tests. From the repository's root:
#   docker build -f tests/Pico.TestService/Dockerfile -t pico-test-service:dev .
ARG DOTNET_TAG=11.0-resolute

FROM mcr.microsoft.com/dotnet/sdk:${DOTNET_TAG} AS build
WORKDIR /source
COPY Directory.Build.props Directory.Packages.props global.json ./
COPY tests/Pico.TestService/Pico.TestService.csproj tests/Pico.TestService/packages.lock.json tests/Pico.TestService/
RUN dotnet restore tests/Pico.TestService --locked-mode
COPY .editorconfig .globalconfig BannedSymbols.txt ./
COPY tests/Pico.IntegrationTests/Cluster/TrafficLog.cs tests/Pico.IntegrationTests/Cluster/
COPY tests/Pico.IntegrationTests/Fixtures/SteadyLoad.cs tests/Pico.IntegrationTests/Fixtures/
COPY tests/Pico.TestService tests/Pico.TestService
# Without analyzers: they are for builds of the checkout, which have run them.
RUN dotnet publish tests/Pico.TestService --no-restore --output /app -p:RunAnalyzers=false --nologo

FROM mcr.microsoft.com/dotnet/aspnet:${DOTNET_TAG}-chiseled
ENV DOTNET_EnableDiagnostics=0
COPY --from=build /app /app
USER 1654:1654
ENTRYPOINT ["dotnet", "/app/pico-test-service.dll"]
