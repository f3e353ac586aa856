using System.Text;
using Pico.Server.Auth;
using Pico.Server.Auth.Customers;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// The login of one connection or plain request at the client proxy. The user name is an endpoint ID, and the password a token that explicitly names that ID.
/// Routes are never consulted, so neither the answer nor its timing reveals which endpoints exist.
/// </summary>
/// <param name="gates">Verify the tokens of clients.</param>
/// <param name="cancellationToken">Ends a wait for the tokens' signing keys.</param>
internal sealed class ClientProxyLogin(AuthGates gates, CancellationToken cancellationToken)
{
    private ProxyLogin? _login;

    /// <summary>The endpoint that the client may reach; empty unless its login was accepted.</summary>
    public string Endpoint { get; private set; } = "";

    /// <summary>The client's token if its signature is good, also when the login was refused.</summary>
    public VerifiedToken? Token { get; private set; }

    /// <summary>Why the login was refused; <see cref="ProxyError.None"/> if it was accepted, or if the client has sent none.</summary>
    public ProxyError Error { get; private set; }

    /// <summary>
    /// The refusal's reason for the server log. It omits the password, and any user name that is not an endpoint ID, because people swap the two.
    /// </summary>
    public string Reason { get; private set; } = "";

    /// <summary>The refusal's details for the access log. They include the endpoint if the login was accepted earlier.</summary>
    public RefusalNote Note { get; private set; }

    /// <summary>The user name, if it has the form of an endpoint ID. It may still be a secret, so log it only if such an endpoint exists.</summary>
    public string? Requested => _login is { } login && EndpointId.IsValid(login.User) ? login.User : null;

    /// <summary>The requested endpoint ID, if the client was refused only because its valid token does not name that ID; otherwise null.</summary>
    public string? Unnamed => Error == ProxyError.EndpointNotPermitted ? _login!.User : null;

    /// <summary>Judges <paramref name="login"/>. True if it is accepted.</summary>
    public async ValueTask<bool> AdmitAsync(ProxyLogin login)
    {
        _login = login;
        var credential = $"Bearer {login.Password}";
        var known = gates.Proxy.Find(Encoding.UTF8.GetBytes(credential));
        var accounts = known is null && gates.Accounts?.Handles(credential) == true ? gates.Accounts : null;
        if (accounts is null && !gates.Proxy.IsEnabled)
        {
            var ofAccounts = gates.Accounts is null ? "" : "the password is not a ServiceAccount token for proxy.client-audience, and ";
            return Refuse(ProxyError.Unauthorized, $"{ofAccounts}the proxy port has no token keys; set proxy.auth to enable the SOCKS5 and HTTP proxy");
        }

        var result = known is not null
            ? TokenResult.Valid(known)
            : await (accounts?.VerifyAsync(credential, cancellationToken) ?? gates.Proxy.VerifyAsync(credential, cancellationToken));
        Token = result.Token ?? result.Holder;
        if (!result.IsValid)
        {
            Note = Note with { Cause = result.Failure == TokenFailure.Revoked ? EndCause.TokenRevoked : EndCause.None };
            var reason = result.Failure == TokenFailure.Missing ? "the password is empty; it must be a token" : result.Reason;
            return Refuse(result.Failure == TokenFailure.Expired ? ProxyError.TokenExpired : ProxyError.Unauthorized, reason);
        }

        if (!EndpointId.IsValid(login.User))
            return Refuse(ProxyError.InvalidEndpoint, "the username is not a valid endpoint ID; a bearer token requires the x-pico-endpoint header");
        if (!result.Token.Endpoints.Name(login.User))
            return Refuse(ProxyError.EndpointNotPermitted, ExplainUnnamed(result.Token, login.User));
        Endpoint = login.User;
        Note = new(EndCause.None, Endpoint.ToLowerInvariant());
        return true;
    }

    /// <summary>Judges the accepted login again. A client of SOCKS5 can hold back its request until its token has expired or is revoked.</summary>
    public ValueTask<bool> AdmitAgainAsync() => AdmitAsync(_login!);

    private static string ExplainUnnamed(VerifiedToken token, string endpointId) =>
        token.IsClientAccount ? ClientAccounts.ExplainUnlisted(token, endpointId) : $"the token {token.Fingerprint} does not list the exact ID '{endpointId}'";

    private bool Refuse(ProxyError error, string reason)
    {
        (Endpoint, Error, Reason) = ("", error, reason);
        return false;
    }
}
