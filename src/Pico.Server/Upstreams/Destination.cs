using Pico.Server.Upstreams.Access;

namespace Pico.Server.Upstreams;

/// <summary>Where an admitted request or connection goes.</summary>
/// <param name="Endpoint">The endpoint.</param>
/// <param name="Client">Its client. It does not wait for an endpoint that returns with a rule that refuses it.</param>
/// <param name="Agent">The agent of the client's session (<see cref="AgentKeys"/>), which is tried first; 0 for none.</param>
internal readonly record struct Destination(EndpointUpstreams Endpoint, AdmittedClient Client, ulong Agent = 0);
