using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Apps;

/// <summary>Django's admin site at a public URL, with the settings of docs/applications.md#host-checks-and-403-errors.</summary>
[Slow(OnlyWaits = true)]
public sealed class DjangoTests(HttpsServer pico) : IClassFixture<HttpsServer>
{
    private const string Lean = "lean", HandedOver = "handed-over", Http2 = "http2";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 240_000)]
    [InlineData("django", "?host=local&forwarded=address", null)]
    [InlineData("wiki", "?host=wiki.corp&origin=http://wiki.corp&forwarded=address", "wiki.corp")]
    public async Task User_OnEachPath_LogsInAndSendsAForm(string endpoint, string settings, string? virtualHost)
    {
        using var folder = new TempFolder();
        await using var django = await PythonService.StartDjangoAsync(folder.File("site.db"), virtualHost);
        await using var agent = await pico.ExposeAsync(endpoint, django.Port, settings);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(pico.Certificate);

        foreach (var way in new[] { Lean, HandedOver, Http2 })
        {
            using var client = CreateClient(pico.Url(endpoint), certificate, way == Http2 ? HttpVersion.Version20 : HttpVersion.Version11);
            if (way == HandedOver) // the client's only connection stays on the general path after this
                (await client.GetAsync("/pico/v1/", Cancel)).Dispose();

            var home = await SubmitAsync(client, "/admin/login/?next=/admin/", new() { ["username"] = "ann", ["password"] = "secret" });
            var groups = await SubmitAsync(client, "/admin/auth/group/add/", new() { ["name"] = way });

            Assert.Contains("Site administration", home, StringComparison.Ordinal);
            Assert.Matches($">{way}</a>. was added successfully", groups);
        }

        (await pico.CurlAsync($"{endpoint}-bare", "/admin/login/")).Succeeded(400);
    }

    /// <summary>Fetches a form, sends it as a browser does, and gives the page that follows.</summary>
    private static async Task<string> SubmitAsync(HttpClient client, string path, Dictionary<string, string> fields)
    {
        var form = await client.GetStringAsync(path, Cancel);
        fields["csrfmiddlewaretoken"] = form.Split("name=\"csrfmiddlewaretoken\" value=\"")[1].Split('"')[0];
        client.DefaultRequestHeaders.Referrer = new(client.BaseAddress!, path);
        using var content = new FormUrlEncodedContent(fields);
        using var response = await client.PostAsync(path, content, Cancel);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Cancel);
    }

    private static HttpClient CreateClient(Uri url, X509Certificate2 certificate, Version version)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            MaxConnectionsPerServer = 1,
            SslOptions = { RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown) },
            ConnectCallback = async (_, cancellationToken) =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(IPAddress.Loopback, url.Port, cancellationToken);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        return new(handler)
        {
            BaseAddress = url,
            DefaultRequestVersion = version,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { { "Origin", url.GetLeftPart(UriPartial.Authority) } },
        };
    }
}
