using System.Globalization;
using Pico.Core.Endpoints;
using Pico.Model.Customers;

namespace Pico.Kubernetes.Resources;

/// <summary>Reads the fields of a PicoEndpoint that make an <see cref="EndpointPolicy"/>, and says under their names what is wrong with them.</summary>
internal static class PicoEndpointPolicy
{
    // What fits with this in the place of local fits in every namespace.
    private static readonly string LongestService = $"{new string('s', 63)}.{new string('n', 63)}.svc:65535";

    /// <summary>What a valid spec asks for, with <c>local</c> left to the agent.</summary>
    public static EndpointPolicy Of(PicoEndpointSpec spec) => Read(spec, []);

    /// <summary>The ServiceAccounts that a valid spec lists.</summary>
    public static IReadOnlyList<string> ClientsOf(PicoEndpointSpec spec) => spec.HasClients ? ReadClients(spec, []) : [];

    /// <summary>What a valid resource asks of the servers of its own cluster.</summary>
    public static EndpointPolicy ForServers(PicoEndpoint endpoint)
    {
        var spec = endpoint.Spec;
        // Its agents tell the Pico that they connect to.
        if (spec.Server is not null)
            return EndpointPolicy.None;
        var (policy, usesTls) = (Of(spec), spec.UsesTls);
        if (endpoint.IsRemote)
            return policy;
        if (spec.ServiceRef is not { } service)
            return policy.At($"localhost:{spec.Port}", usesTls);
        if (int.TryParse(service.Port!.Value, CultureInfo.InvariantCulture, out var port))
            return policy.At(endpoint.ServiceAddress(port), usesTls);
        // Servers may not read Services, so only the agent knows the number of a named port.
        return policy with { Host = policy.Host == EndpointPolicy.Local ? null : policy.Host, Origin = policy.Origin == EndpointPolicy.Local ? null : policy.Origin };
    }

    /// <summary>Adds what to change to <paramref name="problems"/>.</summary>
    public static void Check(PicoEndpointSpec spec, List<string> problems)
    {
        var policy = Read(spec, problems).At(spec.ServiceRef is null ? "localhost:65535" : LongestService, spec.UsesTls);
        if (policy.Check(isHttp: true) is { } problem)
            problems.Add($"{(spec.Setting("access") is null ? "spec" : "spec.access.networks")}: {problem}");
        if (spec.HasClients)
            CheckClients(spec, problems);
    }

    private static void CheckClients(PicoEndpointSpec spec, List<string> problems)
    {
        ReadClients(spec, problems);
        if (spec.ClientsProblem is { } unsupported)
            problems.Add($"spec.access.clients {unsupported}");
        if (spec.Remote is not null)
            problems.Add("spec.access.clients cannot be used with spec.remote: list the ServiceAccounts in a PicoCustomer or PicoWorkloadCluster");
        else if (spec.Server is not null || spec.TokenSecretRef is not null)
            problems.Add("spec.access.clients cannot be used with spec.server or spec.tokenSecretRef, "
                + "because listed clients reach only agents that log in here with their ServiceAccount: remove those fields, or use access.token");
    }

    private static IReadOnlyList<string> ReadClients(PicoEndpointSpec spec, List<string> problems) =>
        CustomerClients.ReadFrom(spec.Setting("access")!.Value, "spec.access", problems);

    private static EndpointPolicy Read(PicoEndpointSpec spec, List<string> problems) =>
        PolicyFields.Read(spec.Setting, "spec", isTcp: spec.Protocol == "TCP", problems);
}
