using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Trouble;

/// <summary>The windows of many HTTP/2 connections are together larger than a server's memory.</summary>
[Collection(nameof(Alone))]
public sealed class StalledUploadsTests
{
    [Fact(Timeout = 240_000)]
    public async Task Server_WithMoreStalledUploadsThanFit_ResetsThemAndServesAnotherEndpoint()
    {
        const int Connections = 70, UploadsOfEach = 8;
        using var folder = new TempFolder();
        var heapOf256MiB = new Surroundings { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "10000000" } };
        await using var service = await WebService.StartAsync(app =>
        {
            // Without a timer, the collector would close a connection whose input is full, because Kestrel holds it weakly.
            app.MapPost("/never", (HttpContext context) => Task.Delay(TimeSpan.FromHours(1), TimeProvider.System, context.RequestAborted));
            app.MapPost("/", () => "ok");
        });
        string[] options = ["--cluster.bind-addr", "", "--proxy.connect-timeout", "3m", "--proxy.access-log.enabled"];
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), heapOf256MiB, options);
        await server.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"busy/{service.Port},hooks/{service.Port}");
        var file = folder.Write("upload", new string('x', 20_000_000));

        await using var clients = BackgroundProcess.Start(
            Tool.H2Load.Require(),
            [$"-c{Connections}", $"-m{UploadsOfEach}", $"-n{Connections * UploadsOfEach}", "-d", file, "-H", "x-pico-endpoint: busy", $"{server.Proxy}never"]);

        await server.Process.WaitUntilAsync(
            "half of the uploads are reset",
            _ => Task.FromResult(server.Process.Log.AsSpan().Count("upload_stalled") >= Connections * UploadsOfEach / 2),
            TimeSpan.FromMinutes(2));
        string[] post = ["--retry", "5", "--retry-all-errors", "--data", "hello", "-H", "x-pico-endpoint: hooks", $"{server.Proxy}"];
        Assert.EndsWith("ok", (await Curl.RunAsync(post)).Succeeded().Text, StringComparison.Ordinal);
        Assert.DoesNotContain(nameof(OutOfMemoryException), server.Process.Log, StringComparison.Ordinal);
    }
}
