using System.Net;
using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Net;
using Pico.AgentCommands.Endpoints;
using Pico.Core.Net;
using Pico.Tunnel.NetworkPaths;

namespace Pico.AgentCommands.Checking;

/// <summary>Checks that an agent could reach each server and each service. It accepts no traffic.</summary>
internal static class AgentCheck
{
    private const string AllowedAlgorithms = "/proc/sys/net/ipv4/tcp_allowed_congestion_control";
    private const int ServicesAtOnce = 16;

    /// <summary>Prints the findings. Throws <see cref="AgentConfigurationException"/> if the endpoints file is wrong.</summary>
    public static async Task<CheckReport> RunAsync(
        AgentSettings settings, TextWriter output, TimeProvider time, CancellationToken cancellationToken, SettingsSource source = SettingsSource.File)
    {
        var options = settings.Agent;
        using var table = new EndpointTable(time);
        table.Update(AllEndpoints.Read(settings).Select(spec => PodConnector.InPod(spec, options.PodAddresses)));
        Endpoint[] endpoints = [.. table.Endpoints.Values];

        var report = new CheckReport(output);
        var needsTls = AgentVerb.NeedsTls(options) || endpoints.Any(endpoint => endpoint.Spec.Tls is not null);
        if (needsTls && !CheckOpenSsl(report))
            return report;
        foreach (var server in options.Servers)
        {
            using var check = new ServerCheck(options, server, source, report, time, cancellationToken);
            await check.RunAsync(Array.ConvertAll(endpoints, endpoint => endpoint.Spec));
        }

        await CheckServicesAsync(endpoints, options, report, time, cancellationToken);
        foreach (var spec in table.Expired)
            report.Note(CheckStep.Service, $"{spec.Id} will not be served: according to this file, access expired at {spec.UntilText}");
        if (options.CongestionControl == CongestionControl.Default && await LacksBbrAsync(cancellationToken))
            report.Note(CheckStep.Kernel, "BBR is not available, so lossy links are slower. To enable BBR, run 'pico-agent install' or 'modprobe tcp_bbr'");
        return report;
    }

    /// <summary>Reports problems with <c>openssl.cnf</c>. Returns false if they would keep the agent from starting.</summary>
    private static bool CheckOpenSsl(CheckReport report)
    {
        var openSsl = OpenSslConfiguration.OfProcess;
        if (openSsl?.Warning is { } warning)
            report.Note(CheckStep.Tls, warning);
        if (openSsl?.Fault is { } fault)
            report.Fail(CheckStep.Tls, fault, Remedies.OfOpenSsl);
        return openSsl?.Fault is null;
    }

    private static async Task CheckServicesAsync(
        Endpoint[] endpoints, AgentOptions options, CheckReport report, TimeProvider time, CancellationToken cancellationToken)
    {
        var connect = new HealthCheckSettings { Timeout = options.ServiceConnectTimeout };
        for (var first = 0; first < endpoints.Length; first += ServicesAtOnce)
        {
            var some = endpoints[first..Math.Min(first + ServicesAtOnce, endpoints.Length)];
            var failures = await Task.WhenAll(Array.ConvertAll(
                some, async e => e.Spec.Service is null ? null : await HealthCheck.FindFailureAsync(e, e.Spec.Health ?? connect, time, cancellationToken)));
            var addresses = await Task.WhenAll(some.Select(async (e, i) =>
                e.Spec.Service is { } service && failures[i] is null ? await ResolveAsync(service.Host, connect.Timeout, time, cancellationToken) : []));
            for (var i = 0; i < some.Length; i++)
            {
                Report(some[i].Spec, failures[i], report, time.GetUtcNow());
                if (AddressNotice.For(some[i].Spec) is { } doubt)
                    report.Warn(CheckStep.Service, doubt);
                if (some[i].Spec.Service is not { PodAddresses.Length: > 0 } && LoopbackNotice.For(some[i].Spec, addresses[i]) is { } notice)
                    report.Note(CheckStep.Service, notice);
            }
        }
    }

    // The notice about loopback services needs the addresses, because any name may resolve to loopback, as a machine's host name often does.
    private static async Task<IPAddress[]> ResolveAsync(string host, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            var lookUp = new ResolvedName(host, TimeSpan.Zero, time).GetAsync(timeout, cancellationToken).AsTask();
            return await lookUp.WaitAsync(ResolvedName.LookUpTimeout(timeout), time, cancellationToken);
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return [];
        }
    }

    private static void Report(EndpointSpec spec, HealthFailure? failure, CheckReport report, DateTimeOffset now)
    {
        if (spec.Allow is { } allow)
            report.Note(CheckStep.Service, $"{spec.Id} is a proxy; its destinations are not checked: {string.Join(", ", allow.Rules)}");
        else if (failure is null)
            report.Pass(CheckStep.Service, $"{spec.Id}: {spec.Url} is reachable");
        else
            report.Fail(CheckStep.Service, $"{spec.Id}: {spec.Url}: {failure.Text}", Remedies.OfService(failure.Tls));
        // Some services refuse a client certificate only at the first request, or without a TLS alert. So also inspect the certificate locally.
        if (failure?.Tls is null && spec.Tls is { } tls && ClientCertificate.FindFlaw(tls, now) is { } flaw)
            report.Note(CheckStep.Service, $"{spec.Id}: {flaw}");
    }

    // The file lists the congestion control algorithms that an unprivileged process may choose.
    private static async Task<bool> LacksBbrAsync(CancellationToken cancellationToken)
    {
        try
        {
            return !(await File.ReadAllTextAsync(AllowedAlgorithms, cancellationToken)).Contains("bbr", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // not Linux, or a sandbox hides the file
        }
    }
}
