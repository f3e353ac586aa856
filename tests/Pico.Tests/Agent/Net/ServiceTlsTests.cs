using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Agent.Sockets;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Net;

/// <summary>TLS from the agent to a service with a certificate of its own making.</summary>
public sealed class ServiceTlsTests : IDisposable
{
    private const string Name = "inner.example";

    private readonly CancellationTokenSource _soon = new(TimeSpan.FromSeconds(20), PacedClock.Shared);
    private readonly X509Certificate2 _certificate = CreateCertificate();
    private readonly string _caFile = Path.GetTempFileName();
    private readonly SslServerAuthenticationOptions _tls;
    private readonly TestService _service;

    public ServiceTlsTests()
    {
        File.WriteAllText(_caFile, _certificate.ExportCertificatePem());
        _tls = new() { ServerCertificateContext = TestTls.Context(_certificate) };
        _service = new TestService { Serve = EchoAsync };
    }

    [Fact]
    public async Task Service_WithAKnownAuthorityAndName_IsTalkedTo_WithHalfClose()
    {
        using var service = await ConnectAsync(new TlsSettings { CaFile = _caFile, ServerName = Name });

        await service.SendAsync(new("hello"u8.ToArray()));
        await service.CompleteSendAsync();
        var answer = new byte[16];
        await service.ReceiveAsync(Memory<byte>.Empty);

        Assert.Equal(5, await service.ReceiveAsync(answer));
        Assert.Equal(0, await service.ReceiveAsync(answer));
    }

    [Fact]
    public async Task Service_ThatHasClosed_IsKnownToHaveTakenNothingMore()
    {
        using var closing = new TestService
        {
            Serve = async socket =>
            {
                await using var tls = await TestTls.AcceptAsync(socket, _tls);
                var bytes = new byte[5];
                await tls.ReadExactlyAsync(bytes);
                await tls.WriteAsync(bytes);
            },
        };
        using var service = await ConnectAsync(new TlsSettings { Insecure = true }, closing);
        await service.SendAsync(new("first"u8.ToArray()));
        var answer = new byte[16];
        Assert.Equal(5, await service.ReceiveAsync(answer));
        Assert.Equal(0, await service.ReceiveAsync(answer));
        Assert.True(service.TryGetTaken(out var before, out _));

        await service.SendAsync(new("crossing"u8.ToArray()));

        long taken = 0;
        await Eventually.TrueAsync(() => service.TryGetTaken(out taken, out var isFinal) && isFinal);
        Assert.Equal((5, 5), (before, taken));
    }

    [Fact]
    public async Task Service_OfAnUnknownAuthority_IsRefused_UnlessInsecure()
    {
        var failure = await Assert.ThrowsAsync<TlsException>(() => ConnectAsync(new TlsSettings { ServerName = Name }));

        Assert.StartsWith("its certificate is not trusted: add ?ca=FILE, or ?insecure=true for testing", failure.Message, StringComparison.Ordinal);
        using var service = await ConnectAsync(new TlsSettings { Insecure = true });
    }

    [Fact]
    public async Task Service_WithAnotherName_IsRefused()
    {
        var failure = await Assert.ThrowsAsync<TlsException>(() => ConnectAsync(new TlsSettings { CaFile = _caFile }));

        Assert.Contains("its certificate is for a different name: add ?server-name=NAME", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_WithAnotherNameThanIsSet_IsRefusedWithoutAdviceToSetIt()
    {
        var failure = await Assert.ThrowsAsync<TlsException>(() => ConnectAsync(new TlsSettings { CaFile = _caFile, ServerName = "other.example" }));

        Assert.Equal("its certificate does not match other.example, the configured server name", failure.Message);
    }

    [Fact]
    public async Task Service_OfAnotherAuthorityThanIsSet_IsRefusedWithTheNameOfItsOwn()
    {
        using var other = new TestAuthority("other");
        await File.WriteAllTextAsync(_caFile, other.Certificate.ExportCertificatePem(), _soon.Token);

        var failure = await Assert.ThrowsAsync<TlsException>(() => ConnectAsync(new TlsSettings { CaFile = _caFile, ServerName = Name }));

        Assert.Contains($"it was issued by \"CN={Name}\", which is not in the CA file", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("?ca=", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_ThatOffersNoHttp2_IsRefusedForH2()
    {
        var spec = Assert.Single(EndpointSpecParser.Parse([$"rpc/h2://127.0.0.1:{_service.Port}?insecure=true"], []));

        var failure = await Assert.ThrowsAsync<TlsException>(
            () => new Endpoint(spec, wasHealthy: true, PacedClock.Shared).Connector.ConnectAsync(TimeSpan.FromSeconds(20), _soon.Token));

        Assert.Contains("does not offer HTTP/2", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no certificate at all")]
    [InlineData("-----BEGIN CERTIFICATE-----\nbroken\n-----END CERTIFICATE-----\n")]
    public async Task CaFile_WithoutACertificate_IsSaid(string content)
    {
        await File.WriteAllTextAsync(_caFile, content, _soon.Token);

        var failure = await Assert.ThrowsAsync<TlsException>(() => ConnectAsync(new TlsSettings { CaFile = _caFile, ServerName = Name }));

        Assert.Contains(_caFile, failure.Message, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _service.Dispose();
        _certificate.Dispose();
        _soon.Dispose();
        File.Delete(_caFile);
    }

    private Task<ServiceConnection> ConnectAsync(TlsSettings tls, TestService? service = null) =>
        new Endpoint(
            new EndpointSpec { Id = "secure", Target = new ServiceTarget("127.0.0.1", (service ?? _service).Port), Tls = tls },
            wasHealthy: true,
            PacedClock.Shared).Connector
            .ConnectAsync(TimeSpan.FromSeconds(5), _soon.Token);

    private async Task EchoAsync(Socket socket)
    {
        try
        {
            await using var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await tls.AuthenticateAsServerAsync(_tls);
            var buffer = new byte[1024];
            while (await tls.ReadAsync(buffer) is > 0 and var received)
                await tls.WriteAsync(buffer.AsMemory(0, received));
        }
        catch (Exception e) when (e is IOException or System.Security.Authentication.AuthenticationException)
        {
            // The agent did not like the certificate.
        }
    }

    private static X509Certificate2 CreateCertificate() => new TestCertificate(Name) { Hosts = [Name], IsAuthority = true }.Sign();
}
