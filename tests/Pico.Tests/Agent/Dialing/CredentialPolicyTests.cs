using System.Buffers.Text;
using System.Text;
using Pico.Agent.ClientPorts;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Core.Customers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Dialing;

/// <summary>When the agent and <c>forward</c> believe that their credential is refused.</summary>
public sealed class CredentialPolicyTests : IAsyncDisposable
{
    private const string Accepts = "101 Switching Protocols";

    private readonly TestClock _time = new();
    private readonly RecordingLogger _log = new();
    private readonly TestNode _node = new();
    private readonly Credential _credential = new("token");
    private readonly SharedDialer _dialer;

    public CredentialPolicyTests() => _dialer = CreateDialer(_node.Url);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _log.Dispose();
    }

    [Fact]
    public async Task Refusal_OfWhatHasWorked_IsBelievedAfterFiveSecondsWithoutAnotherOutcome()
    {
        (string Answer, int After)[] dials =
        [
            (Accepts, 0), (TestNode.Unauthorized, 0), (TestNode.Unauthorized, 4), ("503 Service Unavailable", 0),
            (TestNode.Unauthorized, 30), (TestNode.Unauthorized, 5), (TestNode.Unauthorized, 0), (Accepts, 0), (TestNode.Unauthorized, 0),
        ];
        var believed = new List<bool>();

        foreach (var (answer, after) in dials)
        {
            _time.Advance(TimeSpan.FromSeconds(after));
            believed.Add((await DialAsync(answer)).IsRejection());
        }

        Assert.Equal([false, false, false, false, false, true, true, false, false], believed);
    }

    [Fact]
    public async Task Refusal_AtTheStart_IsBelievedAtOnce() => Assert.Equal(TunnelError.Unauthorized, await DialAsync(TestNode.Unauthorized));

    [Fact]
    public async Task Suspension_IsBelievedAtOnce()
    {
        await DialAsync(Accepts);

        var challenge = $"WWW-Authenticate: Bearer realm=\"pico\", error_description=\"{CustomerSecret.Suspended}\"";

        Assert.Equal(TunnelError.Unauthorized, await DialAsync($"{TestNode.Unauthorized}\r\n{challenge}"));
    }

    [Fact]
    public async Task Gateway_ThatAnswers404_IsAMistakeAtFirst_AndAnOutageOnceItHasWorked()
    {
        Assert.Equal(TunnelError.ProtocolError, await DialAsync("404 Not Found"));
        await DialAsync(Accepts);
        Assert.Equal(TunnelError.TransportLost, await DialAsync("404 Not Found"));
    }

    [Fact(Timeout = 120_000)]
    public async Task Server_ThatCannotFetchItsKeys_DoesNotRefuseAToken()
    {
        _node.Answer = "503 Service Unavailable";
        await using var server = await TestServer.LaunchAsync(
            options => (options.Upstream.Auth.JwksUrl, options.Upstream.Auth.RequireEndpoints) = ($"http://127.0.0.1:{_node.Port}/keys", true));
        var token = new Credential("eyJhbGciOiJFUzI1NiIsImtpZCI6ImEifQ.e30.c2lnbmF0dXJl"); // ES256, with the key ID "a"
        var dialer = CreateDialer(new($"ws://{server.Server.UpstreamAddress}"));

        var refusal = await Assert.ThrowsAsync<TunnelException>(() => dialer.DialAsync(token, DialMode.Patient, among: null, Stop));

        Assert.Equal(TunnelError.Draining, refusal.Error);
        Assert.Contains("cannot fetch its token verification keys", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 2, true)]
    [InlineData(false, 0, false)]
    [InlineData(true, 2, false)]
    public async Task Forwarder_Warns_IfItsTokenIsAboutToExpireUnderOpenConnections(bool isRenewed, int open, bool warns)
    {
        var (first, hasRead) = (Expiring(hours: 1), false);
        var warning = new ExpiryWarning(ReadAsync, () => open, _time, _log);

        warning.Watch(first, Stop);
        Assert.Equal(TimeSpan.FromHours(1) - CredentialSource.WarnBefore, await _time.ElapseAsync(typeof(ExpiryWarning)));

        await Eventually.TrueAsync(() => hasRead && _log.Messages.Length == (warns ? 1 : 0));
        Assert.All(_log.Messages, line => Assert.Contains("the open connections (2) will be dropped if their server stops", line.Message, StringComparison.Ordinal));

        Task<Credential?> ReadAsync()
        {
            hasRead = true;
            return Task.FromResult<Credential?>(isRenewed ? Expiring(hours: 2) : first);
        }
    }

    private Credential Expiring(int hours) =>
        new($"e30.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes($$"""{"exp":{{_time.GetUtcNow().AddHours(hours).ToUnixTimeSeconds()}}}"""))}.x");

    private SharedDialer CreateDialer(Uri server)
    {
        var connector = new ServerConnector(TlsSettings.Default, new HttpProxySettings { Url = "none" }, TimeSpan.FromMinutes(1), PacedClock.Shared);
        var dialer = new TunnelDialer([server], "/pico/v1/tunnel", connector, new CredentialSource("", "", _time, _log), PacedClock.Shared);
        return new(dialer, DialRule.Default, () => 0.5, _time);
    }

    private async Task<TunnelError> DialAsync(string answer)
    {
        _node.Answer = answer;
        try
        {
            await (await _dialer.DialAsync(_credential, DialMode.Patient, among: null, Stop)).Transport.DisposeAsync();
            return TunnelError.None;
        }
        catch (TunnelException e)
        {
            return e.Error;
        }
    }
}
