using System.Net;
using System.Net.Sockets;
using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>The token verification of an upstream port with a key of its own and PicoWorkloadClusters, on a clock that stands still.</summary>
internal sealed class GateScene : IAsyncDisposable
{
    public const string ClientAudience = "pico-clients";

    private readonly TcpListener _silent = new(IPAddress.Loopback, 0);

    public GateScene()
    {
        Options = new() { Secret = TokenMint.Secret, WorkloadClusterSource = Clusters };
        _silent.Start();
    }

    public TestClock Clock { get; } = new(DateTimeOffset.FromUnixTimeSeconds(1_800_000_000));

    public DateTimeOffset Now => Clock.GetUtcNow();

    public TestClusters Clusters { get; } = new();

    public TokenAuthOptions Options { get; }

    public RecordingLogger Log { get; } = new();

    public TempFolder Folder { get; } = new();

    public TokenGate Gate { get; private set; } = null!;

    public WorkloadClusterStore Store => Gate.Issuers.Clusters!;

    /// <summary>A URL that accepts connections, and never answers.</summary>
    public string SilentUrl => $"https://{_silent.LocalEndpoint}/keys";

    public WorkloadClusterSetup this[string name] => Store.Find(name)!;

    /// <summary>An entry of <c>auth.issuers</c> whose key file has <paramref name="jwks"/>, or is missing.</summary>
    public IssuerOptions Issuer(string name, string? jwks, bool isLocal = false) => new()
    {
        Name = name,
        IsLocal = isLocal,
        Namespaces = isLocal ? [] : new Dictionary<string, IReadOnlyList<string>> { ["shop"] = ["from-options"] },
        Tokens = { JwksFile = jwks is null ? Folder.File(name) : Folder.Write(name, jwks) },
    };

    public Task StartAsync(params IssuerOptions[] issuers)
    {
        Gate = TestParts.Gate(Options, "upstream.auth", Clock, Log, issuers, clientAudience: ClientAudience);
        return Gate.StartAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Verifies a token as a handshake does.</summary>
    public Task<TokenResult> VerifyAsync(string token) =>
        Gate.VerifyAsync($"Bearer {token}", AgentAuthenticator.KeyWait, TestContext.Current.CancellationToken).AsTask();

    public Task<TokenResult> VerifyAsync(ClusterSigner signer) => VerifyAsync(signer.Sign(Now));

    /// <summary>The name under which the cluster's agents are admitted; null if they are refused.</summary>
    public async Task<string?> AdmitAsync(ClusterSigner signer) => (await VerifyAsync(signer)).Token?.Issuer;

    public async ValueTask DisposeAsync()
    {
        await Gate.DisposeAsync();
        _silent.Dispose();
        Folder.Dispose();
        Log.Dispose();
        Assert.DoesNotContain("Internal error", $"{Log}", StringComparison.Ordinal);
    }
}
