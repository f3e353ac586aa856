using Pico.IntegrationTests.ClientProxy;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>Starts the service of <c>Peers/shop_node.js</c> on one of several HTTP/2 servers.</summary>
/// <param name="parts">Gets what it starts.</param>
/// <param name="folder">For its files.</param>
internal sealed class ShopService(DisposableStack parts, TempFolder folder)
{
    private static readonly string[] TomcatJars = ["/usr/share/java/tomcat10-embed-core.jar", "/usr/share/java/jakarta-annotation-api.jar"];

    private readonly int _port = Ports.Free();

    /// <summary>Returns the service's address, as an agent takes it.</summary>
    public async Task<string> StartAsync(string server)
    {
        var tls = server.EndsWith(" with TLS", StringComparison.Ordinal) ? TestCertificate.WriteSelfSigned(folder, "shop.example") : null;
        await (server switch
        {
            "Tomcat" => StartTomcatAsync(),
            "Node.js" => StartNodeAsync(_port, "h2c"),
            "Node.js with TLS" => StartNodeAsync(_port, "h2", tls!.Certificate, tls.Key),
            "grpc-js" => StartGrpcJsAsync(),
            "C core" => StartCCoreAsync(),
            "Go" => StartCaddyAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(server)),
        });
        return tls is null ? $"h2c://127.0.0.1:{_port}" : $"h2://127.0.0.1:{_port}?ca={tls.Certificate}";
    }

    private Task StartTomcatAsync()
    {
        var java = ClientProxyGuideTests.Java.Require();
        if (!Array.TrueForAll(TomcatJars, File.Exists))
            throw Tool.Missing("Tomcat", "libtomcat10-embed-java libjakarta-annotation-api-java");
        string[] arguments =
            ["-XX:TieredStopAtLevel=1", "-cp", string.Join(':', TomcatJars), PythonService.Script("ShopTomcat.java"), $"{_port}", folder.File("tomcat")];
        var tomcat = parts.Add(BackgroundProcess.Start(java, arguments));
        return tomcat.WaitUntilAsync("Tomcat serves", () => tomcat.Log.Contains("listening", StringComparison.Ordinal)); // its port opens earlier
    }

    private Task StartNodeAsync(int port, params string[] arguments) =>
        ListenAsync(port, BackgroundProcess.Start(Tool.Node.Require(), [PythonService.Script("shop_node.js"), $"{port}", .. arguments]));

    private Task StartGrpcJsAsync()
    {
        NodeService.Require("@grpc/grpc-js");
        return StartNodeAsync(_port, "grpc-js");
    }

    private async Task StartCCoreAsync()
    {
        var python = await PythonService.RequireAsync("grpc", "python3-grpcio");
        await ListenAsync(_port, BackgroundProcess.Start(python, [PythonService.Script("shop_grpc.py"), $"{_port}"]));
    }

    // Caddy speaks HTTP/2 with Go's server, and gives each request a connection of its own to the application.
    private async Task StartCaddyAsync()
    {
        var application = Ports.Free();
        await StartNodeAsync(application, "http1");
        var file = folder.Write("Caddyfile", $$"""
            {
              admin off
              auto_https off
              default_bind 127.0.0.1
              servers {
                protocols h1 h2c
              }
            }
            :{{_port}} {
              reverse_proxy 127.0.0.1:{{application}}
            }
            """);
        var homes = new Dictionary<string, string> { ["XDG_CONFIG_HOME"] = folder.File("caddy"), ["XDG_DATA_HOME"] = folder.File("caddy") };
        await ListenAsync(_port, BackgroundProcess.Start(Tool.Caddy.Require(), ["run", "--config", file], homes));
    }

    private Task ListenAsync(int port, BackgroundProcess process) => parts.Add(process).WaitUntilAsync("the shop listens", () => TcpProbe.Listens(port));
}
