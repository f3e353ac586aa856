using Pico.Core.Endpoints;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Proxy.Access;

/// <summary>What <see cref="Admission"/> has decided. It says nothing of an endpoint that is hidden from the client.</summary>
/// <param name="Error">Why the client is refused; <see cref="ProxyError.None"/> if it is admitted.</param>
/// <param name="Policy">The policy that holds for the client and its answer.</param>
/// <param name="Endpoint">The endpoint that serves an admitted client, or whose metrics count the refusal; null if there is none.</param>
/// <param name="Offline">The offline endpoint whose metrics count the refusal, if any.</param>
internal readonly record struct AdmissionVerdict(ProxyError Error, EndpointPolicy Policy, EndpointUpstreams? Endpoint, OfflineEndpoint? Offline)
{
    /// <summary>How the refusal is worded.</summary>
    public ProblemCase Problem { get; init; }

    /// <summary>The request's host, if that is why it is refused. It is a valid DNS name in lower case, so messages can quote it.</summary>
    public string? Host { get; init; }

    /// <summary>For the operator alone: the endpoint exists, and is hidden from the client because it is private.</summary>
    public bool IsPrivate { get; init; }
}
