using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Pico.Tests.Fixtures.Cli;
using Pico.TestSupport.Programs;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Cli;

/// <summary>Pico's main job, with a process for each program. <c>make test</c> runs it, so it needs no other program.</summary>
public sealed class RealProcessTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Timeout = 300_000)]
    public async Task ServerAgentAndForward_AsProcesses_CarryHttpAndTcp()
    {
        using var folder = new TempFolder();
        await CommandLine.RunAsync("token", "key", "--out", folder.Path);
        var token = (await CommandLine.RunAsync("token", "mint", "--key", folder.File("pico.key"), "--endpoints", "web,db", "--expires", "1h")).Out.Trim();
        await using var web = await StartEchoingWebAsync(TestContext.Current.CancellationToken);
        using var database = new TestService { Serve = TestService.EchoAsync };
        var (proxy, upstream, admin, webPort, databasePort) = (Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free());
        await using var server = Start(
            $"server --proxy.bind-addr 127.0.0.1:{proxy} --upstream.bind-addr 127.0.0.1:{upstream} --admin.bind-addr 127.0.0.1:{admin} "
            + "--cluster.bind-addr 127.0.0.1:0 --proxy.auth.public-key-files",
            folder.File("pico.pub"));
        await using var agent = Start($"agent --server ws://127.0.0.1:{upstream} --endpoints web/{web.Urls.Single()},db/tcp://127.0.0.1:{database.Port}");
        await WaitForLogAsync(server, "registered web");
        await WaitForLogAsync(server, "registered db");
        await using var forward = Start($"forward {webPort}=web {databasePort}=db --server ws://127.0.0.1:{proxy} --token-file", folder.Write("token", token));
        await WaitForLogAsync(forward, $"Forwarding 127.0.0.1:{webPort}");
        await WaitForLogAsync(forward, $"Forwarding 127.0.0.1:{databasePort}");
        var sent = RandomNumberGenerator.GetBytes(1_000_000);

        Assert.Equal(sent, await PostAsync(proxy, sent, token));
        Assert.Equal(sent, await PostAsync(webPort, sent));
        Assert.Equal(sent, await SendAndHalfCloseAsync(databasePort, sent));
    }

    private static BackgroundProcess Start(string words, params string[] paths) =>
        BackgroundProcess.Start("dotnet", [Path.Combine(AppContext.BaseDirectory, "pico.dll"), .. words.Split(' '), .. paths]);

    private static Task WaitForLogAsync(BackgroundProcess process, string text) => process.WaitUntilAsync(
        $"the log says '{text}'", _ => Task.FromResult(process.Log.Contains(text, StringComparison.Ordinal)), BackgroundProcess.StartPatience);

    private static async Task<WebApplication> StartEchoingWebAsync(CancellationToken stop)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var web = builder.Build();
        web.Run(async context =>
        {
            // HttpClient reads no answer before it has sent the whole request.
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            await context.Response.Body.WriteAsync(body.ToArray(), context.RequestAborted);
        });
        await web.StartAsync(stop);
        return web;
    }

    private static async Task<byte[]> PostAsync(int port, byte[] body, string? token = null)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
        http.DefaultRequestHeaders.Authorization = token is null ? null : new("Bearer", token);
        using var content = new ByteArrayContent(body);
        using var response = await http.PostAsync($"http://127.0.0.1:{port}/", content, Stop);
        return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(Stop);
    }

    private static async Task<byte[]> SendAndHalfCloseAsync(int port, byte[] bytes)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, Stop);
        using var received = new MemoryStream();
        var stream = client.GetStream();
        var receiving = stream.CopyToAsync(received, Stop);
        await stream.WriteAsync(bytes, Stop);
        client.Client.Shutdown(SocketShutdown.Send);
        await receiving;
        return received.ToArray();
    }
}
