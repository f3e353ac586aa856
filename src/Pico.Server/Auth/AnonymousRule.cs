using System.Net;
using Pico.Core;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Node;

namespace Pico.Server.Auth;

/// <summary>
/// Says whom a port serves without a credential: this host, private networks, and those of <c>PORT.allow-unauthenticated-from</c>.
/// The upstream port, the admin port, <c>forward</c> and dedicated ports all ask it. Thread-safe.
/// </summary>
internal sealed class AnonymousRule
{
    private static readonly IPNetwork[] Everybody = [IPNetwork.Parse("0.0.0.0/0"), IPNetwork.Parse("::/0")];

    private readonly IPNetwork[] _allowed;
    private readonly LocalNetworks _local;

    /// <summary>Creates the rule of <paramref name="port"/>, such as <c>upstream</c>. <paramref name="allowed"/> must be valid networks.</summary>
    public AnonymousRule(string port, IReadOnlyList<string> allowed, LocalNetworks local)
    {
        Option = OptionOf(port);
        _allowed = [.. allowed.Select(static text => Parse(text) ?? throw new FormatException($"'{text}' is not a valid network."))];
        _local = local;
        AdmitsAll = Array.TrueForAll(Everybody, _allowed.Contains);
    }

    /// <summary>The name of the option that adds networks.</summary>
    public string Option { get; }

    /// <summary>True if that option lists every address.</summary>
    public bool AdmitsAll { get; }

    /// <summary>True if that option lists any network.</summary>
    public bool AddsNetworks => _allowed.Length > 0;

    /// <summary>Defines that option for <paramref name="port"/>. <paramref name="what"/> completes "Networks that may".</summary>
    public static OptionSet<T> Define<T>(string port, string what, Func<T, IReadOnlyList<string>> get, Action<T, IReadOnlyList<string>> set)
        where T : class, new()
    {
        // A mistyped network, such as 203.0.113.7/3, would admit strangers.
        var network = OptionTypes.Matching(
            "network", "a network without host bits, such as 203.0.113.0/24 or 2001:db8::/32, or one address", static text => Parse(text) is not null);
        return new OptionSet<T>().Add(
            OptionOf(port), OptionTypes.List(network), get, set,
            $"Networks that may {what} without a credential, besides this host and private networks. 0.0.0.0/0,::/0 allows everyone.");
    }

    /// <summary>True if a client from <paramref name="origin"/> needs no credential. Allocates nothing for private addresses.</summary>
    public bool Admits(in ClientOrigin origin) => AdmitsAll || origin.Passes(this, static (rule, address) => rule.Admits(address));

    private static string OptionOf(string port) => $"{port}.allow-unauthenticated-from";

    private static IPNetwork? Parse(string text) => IpNetworks.TryParse(text, out var network, out var doubt) && doubt is null ? network : null;

    private bool Admits(IPAddress? address)
    {
        if (address is null)
            return false;
        return LocalNetworks.IsPrivate(address) || IpNetworks.Contains(_allowed, address) || _local.IsThisHost(address);
    }
}
