using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core.Endpoints;
using Pico.Tunnel.Protocol;

namespace Pico.AspNetCore.Configuration;

/// <summary>An endpoint with its options, checked and translated for the agent.</summary>
/// <param name="Spec">The endpoint as the agent registers it.</param>
/// <param name="Options">Its options.</param>
internal sealed record ListenedEndpoint(EndpointSpec Spec, PicoOptions Options)
{
    // Three settings are not offered, because they hide the host that the client asked for. An in-process application always gets that host.
    private static readonly string[] SettingNames = [.. EndpointPolicy.Names.Except(["host", "origin", "forwarded"])];

    // An application has none of the agent's flags, and no option that skips the certificate check.
    private static readonly DialAdvice Advice = new(
        TlsAdvice.Server with { Trust = "set Pico:CaFile", Name = "set Pico:ServerName", Client = "set Pico:CertificateFile and Pico:KeyFile" },
        TlsAdvice.Proxy with { Trust = "set Pico:HttpProxyCaFile" },
        Server: "Pico:Server",
        Proxy: "Pico:HttpProxy",
        Token: "Pico:TokenFile, Pico:Token or TokenProvider");

    /// <summary>A key made of the connection options. Endpoints with equal keys share one agent and its tunnels.</summary>
    public object SharingKey => (
        string.Join(' ', Options.Servers), Options.Token ?? "", Options.TokenFile ?? "", Options.TokenProvider,
        Tls, Proxy, Options.Name ?? "", Options.Connections, Options.CongestionControl);

    private bool HasUnusedTls => Tls != TlsSettings.Default && !Options.Servers.Any(server => server is { IsAbsoluteUri: true, Scheme: "wss" or "https" });

    private TlsSettings Tls => new()
    {
        CaFile = Options.CaFile ?? "",
        CertificateFile = Options.CertificateFile ?? "",
        KeyFile = Options.KeyFile ?? "",
        ServerName = Options.ServerName ?? "",
    };

    private HttpProxySettings Proxy => new() { Url = Options.HttpProxy ?? "", CaFile = Options.HttpProxyCaFile ?? "" };

    /// <summary>Reads all endpoints of the application. Throws <see cref="OptionsValidationException"/> with everything that is wrong.</summary>
    public static ListenedEndpoint[] ReadAll(IServiceProvider services)
    {
        var errors = new List<string>();
        var factory = services.GetRequiredService<IOptionsFactory<PicoOptions>>();
        var ids = services.GetServices<EndpointName>().Select(name => name.Id).ToArray();
        var endpoints = Array.ConvertAll(ids, id => Read(id, factory.Create(id), errors));
        errors.AddRange(
            from section in services.GetRequiredService<IConfiguration>().GetSection(OptionsBinder.EndpointsSection).GetChildren()
            where !ids.Contains(section.Key, StringComparer.OrdinalIgnoreCase)
            select $"{section.Path}: The application does not listen on this endpoint. It calls ListenOnPico for {string.Join(", ", ids)}.");
        errors.AddRange(StrayKeys.Find(services.GetRequiredService<IConfiguration>()).Select(StrayKeys.Explain));
        if (BypassesServerLogin(services, endpoints))
        {
            errors.Add(
                "The web server uses Windows authentication, but requests from Pico's tunnel bypass it and arrive as anonymous. "
                + "Set Pico:PathPrefixes to the paths that the tunnel may reach (/ for all), or set an authorization FallbackPolicy.");
        }

        return errors.Count == 0 ? endpoints : throw new OptionsValidationException(OptionsBinder.Section, typeof(PicoOptions), errors.Distinct());
    }

    /// <summary>The options of an agent that connects as this endpoint does. It has no endpoints yet.</summary>
    public AgentOptions ToAgentOptions() => new()
    {
        Servers = [.. Options.Servers],
        ServerTls = Tls,
        HttpProxy = Proxy,
        Token = Options.Token ?? "",
        TokenFile = Options.TokenFile ?? "",
        Name = string.IsNullOrEmpty(Options.Name) ? Environment.MachineName : Options.Name,
        Connections = Options.Connections,
        CongestionControl = Options.CongestionControl,
        Advice = Advice,
    };

    private static bool BypassesServerLogin(IServiceProvider services, ListenedEndpoint[] endpoints) =>
        services.GetService<IServerIntegratedAuth>() is { IsEnabled: true }
        && services.GetService<IOptions<AuthorizationOptions>>()?.Value.FallbackPolicy is null
        && Array.Exists(endpoints, static endpoint => endpoint.Options.PathPrefixes.Count == 0);

    private static ListenedEndpoint Read(string id, PicoOptions options, List<string> errors)
    {
        var problems = new List<string>();
        var spec = new EndpointSpec
        {
            Id = id,
            Target = new InProcessTarget(Service: null),
            Protocol = options.Protocol == PicoProtocol.H2C ? EndpointProtocol.H2C : EndpointProtocol.Http,
            Policy = ReadPolicy(options, problems),
        };
        var endpoint = new ListenedEndpoint(spec, options);
        errors.AddRange(options.BindingErrors);
        errors.AddRange(problems.Concat(endpoint.FindProblems()).Select(problem => $"Pico endpoint \"{id}\": {problem}"));
        return endpoint;
    }

    private static EndpointPolicy ReadPolicy(PicoOptions options, List<string> problems)
    {
        var policy = EndpointPolicy.None;
        foreach (var (key, value) in options.Settings)
        {
            if (Array.Find(SettingNames, name => name.Equals(key, StringComparison.OrdinalIgnoreCase)) is not { } known)
                problems.Add($"\"{key}\" is not a known setting: expected {string.Join(", ", SettingNames)}.");
            else if (!policy.TrySet(known, value ?? "", out policy, out var problem))
                problems.Add($"{problem}.");
        }

        return policy;
    }

    private IEnumerable<string> FindProblems()
    {
        var agent = ToAgentOptions();
        if (agent.Servers.Count == 0)
        {
            yield return "No server is configured: set Pico:Server (or Server in this endpoint's ListenOnPico call) to a URL such as wss://tunnel.example.com.";
            agent.Servers = new AgentOptions().Servers; // keeps Validate from reporting the same problem
        }
        else if (HasUnusedTls)
        {
            yield return "No server URL begins with wss://, so CaFile, CertificateFile and ServerName would not be used.";
        }

        foreach (var problem in agent.Validate())
            yield return problem;
        if (Spec.PolicyProblem is { } misfit)
            yield return $"{misfit}.";
        if (new[] { agent.Token.Length > 0, agent.TokenFile.Length > 0, Options.TokenProvider is not null }.Count(isGiven => isGiven) > 1)
            yield return "Set only one of Token, TokenFile and TokenProvider.";
        if (!TokenSource.IsToken(agent.Token))
            yield return "Token must be printable ASCII without spaces, and without the 'Bearer' prefix.";
        if (File.Exists(agent.Token))
            yield return "Token is set to a file path. Use TokenFile instead.";
        if (!Enum.IsDefined(Options.Protocol))
            yield return $"Protocol {Options.Protocol} is not supported: use Http or H2C.";
        foreach (var prefix in Options.PathPrefixes.Where(prefix => !OptionsBinder.IsPathPrefix(prefix)))
            yield return $"\"{prefix}\" is not a valid path prefix: specify a path such as /api, without wildcards.";
    }
}
