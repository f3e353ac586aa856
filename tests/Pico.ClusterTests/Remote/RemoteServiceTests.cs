using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Pods reach a customer's services by the names of Services. All parts of this class share one <see cref="RemoteScene"/>.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
[TestMethodOrderer(typeof(TestOrder))]
public sealed partial class RemoteServiceTests(RemoteScene scene) : IClassFixture<RemoteScene>
{
    private const int Sigkill = 9;
    private const int Sigterm = 15;

    [Fact]
    public async Task Database_ConnectedAsThePageSays_AnswersPsql_AndIsListedAsConnected()
    {
        await scene.StartAsync();
        await scene.UntilReachedAsync("acme-db", 5432, "postgres", "answer N");

        Assert.Contains(await scene.Customer.QueryAsync("select version()"), await scene.Client.RunAsync(Page.Command("psql")), StringComparison.Ordinal);
        await UntilShownAsync(Page.Command("kubectl get picocustomers"), @"acme +True +\S+ +5/5 +Ready +pico\S*/");
        await UntilTableShowsAsync("globex-db", @"TCP +1/1 +True +AgentsReady +\S+ +True +\S+ +\d{4}-\d\d-\d\d");
    }

    [Fact]
    public async Task Http_WithAnyHostEndpointHeaderOrPath_ReachesTheServicesEndpoint()
    {
        await scene.StartAsync();
        await scene.UntilReachedAsync("acme-web", 80, "http", "probe /");

        var answers = await scene.Client.RunAsync(
            """
            curl -sS http://acme-web.pico/
            curl -sS http://acme-web.pico/ -H 'Host: portal.example.com'
            curl -sS http://acme-web.pico/ -H 'Host: acme-mcp.example.com' -H 'x-pico-endpoint: acme-mcp'
            curl -sS http://acme-web.pico/pico/v1/tcp/acme-db -H 'Host: 192.0.2.1:81'
            """);

        Assert.Equal(["acme-web.pico /", "portal.example.com /", "acme-mcp.example.com /", "192.0.2.1:81 /pico/v1/tcp/acme-db"], answers.Split('\n'));
    }

    [Fact]
    public async Task Grpc_WithAnyAuthority_CarriesCallsStatusesAndStreams()
    {
        await scene.StartAsync();
        // A gRPC server rejects a plain request with this status.
        await scene.UntilReachedAsync("acme-rpc", 80, "http", "HTTP/1.1 415");

        var answers = await scene.Client.RunAsync("node /peers/grpc_client.js acme-rpc.pico:80 acme-web.example.com");

        Assert.Equal(["hello", "FAILED_PRECONDITION", "a", "aa", "aaa"], answers.Split('\n'));
    }

    [Theory]
    [InlineData("stopped-db", Sigterm)]
    [InlineData("killed-db", Sigkill)]
    public async Task Agent_EndsAndReturns_ConnectionsAreRefusedMeanwhile_AndTheTableSaysSo(string id, int signal)
    {
        await scene.StartAsync();
        await scene.Kubectl.ApplyAsync(Home, Manifests.RemoteEndpoint(id, "TCP", 5432));
        var (token, entry, psql) = (await scene.MintAsync(id), $"{id}/tcp://localhost:{scene.Customer.DatabasePort}", $"psql -h {id}.pico -U postgres -Atc 'select 42'");
        var agent = scene.StartAgent(token, entry);
        await scene.UntilReachedAsync(id, 5432, "postgres", "answer N");
        var backends = await scene.BackendsAsync(id);

        await ChangeAsync("ECONNREFUSED", @"False +NotConnected +\S+ +False", () => agent.Signal(signal));
        Assert.Contains("Connection refused", (await scene.Client.TryAsync(psql)).Error, StringComparison.Ordinal);

        await ChangeAsync("answer N", @"True +AgentsReady +\S+ +True", () => scene.StartAgent(token, entry));
        Assert.Equal("42", await scene.Client.RunAsync(psql));

        async Task ChangeAsync(string answer, string row, Action change)
        {
            var shown = TimeSpan.Zero;
            var effective = await scene.Client.TimeAsync("postgres", answer, backends, async () =>
            {
                var start = TimeProvider.System.GetTimestamp();
                change();
                await UntilTableShowsAsync(id, row);
                shown = TimeProvider.System.GetElapsedTime(start);
            });
            Report($"{id}: every server gives '{answer}' after {effective.TotalSeconds:F1} s, and the table follows after {shown.TotalSeconds:F1} s");
        }
    }

    private Task UntilTableShowsAsync(string name, string row) => UntilShownAsync($"kubectl get pep --namespace {Home} {name}", row);

    private async Task UntilShownAsync(string command, string pattern)
    {
        var table = "";
        try
        {
            await Eventually.TrueAsync($"{command} shows {pattern}", Patience, async _ => Regex.IsMatch(table = await scene.ShellAsync(command), pattern));
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}\n{table}", e);
        }
    }
}
