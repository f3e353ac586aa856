using System.Collections.Concurrent;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>The status that the gRPC clients of .NET, Python and Node.js get when a call is interrupted. grpc_faults.js defines the methods.</summary>
public sealed class GrpcLossTests
{
    private const int HangUp = 1;
    private const int Kill = 9;
    private const int Terminate = 15;

    [Slow(OnlyWaits = true)]
    [Theory(Timeout = 300_000)]
    [InlineData("service", "stream unanswered partial status reset")]
    [InlineData("service", "goaway")]
    [InlineData("agent", "stream unanswered partial")]
    [InlineData("server", "stream unanswered partial")]
    public async Task Call_ThatLosesItsPath_IsUnavailable(string lost, string methodNames)
    {
        var methods = methodNames.Split(' ');
        var interpreter = await PythonService.RequireAsync("grpc", "python3-grpcio");
        NodeService.Require("@grpc/grpc-js");
        var port = Ports.Free();
        await using var service = BackgroundProcess.Start(Tool.Node.Require(), [PythonService.Script("grpc_faults.js"), $"{port}"]);
        await service.WaitForLogAsync("listening");
        await using var pico = await Deployment.StartAsync($"rpc/h2c://127.0.0.1:{port}", server: ["--grace-period", "2s", "--drain-delay", "0s"]);
        await using var python = BackgroundProcess.Start(interpreter, [PythonService.Script("grpc_calls.py"), pico.Proxy.Authority, .. methods]);
        await using var node = BackgroundProcess.Start(Tool.Node.Require(), [PythonService.Script("grpc_calls.js"), pico.Proxy.Authority, .. methods]);
        using var channel = GrpcChannel.ForAddress(pico.Proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });
        var dotnet = new ConcurrentQueue<string>();
        var calls = Task.WhenAll(methods.Select(method => CallAsync(channel, method, dotnet)));
        foreach (var method in methods.Except(["unanswered"]))
            await AllPrintAsync(method == "status" ? $"{method} code" : $"{method} message");
        await service.WaitUntilAsync("all calls have arrived", () => service.Log.AsSpan().Count("called") >= 3 * methods.Length);
        if (methods.Contains("reset"))
        {
            service.Signal(HangUp);
            await AllPrintAsync("reset code");
        }

        var victim = lost switch { "service" => service, "agent" => pico.Agent.Process, _ => pico.Server.Process };
        victim.Signal(lost == "server" ? Terminate : Kill);

        await calls;
        foreach (var method in methods)
            await AllPrintAsync($"{method} code");
        TestContext.Current.TestOutputHelper!.WriteLine(string.Join("\n--\n", Logs()));
        Assert.All(Logs(), log =>
        {
            Assert.All(methods, method => Assert.Matches($@"{method} code ({CodesOf(method)})\b", log));
            Assert.DoesNotMatch("partial message (?!hello)", log);
        });

        string[] Logs() => [string.Join('\n', dotnet), python.Log, node.Log];

        Task AllPrintAsync(string text) =>
            Eventually.TrueAsync(text, BackgroundProcess.StartPatience, () => Logs().All(log => log.Contains(text, StringComparison.Ordinal)));
    }

    private static string CodesOf(string method) => method switch
    {
        "status" => $"{StatusCode.FailedPrecondition:D}",
        "reset" => $"{StatusCode.Internal:D}",
        "partial" => $"{StatusCode.Unavailable:D}|{StatusCode.Internal:D}",
        _ => $"{StatusCode.Unavailable:D}",
    };

    private static async Task CallAsync(GrpcChannel channel, string name, ConcurrentQueue<string> log)
    {
        var text = Marshallers.Create<string>(Encoding.UTF8.GetBytes, Encoding.UTF8.GetString);
        var method = new Method<string, string>(MethodType.ServerStreaming, "faults", name, text, text);
        using var call = channel.CreateCallInvoker().AsyncServerStreamingCall(method, null, new([new("x-pico-endpoint", "rpc")]), "");
        try
        {
            await foreach (var message in call.ResponseStream.ReadAllAsync(TestContext.Current.CancellationToken))
                log.Enqueue($"{name} message {message}");
            log.Enqueue($"{name} code 0");
        }
        catch (RpcException e)
        {
            log.Enqueue($"{name} code {e.StatusCode:D}");
        }
    }
}
