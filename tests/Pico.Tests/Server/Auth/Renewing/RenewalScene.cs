using System.Net.Sockets;
using System.Text;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Agent.Tunnels;
using Pico.Core.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Revocation;
using Pico.Server.Hosting;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Renewing;

/// <summary>A server that accepts JWTs, ServiceAccounts and customers, with a port for the TCP endpoint <c>db</c>. Its date stands still.</summary>
internal sealed class RenewalScene : IAsyncDisposable
{
    /// <summary>The claims of the usual JWT.</summary>
    public const string Shop = "'sub':'shop','pico':{'endpoints':['db']}";

    /// <summary>The claims of a pod's token, for the key <c>cluster</c> or <c>eu</c>.</summary>
    public const string Pod = "'aud':'pico','kubernetes.io':{'namespace':'shop','serviceaccount':{'name':'web'},'pod':{'uid':'1'}}";

    private RevokedFeed _revoked = null!;
    private int _minted;

    private RenewalScene() => Clock = new HastyClock(Date);

    public HeldDate Date { get; } = new();

    /// <summary>Shows <see cref="Date"/>, and skips the pauses between renewals, before a replacement, and after an expiry.</summary>
    public TimeProvider Clock { get; }

    public TempFolder Folder { get; } = new();

    public RecordingLogger Log { get; } = new();

    public TestClaims Claims { get; } = new();

    public TestCustomers Customers { get; } = new();

    public TestServer Node { get; private set; } = null!;

    public TunnelRecord[] Tunnels => [.. Node.Get<AgentTunnels>().All.OrderBy(tunnel => tunnel.Number)];

    public static async Task<RenewalScene> StartAsync(Action<ServerOptions>? configure = null)
    {
        var scene = new RenewalScene();
        scene.Node = await TestServer.StartAsync(scene.Configure + configure, scene.Log, scene.Clock);
        return scene;
    }

    public static string FingerprintOf(string token) =>
        token.Split('.') is [var header, var claims, _] ? VerifiedToken.FingerprintOf(header, claims) : CustomerSecret.Fingerprint(CustomerSecret.Hash(token));

    /// <summary>Signs claims that are written with single quotes. No two tokens are equal.</summary>
    public string Mint(string claims = Shop, int? hours = 1, string key = "first")
    {
        var expiry = hours is null ? "" : $",'exp':{Date.GetUtcNow().AddHours(hours.Value).ToUnixTimeSeconds()}";
        var signing = new SigningCredentials(new SymmetricSecurityKey(Encoding.UTF8.GetBytes(KeyOf(key))), "HS256");
        var payload = $"{{{claims},'n':{++_minted}{expiry}}}".Replace('\'', '"');
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(payload, signing);
    }

    /// <summary>Adds a secret to the record of the customer acme.</summary>
    public string AddSecret()
    {
        var secret = CustomerSecret.Create();
        Customers.Change("acme", record => record with { Credentials = [.. record.Credentials, new(CustomerSecret.Hash(secret))] });
        return secret;
    }

    public void Revoke(string line) => _revoked.Set(line);

    /// <summary>Opens a tunnel that serves <paramref name="endpoint"/> with an echo.</summary>
    public async Task<TestAgent> ServeAsync(string token, string endpoint = "db")
    {
        var agent = await TestAgent.ConnectAsync(Node, token: token, serve: TestAgent.EchoAsync);
        Assert.Null(await agent.RegisterAsync(endpoint));
        return agent;
    }

    /// <summary>Opens a client's connection to <c>db</c>.</summary>
    public async Task<NetworkStream> OpenAsync()
    {
        var client = await ConnectAsync((await Node.PortAsync("db")).Port);
        await client.EchoAsync();
        return client;
    }

    public async ValueTask DisposeAsync()
    {
        await Node.DisposeAsync();
        Folder.Dispose();
        Log.Dispose();
        Assert.DoesNotContain(Log.Messages, line => line.Message.Contains("eyJ", StringComparison.Ordinal));
        Assert.DoesNotContain(Log.Messages, line => line.Message.Contains(CustomerSecret.Prefix, StringComparison.Ordinal));
        Assert.DoesNotContain("Internal error", $"{Log}", StringComparison.Ordinal);
    }

    private static string KeyOf(string name) => name + TokenMint.Secret;

    private void Configure(ServerOptions options)
    {
        Customers.Add("acme", "{name: db}");
        _revoked = options.Upstream.Auth.RevokedFeed;
        Revoke("");
        options.Proxy.Ports = [Port("db")];
        options.Upstream.Auth.ClaimSource = Claims;
        options.Upstream.Auth.CustomerSource = Customers;
        options.Upstream.Auth.SecretFiles = [Folder.Write("first", KeyOf("first")), Folder.Write("second", KeyOf("second"))];
        options.Upstream.Issuers =
        [
            new IssuerOptions { Name = "cluster", IsLocal = true, Tokens = { Secret = KeyOf("cluster") } },
            new() { Name = "eu", Namespaces = new Dictionary<string, IReadOnlyList<string>> { ["*"] = ["*"] }, Tokens = { Secret = KeyOf("eu") } },
            new() { Name = "pipeline", Tokens = { Secret = KeyOf("pipeline") } },
        ];
    }

    private sealed class HastyClock(HeldDate date) : DelegatingClock
    {
        private static readonly TimerOwner[] Skipped = [new(typeof(TunnelAccess), "RenewAsync"), typeof(TunnelSession), typeof(TunnelExpiry)];

        public override DateTimeOffset GetUtcNow() => date.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var owner = TimerOwner.Find(callback);
            var isPause = state is Task && Array.Exists(Skipped, skipped => skipped.Includes(owner));
            return base.CreateTimer(callback, state, isPause ? TimeSpan.FromMilliseconds(1) : dueTime, period);
        }
    }
}
