using System.Net;
using Pico.Kubernetes.RemoteEndpoints;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

/// <summary>The controller asks a real server whose admin port has TLS and requires tokens.</summary>
public sealed class ServerClientTests
{
    [Fact]
    public async Task Ask_NeedsThePinnedCertificateAndTheToken_AndReadsBothAgain()
    {
        using var folder = new TempFolder();
        using var authority = new TestAuthority("authority");
        using var right = authority.Issue("pico-admin");
        using var wrong = authority.Issue("pico-admin");
        var (accounts, now) = (new Accounts("key-1"), PacedClock.Shared.GetUtcNow());
        await using var server = await TestServer.StartAsync(o =>
        {
            o.Admin.Tls.CertificateFile = CertificateFiles.WriteChain(folder.Path, "tls.crt", right);
            o.Admin.Tls.KeyFile = CertificateFiles.WriteKey(folder.Path, "tls.key", right);
            (o.Admin.ControllerAccount, o.Admin.Auth.Secret) = ("pico/app", new string('s', 64));
            o.Upstream.Platform = new(_ => Task.FromResult(accounts.Jwks));
        });
        var options = new RemoteOptions { CertificateFile = CertificateFiles.WriteChain(folder.Path, "pin.crt", wrong), TokenFile = folder.Write("token", accounts.Token(now, "pico")) };
        using var client = new ServerClient(options, PacedClock.Shared);

        await UntilAsync(e => e is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError });
        CertificateFiles.WriteChain(folder.Path, "pin.crt", right, authority.Certificate);
        await UntilAsync(e => e is HttpRequestException { StatusCode: HttpStatusCode.Unauthorized });
        folder.Write("token", accounts.Token(now, "pico", "pico-admin"));
        await UntilAsync(e => e is null);

        // On a busy machine a question may time out.
        Task UntilAsync(Predicate<Exception?> isExpected) =>
            Eventually.TrueAsync(async () => isExpected(await Record.ExceptionAsync(() => FirstAnswerAsync(client, server.Server.AdminAddress))));
    }

    private static async Task FirstAnswerAsync(ServerClient client, IPEndPoint admin)
    {
        using var answered = new CancellationTokenSource();
        var failure = await Record.ExceptionAsync(() => client.FollowAsync(admin, _ => answered.Cancel(), answered.Token));
        if (!answered.IsCancellationRequested)
            throw failure!;
    }
}
