namespace Pico.Server.Auth.Platform;

/// <summary>How a server learns the keys of the Kubernetes cluster that it runs in.</summary>
/// <param name="ReadKeysAsync">Reads the API server's JSON Web Key Set.</param>
/// <param name="ReadTokenAsync">Reads the bearer token for that API server, or null. If the set lacks its key, its issuer is asked too.</param>
public sealed record PlatformAccess(Func<CancellationToken, Task<string>> ReadKeysAsync, Func<CancellationToken, Task<string?>>? ReadTokenAsync = null);
