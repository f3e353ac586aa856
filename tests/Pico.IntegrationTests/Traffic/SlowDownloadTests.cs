using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Apps;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>A client of HTTP/2 keeps its download, although the server's frames reach it late, behind the data that it has not read.</summary>
[Slow(OnlyWaits = true)]
public sealed class SlowDownloadTests
{
    [Fact(Timeout = 240_000)]
    public async Task Curl_WhosePipeRestsForOverAMinute_GetsTheWholeFile()
    {
        var file = new byte[20_000_000];
        await using var pico = new HttpsServer();
        await pico.InitializeAsync();
        await using var service = await WebService.StartAsync(app => app.MapGet("/", () => Results.Bytes(file)));
        await using var agent = await pico.ExposeAsync("files", service.Port);
        var url = pico.Url("files");
        using var received = new MemoryStream();

        string[] arguments = ["--http2", "--cacert", pico.Certificate, "--resolve", $"{url.Authority}:127.0.0.1", url.AbsoluteUri];
        var response = await Curl.RunAsync(arguments, output: async pipe =>
        {
            await Task.Delay(TimeSpan.FromSeconds(65), TimeProvider.System, TestContext.Current.CancellationToken);
            await pipe.CopyToAsync(received, TestContext.Current.CancellationToken);
        });

        Assert.StartsWith("HTTP/2", response.Succeeded().Heads, StringComparison.Ordinal);
        Assert.Equal(file.Length, received.Length);
    }
}
