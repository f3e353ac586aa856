using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Apps;

/// <summary>A server that has each endpoint at <c>https://ENDPOINT.pico.test</c>, for the tests of one class.</summary>
public sealed class HttpsServer : IAsyncLifetime
{
    private readonly TempFolder _folder = new();

    internal ServerProcess Server { get; private set; } = null!;

    /// <summary>The file that clients must trust.</summary>
    internal string Certificate { get; private set; } = "";

    /// <summary>More options of the server.</summary>
    internal string[] Options { get; init; } = [];

    public async ValueTask InitializeAsync()
    {
        var files = TestCertificate.WriteSelfSigned(_folder, $"*.{Browser.Domain}");
        Certificate = files.Certificate;
        Server = await ServerProcess.StartAsync(
            ["--proxy.base-domain", Browser.Domain, "--proxy.tls.certificate-file", Certificate, "--proxy.tls.key-file", files.Key, .. Options]);
    }

    public async ValueTask DisposeAsync()
    {
        if (Server is not null)
            await Server.DisposeAsync();
        _folder.Dispose();
    }

    internal Uri Url(string endpoint, string path = "/") => new($"https://{endpoint}.{Browser.Domain}:{Server.Proxy.Port}{path}");

    /// <summary>Starts an agent that has the service twice: with <paramref name="settings"/>, and without any as <c>ENDPOINT-bare</c>.</summary>
    internal Task<AgentProcess> ExposeAsync(string endpoint, int port, string settings = "") =>
        AgentProcess.StartAsync(Server.Upstream, $"{endpoint}/{port}{settings},{endpoint}-bare/{port}", "--connections", "1");

    internal Task<CurlResponse> CurlAsync(string endpoint, string path, params string[] options) =>
        Curl.RunAsync(["--cacert", Certificate, "--resolve", $"{Url(endpoint).Authority}:127.0.0.1", .. options, Url(endpoint, path).AbsoluteUri]);
}
