using System.Globalization;
using Pico.Benchmarks.Load;

namespace Pico.Benchmarks.Targets;

/// <summary>Starts nginx with one of the committed configurations.</summary>
internal static class NginxProcess
{
    /// <summary>The service itself, on a free port.</summary>
    public static BackgroundProcess StartService(Workspace workspace, int port) =>
        Start("service", "nginx", workspace, ("@PORT@", Text(port)), ("@FILES@", workspace.CreateServiceFiles()), ("@UPLOADS@", workspace.UploadLog));

    /// <summary>The service of the scenario <c>grpc</c>.</summary>
    public static BackgroundProcess StartGrpcService(Workspace workspace, int port) =>
        Start("grpc", "gRPC service", workspace, ("@PORT@", Text(port)), ("@MESSAGE@", GrpcMessage.Write(workspace)));

    /// <summary>A proxy that takes TLS, and uses TLS to <paramref name="next"/> unless it is the last before the services.</summary>
    public static BackgroundProcess StartHop(string name, TargetContext context, HopPorts own, HopPorts next, bool isLast) => Start(
        "hop", name, context.Workspace,
        [
            .. own.Describe(next),
            ("@CERTIFICATE@", context.Workspace.Credentials.Certificate), ("@KEY@", context.Workspace.Credentials.Key),
            ("@S@", isLast ? "" : "s"), ("@ON@", isLast ? "off" : "on"),
        ]);

    /// <summary>A reverse proxy in front of the service, or of another one; <paramref name="name"/> tells the processes apart.</summary>
    public static BackgroundProcess StartProxy(string name, Workspace workspace, int port, int servicePort) =>
        Start("proxy", name, workspace, ("@PORT@", Text(port)), ("@UPSTREAM@", Text(servicePort)));

    /// <summary>A proxy with a service for each of <paramref name="hosts"/>. Each has its own TLS connections to <paramref name="next"/>.</summary>
    public static BackgroundProcess StartRouter(Workspace workspace, int port, IEnumerable<string> hosts, int next)
    {
        var services = hosts.Select(host => $$"""
            upstream {{host}} { server 127.0.0.1:{{next}}; keepalive 64; keepalive_requests 1000000000; keepalive_timeout 1h; }
            server { listen 127.0.0.1:{{port}}; server_name {{host}}; location / { proxy_pass https://{{host}}; } }
            """);
        return Start("router", "nginx", workspace, ("@SERVICES@", string.Join('\n', services)));
    }

    /// <summary>A TCP proxy in front of a service.</summary>
    public static BackgroundProcess StartStream(string name, Workspace workspace, int port, int servicePort) =>
        Start("stream", name, workspace, ("@PORT@", Text(port)), ("@UPSTREAM@", Text(servicePort)));

    private static BackgroundProcess Start(string role, string name, Workspace workspace, params ReadOnlySpan<(string Key, string Value)> values)
    {
        var configuration = ConfigurationTemplate.Fill($"Nginx/{role}.conf", values);
        var prefix = Directory.CreateDirectory(Path.Combine(workspace.Temporary, $"{role}-{Path.GetRandomFileName()}")).FullName;
        return BackgroundProcess.StartDaemon(name, NginxService.Prepare(prefix, configuration));
    }

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
