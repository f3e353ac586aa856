using System.Net;
using Pico.Core.Endpoints;
using Pico.Server.Upstreams;

namespace Pico.Server.Proxy.Rewriting;

/// <summary>
/// The session of one request. The client carries its agent's key (<see cref="AgentKeys"/>), so no node remembers anything:
/// <code>
///   cookie   Set-Cookie: pico-web=KEY                                     the service never sees it
///   header   the service's "mcp-session-id: abc" is the client's "abc~KEY"   a value without a key is hashed to an agent
///   address  the client's address is hashed to an agent
/// </code>
/// A gossiped table would grow with the number of clients, and could arrive after a client's second request.
/// </summary>
/// <remarks>A session survives the replacement of all nodes. In return, a client can choose among the agents that it has used before.</remarks>
internal sealed class ClientSession(SessionRule rule, EndpointUpstreams endpoint, IPAddress? client)
{
    private const char Mark = '~';

    private readonly string _name = rule.Name.Length > 0 || rule.IsAddress ? rule.Name : $"pico-{endpoint.EndpointId}";
    private string? _clientsOwn;

    /// <summary>The request's field that names the session; null if the address does.</summary>
    public string? RequestField => rule.IsAddress ? null : rule.IsHeader ? _name : "Cookie";

    /// <summary>The response's field that names it; null for a cookie, which Pico adds.</summary>
    public string? ResponseField => rule.IsHeader ? _name : null;

    /// <summary>The agent that the request asks for; 0 for none.</summary>
    public ulong Wanted { get; private set; } = AgentKeys.OfAddress(rule, endpoint, client);

    /// <summary>The agent that it has got; 0 if that is not known.</summary>
    public ulong Chosen { get; set; }

    /// <summary>Takes one value of <see cref="RequestField"/>, and gives what the service gets of it; null for nothing.</summary>
    public string? Take(string value) => rule.IsHeader ? TakeHeader(value) : TakeCookies(value);

    /// <summary>What the client gets for one value of <see cref="ResponseField"/>.</summary>
    public string WithKey(string value) =>
        Chosen == 0 || value.Length == 0 || value == _clientsOwn ? value : $"{value}{Mark}{AgentKeys.Format(Chosen)}";

    /// <summary>The value of Set-Cookie; null if the client has the right cookie, or needs none.</summary>
    public string? NewCookie(bool isHttps) => rule.IsHeader || rule.IsAddress || Chosen == 0 || Chosen == Wanted
        ? null
        : $"{_name}={AgentKeys.Format(Chosen)}; Path=/; HttpOnly; SameSite=Lax{(isHttps ? "; Secure" : "")}";

    private string TakeHeader(string value)
    {
        if (value.LastIndexOf(Mark) is > 0 and var mark && AgentKeys.Parse(value.AsSpan(mark + 1)) is not 0 and var key)
        {
            Wanted = key;
            return value[..mark];
        }

        _clientsOwn = value;
        Wanted = value.Length == 0 ? 0 : AgentKeys.Choose(endpoint.Upstreams, value);
        return value;
    }

    private string? TakeCookies(string value)
    {
        if (!value.Contains(_name, StringComparison.Ordinal))
            return value;
        List<string> others = [];
        foreach (var cookie in value.Split(';'))
        {
            var pair = cookie.AsSpan().Trim(" \t");
            if (!pair.StartsWith(_name) || pair[_name.Length..] is not ['=', .. var key])
                others.Add(cookie);
            else if (Wanted == 0 || !IsKnown(Wanted)) // another site of the domain may have set one of this name
                Wanted = AgentKeys.Parse(key);
        }

        return others.Count == 0 ? null : string.Join(';', others).Trim(' ');
    }

    private bool IsKnown(ulong key)
    {
        foreach (var upstream in endpoint.Upstreams)
        {
            if (upstream.AgentKey == key)
                return true;
        }

        return false;
    }
}
