using Pico.Model;
using Pico.Server.Auth;

namespace Pico.Server.Hosting;

/// <summary>Finds key options whose empty value leaves a port unauthenticated, and decides who may learn of them.</summary>
internal static class EmptyKeyOptions
{
    /// <summary>Returns the key options in <see cref="ServerOptions.GivenEmpty"/> whose port has no other key.</summary>
    public static IReadOnlyList<string> Find(ServerOptions options) => [.. options.GivenEmpty.Where(name => LeavesPortOpen(name, options))];

    /// <summary>
    /// True if <paramref name="token"/> was issued for the check, and so names its endpoint in full. Ordinary agents have wildcards too, and a customer
    /// or ServiceAccount may get that ID through its own name. A loopback address proves nothing here, because a balancer may run on this machine.
    /// </summary>
    internal static bool IsOfOperator(VerifiedToken? token) => token is { Customer: "", Account: "" } && token.Endpoints.Name(CheckEndpoint.Name);

    private static bool LeavesPortOpen(string name, ServerOptions options) => name.Split('.') switch
    {
        ["cluster", "key" or "key-files"] => !options.Cluster.HasKey,
        [_, _, not ("secret" or "secret-files" or "public-key" or "public-key-files" or "issuers")] => false,
        ["proxy", "auth", _] => !options.Proxy.Auth.IsEnabled,
        ["upstream", "auth", _] => !options.Upstream.Auth.IsEnabled && options.Upstream.Issuers.Count == 0,
        ["admin", "auth", _] => !options.Admin.Auth.IsEnabled,
        _ => false,
    };
}
