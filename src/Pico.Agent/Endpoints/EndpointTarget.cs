using System.Diagnostics;
using System.Net;
using Pico.Agent.Proxying;
using Pico.Agent.Serving;

namespace Pico.Agent.Endpoints;

/// <summary>
/// Where an endpoint's streams lead. There are exactly three cases. Code that treats them differently calls <see cref="Match"/>,
/// so that a new case fails to compile in each place that must handle it.
/// </summary>
internal abstract record EndpointTarget
{
    private protected EndpointTarget()
    {
    }

    /// <summary>Returns the result of the function for this case.</summary>
    internal T Match<T>(Func<ServiceTarget, T> service, Func<ProxyTarget, T> proxy, Func<InProcessTarget, T> inProcess) => this switch
    {
        ServiceTarget target => service(target),
        ProxyTarget target => proxy(target),
        InProcessTarget target => inProcess(target),
        _ => throw new UnreachableException(),
    };
}

/// <summary>One service, to which the agent connects.</summary>
/// <param name="Host">Its host name or IP address (IPv6 without brackets).</param>
/// <param name="Port">Its port, 1 to 65,535.</param>
internal sealed record ServiceTarget(string Host, int Port) : EndpointTarget
{
    /// <summary>True if HTTP is only the default, at a port that usually speaks something else (<see cref="DatabaseNotice"/>).</summary>
    internal bool MayLackTcp { get; init; }

    /// <summary>The addresses of a sidecar's pod, if they take the place of <c>localhost</c>; otherwise empty.</summary>
    internal IPAddress[] PodAddresses { get; init; } = [];

    /// <summary>Its host and port.</summary>
    internal string Authority => $"{(Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host)}:{Port}";
}

/// <summary>The destinations that clients choose.</summary>
/// <param name="Allow">Those that they may choose.</param>
internal sealed record ProxyTarget(AllowList Allow) : EndpointTarget;

/// <summary>The application that hosts the agent, which takes the streams without a connection.</summary>
/// <param name="Service">What takes them; null while the application's options are only being validated.</param>
internal sealed record InProcessTarget(IInProcessService? Service) : EndpointTarget;
