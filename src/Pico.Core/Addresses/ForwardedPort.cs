using System.Globalization;
using System.Net;

namespace Pico.Core.Addresses;

/// <summary>One local port of <c>pico forward</c> or of a pod's annotation, and where its connections go.</summary>
/// <param name="Listen">Where it listens; port 0 takes a free one.</param>
/// <param name="EndpointId">The endpoint, or <c>*</c> if clients choose their endpoints at run time.</param>
/// <param name="Destination">The host and port that a proxy endpoint is to connect to; null for none.</param>
public sealed record ForwardedPort(IPEndPoint Listen, string EndpointId, string? Destination = null)
{
    /// <summary>The syntax of a forwarded port, for messages.</summary>
    public const string Form = "PORT=ENDPOINT or PORT=ENDPOINT/HOST:PORT, such as 5432=acme-db or 8443=acme-net/wiki.corp:443";

    /// <summary>The syntax of a destination, for messages.</summary>
    public const string DestinationForm = "a host and a port, such as db.corp:5432, 10.2.0.5:443 or [fd00::5]:443";

    /// <summary>The syntax of a target (an endpoint with an optional destination), for messages.</summary>
    public const string TargetForm = "ENDPOINT or ENDPOINT/HOST:PORT, such as acme-db or acme-net/db.corp:5432";

    /// <summary>The error message for a second <c>PORT=*</c>.</summary>
    public const string OneForAll = "only one wildcard port (PORT=*) can be specified, because it already serves all targets";

    /// <summary>The URL path at which a forwarder with <c>PORT=*</c> returns a target's loopback address. <c>KEY/TARGET</c> follows it.</summary>
    public const string PagePath = "/ports/";

    /// <summary>The environment variable that gives a pod's containers the URL of <see cref="PagePath"/>, including its access key.</summary>
    public const string UrlVariable = "PICO_FORWARD_URL";

    /// <summary>True for <c>PORT=*</c>, which gives each target a loopback address of its own.</summary>
    public bool IsForAll => Target == "*";

    /// <summary>The endpoint, and the destination after a slash.</summary>
    public string Target => Destination is null ? EndpointId : $"{EndpointId}/{Destination}";

    /// <summary>Reads ports in <see cref="Form"/>. Each text may have several, with commas between. Adds a message for each that is wrong.</summary>
    public static IReadOnlyList<ForwardedPort> Parse(IEnumerable<string> texts, ICollection<string> errors)
    {
        ArgumentNullException.ThrowIfNull(errors);
        var ports = new List<ForwardedPort>();
        foreach (var text in texts.SelectMany(text => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)))
        {
            var port = Read(text);
            if ((port is null ? $"expected {Form}" : port.FindProblem()) is { } problem)
                errors.Add($"'{PrintableText.Of(Secrets.Hide(text))}' is not allowed: {problem}");
            else
                ports.Add(port!);
        }

        return ports;
    }

    /// <summary>Creates a port that forwards to <paramref name="target"/>, without validating the target.</summary>
    public static ForwardedPort Of(IPEndPoint listen, string target)
    {
        ArgumentNullException.ThrowIfNull(target);
        return target.Split('/', 2) is [var endpoint, var destination] ? new(listen, endpoint, destination) : new(listen, target);
    }

    /// <summary>Returns a target's canonical form; null if <paramref name="text"/> is not in <see cref="TargetForm"/>.</summary>
    public static string? NormalizeTarget(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var parts = text.Split('/', 2);
        if (!IsLabel(parts[0]))
            return null;
        var endpoint = parts[0].ToLowerInvariant();
        return parts.Length == 1 ? endpoint : Addresses.Destination.Parse(parts[1]) switch
        {
            null or { Port: 0 } => null,
            { IsAbsolute: true } absolute => string.Create(CultureInfo.InvariantCulture, $"{endpoint}/{absolute.Name}.:{absolute.Port}"),
            var destination => $"{endpoint}/{destination}",
        };
    }

    /// <summary>True if <paramref name="text"/> is in <see cref="DestinationForm"/>.</summary>
    public static bool IsDestination(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Addresses.Destination.Parse(text) is { Port: > 0 };
    }

    /// <summary>Formats the port as <c>LISTEN=TARGET</c>.</summary>
    public override string ToString() => $"{Listen}={Target}";

    /// <summary>What is wrong with the endpoint or the destination; null if nothing is.</summary>
    public string? FindProblem()
    {
        if (IsForAll)
            return Listen is LocalhostEndPoint { Port: > 0 }
                ? null
                : "for a wildcard port, addresses are assigned automatically; specify only a port from 1 to 65535, as in 15432=*";
        if (EndpointId.Contains('*', StringComparison.Ordinal))
            return "the wildcard '*' must be used alone, as in 15432=*; each request then names its endpoint and destination";
        if (!IsLabel(EndpointId))
            return "an endpoint ID has 1 to 63 characters from a-z, 0-9 and '-', beginning and ending with a letter or digit; a destination goes after a slash";
        return Destination is null || IsDestination(Destination) ? null : $"a destination must be {DestinationForm}";
    }

    // Duplicates the endpoint ID rule of Pico.Tunnel, which this project does not reference. A test compares the two.
    private static bool IsLabel(string id) =>
        id is [not '-', ..] and [.., not '-'] and { Length: <= 63 } && id.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');

    private static ForwardedPort? Read(string text)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 } local, var target] || ListenPoint.ParseForwarded(local) is not { } listen)
            return null;
        return Of(listen, target);
    }
}
