using System.Security.Cryptography;
using System.Text;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Minting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Keys;

/// <summary>What a key has admitted drains when the key is removed, and only then.</summary>
public sealed class RemovedKeyTunnelTests : IDisposable
{
    private static readonly string Old = TokenMint.Es256Key + "\n";
    private static readonly string Next = TokenMint.Curves["ES384"].ExportSubjectPublicKeyInfoPem() + "\n";

    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Tunnel_OfARemovedKey_IsToldToGo_AndTheOtherKeysStays(bool isAgent)
    {
        var now = PacedClock.Shared.GetUtcNow();
        var file = Write(Old + Next, now.AddMinutes(-1));
        await using var server = await TestServer.StartAsync(o => (isAgent ? o.Upstream.Auth : o.Proxy.Auth).PublicKeyFiles = [file]);
        var (port, path) = isAgent ? (server.Server.UpstreamAddress, "/pico/v1/tunnel") : (server.Server.ProxyAddress, "/pico/v1/forward");
        await using var removed = await TestAgent.ConnectAsync(port, new() { Id = "old" }, path, token: TokenMint.Create("ES256", now));
        await using var kept = await TestAgent.ConnectAsync(port, new() { Id = "next" }, path, token: TokenMint.Create("ES384", now));

        Write(Next, now.AddMinutes(-1));

        var (reason, message) = await removed.Handler.GoneAway.Task.WaitAsync(Stop);
        Assert.Equal((TunnelError.TokenExpired, "The server no longer trusts the key that signed the token."), (reason, message));
        await kept.RegisterAsync("db"); // a round trip, which a GO_AWAY would precede
        Assert.False(kept.Handler.GoneAway.Task.IsCompleted);
    }

    [Fact(Timeout = 120_000)]
    public async Task File_ThatIsStillBeingWritten_AddsItsKeys_AndRemovesNoneUntilItRests()
    {
        var clock = new TestClock(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
        await using var gate = TestParts.Gate(new() { PublicKeyFiles = [Write(Old, clock.GetUtcNow().AddDays(-1))] }, "test.auth", clock, _log);
        await gate.StartAsync(Stop);
        var token = (await gate.VerifyAsync($"Bearer {TokenMint.Create("ES256", clock.GetUtcNow())}", Stop)).Token!;

        Write(Next, clock.GetUtcNow() + TokenKeys.RefreshInterval);
        clock.Advance(TokenKeys.RefreshInterval);
        await _log.WaitForAsync("2 keys are in use", Site.Patience);
        Assert.False(token.HasLostKey);

        clock.Advance(TokenKeys.RefreshInterval);
        await Eventually.TrueAsync(() => token.HasLostKey);
    }

    [Fact(Timeout = 120_000)]
    public async Task BinarySecret_IsOneKey_ForServersAndForMinting()
    {
        byte[] secret = [0xC3, 0x28, .. RandomNumberGenerator.GetBytes(40), (byte)'\n'];
        await File.WriteAllBytesAsync(_folder.File("secret"), secret, Stop);
        await using var gate = TestParts.Gate(new() { SecretFiles = [_folder.File("secret")] }, "test.auth", PacedClock.Shared, _log);
        await gate.StartAsync(Stop);
        using var key = SigningKey.Parse(secret);

        Assert.True(await VerifiesAsync((await TokenMinter.MintAsync(key, new(), PacedClock.Shared, Stop)).Token));
        Assert.True(await VerifiesAsync(Sign(secret)));
        Assert.False(await VerifiesAsync(Sign(Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(secret).TrimEnd()))));

        static string Sign(byte[] bytes) => TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow(), key: new SymmetricSecurityKey(bytes));

        async Task<bool> VerifiesAsync(string token) => (await gate.VerifyAsync($"Bearer {token}", Stop)).IsValid;
    }

    private string Write(string keys, DateTimeOffset at)
    {
        File.SetLastWriteTimeUtc(_folder.Write("next.pem", keys), at.UtcDateTime);
        File.Move(_folder.File("next.pem"), _folder.File("keys.pem"), overwrite: true);
        return _folder.File("keys.pem");
    }
}
