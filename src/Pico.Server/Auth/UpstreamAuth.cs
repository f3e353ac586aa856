using Pico.Server.Auth.Customers;

namespace Pico.Server.Auth;

/// <summary>Settings that only the upstream port's gate has, since it alone admits customers and workload clusters.</summary>
/// <param name="Customers">The customers. The gate starts them, and disposes of them.</param>
/// <param name="ClientAudience">The audience of clients' ServiceAccount tokens, which must not open this port.</param>
internal sealed record UpstreamAuth(CustomerStore Customers, string ClientAudience);
