using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Auth;
using Pico.Server.Auth.Revocation;
using Pico.Server.Relays.Legs;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Revocation;

/// <summary>A key's fingerprint in a revocation list closes all that the key began. Removing the key, as a rotation does, closes no client.</summary>
public sealed class RevokedKeyTests : IDisposable
{
    private static readonly string Old = TokenMint.Es256Key + "\n";
    private static readonly string Next = TokenMint.Curves["ES384"].ExportSubjectPublicKeyInfoPem() + "\n";

    private readonly TempFolder _folder = new();
    private readonly string _ofOld = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow());
    private readonly string _ofNext = TokenMint.Create("ES384", PacedClock.Shared.GetUtcNow());

    public void Dispose() => _folder.Dispose();

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rotation_CutsNoWebSocket_AndRevokingTheOldKeyClosesOnlyItsOwn_Within2Seconds(bool isMounted)
    {
        await using var site = await Site.StartAsync(configure: o =>
            (o.Proxy.Auth.PublicKeyFiles, o.Proxy.Auth.RevokedFile) = ([Replace("keys.pem", Old)], WriteList("", isMounted)));
        await site.AddAgentAsync("web", await site.AddServiceAsync(before: EchoAsync));
        using var ofOld = await ConnectAsync(site, _ofOld);

        Replace("keys.pem", Old + Next);
        await Eventually.TrueAsync(async () => (await site.AskAsync("GET web", $"Authorization: Bearer {_ofNext}")).Status == 200);
        using var ofNext = await ConnectAsync(site, _ofNext);
        Replace("keys.pem", Next);
        await Eventually.TrueAsync(async () => (await site.AskAsync("GET web", $"Authorization: Bearer {_ofOld}")).Status == 401);
        await PingAsync(ofOld);

        var line = await InspectAsync(_ofOld, Old);
        var began = PacedClock.Shared.GetTimestamp();
        WriteList(line, isMounted);

        await Assert.ThrowsAsync<WebSocketException>(async () => await ofOld.ReceiveAsync(Memory<byte>.Empty, Stop));
        Assert.InRange(PacedClock.Shared.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(2));
        await PingAsync(ofNext);
    }

    [Fact(Timeout = 120_000)]
    public async Task Agent_OfARevokedKey_LosesItsTunnel_AndIsToldWhy_WhileAnotherKeysStays()
    {
        RevokedFeed feed = null!;
        await using var server = await TestServer.StartAsync(o => (o.Upstream.Auth.PublicKey, feed) = (Old + Next, o.Upstream.Auth.RevokedFeed));
        await using var revoked = await TestAgent.ConnectAsync(server, new() { Id = "old" }, token: _ofOld);
        await using var kept = await TestAgent.ConnectAsync(server, new() { Id = "next" }, token: _ofNext);

        feed.Set(await InspectAsync(_ofOld, Next + Old));

        await revoked.Tunnel.Completion;
        var forged = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), withSubject: false);
        Assert.Matches("^401 the key sha256:[0-9a-f]{16} that signed .* was revoked$", await TestCustomers.RefusalAsync(server.Server.UpstreamAddress, forged));
        Assert.Null(await kept.RegisterAsync("db"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("HS256")]
    [InlineData("RS256")]
    [InlineData("ES512")]
    public async Task Fingerprint_OfAnExpiredTokensKey_RevokesItsOtherTokens_AlsoInASessionThatResumes(string algorithm)
    {
        var now = PacedClock.Shared.GetUtcNow();
        var options = new TokenAuthOptions { Secret = TokenMint.Secret, PublicKey = TokenMint.PublicKeys };
        await using var gate = TestParts.Gate(options, "proxy.auth", PacedClock.Shared, NullLogger.Instance);
        await gate.StartAsync(Stop);
        var token = (await gate.VerifyAsync($"Bearer {TokenMint.Create(algorithm, now)}", Stop)).Token!;
        var ofSession = SessionNote.Read(new SessionNote(token, TimeSpan.Zero).Write())!.Token!;

        var expired = TokenMint.Create(algorithm, now.AddDays(-1));
        options.RevokedFeed.Set(await InspectAsync(expired, algorithm == "HS256" ? TokenMint.Secret : TokenMint.PublicKeys));

        Assert.True(gate.Revoked.Has(token));
        Assert.True(gate.Revoked.Has(ofSession));
        Assert.True((await gate.VerifyAsync($"Bearer {_ofNext}", Stop)).IsValid);
    }

    private static async Task EchoAsync(HttpContext context)
    {
        if (!context.WebSockets.IsWebSocketRequest)
            return;
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        var message = new byte[1].AsMemory();
        while ((await socket.ReceiveAsync(message, context.RequestAborted)).Count > 0)
            await socket.SendAsync(message, WebSocketMessageType.Binary, endOfMessage: true, context.RequestAborted);
    }

    private static async Task<ClientWebSocket> ConnectAsync(Site site, string token)
    {
        var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("x-pico-endpoint", "web");
        socket.Options.SetRequestHeader("Authorization", $"Bearer {token}");
        await socket.ConnectAsync(new($"ws://{site.Cluster[0].Server.ProxyAddress}/"), Stop);
        return socket;
    }

    private static async Task PingAsync(ClientWebSocket socket)
    {
        await socket.SendAsync(new byte[1].AsMemory(), WebSocketMessageType.Binary, endOfMessage: true, Stop);
        Assert.Equal(1, (await socket.ReceiveAsync(new byte[1].AsMemory(), Stop)).Count);
    }

    // Gives the whole line that the command prints for the key, as a user would paste it.
    private async Task<string> InspectAsync(string token, string keys)
    {
        var printed = await CommandLine.RunAsync("token", "inspect", "--file", _folder.Write("token", token), "--key", _folder.Write("inspected", keys));
        return printed.Out.Split('\n').Single(line => line.StartsWith("signing key", StringComparison.Ordinal));
    }

    // The kubelet writes a new folder, and points the link ..data at it. The list's own link never changes.
    private string WriteList(string text, bool isMounted)
    {
        var folder = Directory.CreateDirectory(_folder.File("lists")).FullName;
        var (list, data) = (Path.Combine(folder, "revoked"), Path.Combine(folder, "..data"));
        if (!isMounted)
        {
            File.WriteAllText(list, text);
            return list;
        }

        var version = Directory.CreateDirectory(Path.Combine(folder, $"..{Guid.NewGuid():N}"));
        File.WriteAllText(Path.Combine(version.FullName, "revoked"), text);
        if (Directory.Exists(data))
            Directory.Delete(data);
        else
            File.CreateSymbolicLink(list, "..data/revoked");
        Directory.CreateSymbolicLink(data, version.Name);
        return list;
    }

    private string Replace(string name, string text)
    {
        File.SetLastWriteTimeUtc(_folder.Write("draft", text), DateTime.UnixEpoch);
        File.Move(_folder.File("draft"), _folder.File(name), overwrite: true);
        return _folder.File(name);
    }
}
