namespace Pico.Benchmarks.Targets;

/// <summary>Starts HAProxy with the committed configuration.</summary>
internal static class HAProxyProcess
{
    private const string Http2OverTls = "ssl alpn h2";

    /// <inheritdoc cref="NginxProcess.StartHop"/>
    public static BackgroundProcess StartHop(string name, TargetContext context, HopPorts own, HopPorts next, bool isLast)
    {
        var path = Path.Combine(context.Workspace.Temporary, $"haproxy-{own.Http}.cfg");
        var tls = context.Workspace.Credentials;
        File.Copy(tls.Key, $"{tls.Certificate}.key", overwrite: true); // where HAProxy looks for it
        File.WriteAllText(path, ConfigurationTemplate.Fill(
            "HAProxy/hop.cfg",
            [
                .. own.Describe(next),
                ("@CERTIFICATE@", tls.Certificate),
                ("@HTTP_OPTIONS@", isLast ? "" : Http2OverTls),
                ("@GRPC_OPTIONS@", isLast ? "proto h2" : Http2OverTls),
                ("@TCP_OPTIONS@", isLast ? "" : "ssl"),
            ]));
        return BackgroundProcess.StartDaemon(name, [Tool.HAProxy.Require(), "-db", "-f", path]);
    }
}
