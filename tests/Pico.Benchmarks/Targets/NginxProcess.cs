using System.Globalization;
using Pico.Benchmarks.Load;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Targets;

/// <summary>Starts nginx with one of the committed configurations.</summary>
internal static class NginxProcess
{
    /// <summary>The service itself, on a free port.</summary>
    public static ManagedProcess StartService(Workspace workspace, int port, TimeProvider time) =>
        Start("service", "nginx", workspace, time, ("@PORT@", Text(port)), ("@FILES@", workspace.CreateServiceFiles()), ("@UPLOADS@", workspace.UploadLog));

    /// <summary>The service of the scenario <c>grpc</c>.</summary>
    public static ManagedProcess StartGrpcService(Workspace workspace, int port, TimeProvider time) =>
        Start("grpc", "gRPC service", workspace, time, ("@PORT@", Text(port)), ("@MESSAGE@", GrpcMessage.Write(workspace)));

    /// <summary>A proxy that takes TLS, and uses TLS to <paramref name="next"/> unless it is the last before the services.</summary>
    public static ManagedProcess StartHop(string name, TargetContext context, HopPorts own, HopPorts next, bool isLast) => Start(
        "hop", name, context.Workspace, context.Time,
        ("@HTTP@", Text(own.Http)), ("@TCP@", Text(own.Tcp)),
        ("@NEXT_HTTP@", Text(next.Http)), ("@NEXT_GRPC@", Text(next.Grpc)), ("@NEXT_TCP@", Text(next.Tcp)),
        ("@CERTIFICATE@", context.Workspace.Credentials.Certificate), ("@KEY@", context.Workspace.Credentials.Key),
        ("@S@", isLast ? "" : "s"), ("@ON@", isLast ? "off" : "on"));

    /// <summary>A reverse proxy in front of the service, or of another one; <paramref name="name"/> tells the processes apart.</summary>
    public static ManagedProcess StartProxy(string name, Workspace workspace, int port, int servicePort, TimeProvider time) =>
        Start("proxy", name, workspace, time, ("@PORT@", Text(port)), ("@UPSTREAM@", Text(servicePort)));

    /// <summary>A proxy with a service for each of <paramref name="hosts"/>. Each has its own TLS connections to <paramref name="next"/>.</summary>
    public static ManagedProcess StartRouter(Workspace workspace, int port, IEnumerable<string> hosts, int next, TimeProvider time)
    {
        var services = hosts.Select(host => $$"""
            upstream {{host}} { server 127.0.0.1:{{next}}; keepalive 64; keepalive_requests 1000000000; keepalive_timeout 1h; }
            server { listen 127.0.0.1:{{port}}; server_name {{host}}; location / { proxy_pass https://{{host}}; } }
            """);
        return Start("router", "nginx", workspace, time, ("@SERVICES@", string.Join('\n', services)));
    }

    /// <summary>A TCP proxy in front of a service.</summary>
    public static ManagedProcess StartStream(string name, Workspace workspace, int port, int servicePort, TimeProvider time) =>
        Start("stream", name, workspace, time, ("@PORT@", Text(port)), ("@UPSTREAM@", Text(servicePort)));

    private static ManagedProcess Start(string role, string name, Workspace workspace, TimeProvider time, params ReadOnlySpan<(string Key, string Value)> values)
    {
        var configuration = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Nginx", role + ".conf"));
        foreach (var (key, value) in values)
            configuration = configuration.Replace(key, value, StringComparison.Ordinal);
        var prefix = Directory.CreateDirectory(Path.Combine(workspace.Temporary, $"{role}-{Path.GetRandomFileName()}")).FullName;
        File.WriteAllText(Path.Combine(prefix, "nginx.conf"), configuration);
        // -e: the log of the time before the configuration is read; Debian's default may not be writable.
        return new ManagedProcess(name, Tool.Find("nginx"), ["-e", "stderr", "-p", prefix, "-c", "nginx.conf"], time);
    }

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);
}
