using System.Diagnostics.CodeAnalysis;

namespace Pico.Core.Endpoints;

/// <summary>
/// What the owner of an endpoint asks of every node. Endpoint specs, files, annotations and PicoEndpoints all set it by <see cref="TrySet"/>.
/// Agents and nodes pass it on as text, such as <c>session=cookie&amp;idle-timeout=30m</c>.
/// </summary>
public sealed record EndpointPolicy
{
    /// <summary>As <see cref="Host"/> or <see cref="Origin"/>: the address that the agent connects to. <see cref="At"/> puts that in.</summary>
    public const string Local = "local";

    /// <summary>The greatest length of the text: it must fit into one value of the gossip.</summary>
    public const int MaxLength = 750;

    /// <summary>The longest time-out, other than none.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromHours(24);

    // Stands for session=address in Encode, as the protocol spells it.
    private const string AddressAffinity = "affinity=address";

    /// <summary>Asks for nothing: the options of the servers hold.</summary>
    public static EndpointPolicy None { get; } = new();

    /// <summary>The names of the settings.</summary>
    public static IReadOnlyList<string> Names { get; } = Array.ConvertAll(SettingTable.All, s => s.Name);

    /// <summary>The <c>Host</c> that the service gets. Null: the client's.</summary>
    public string? Host { get; init; }

    /// <summary>The <c>Origin</c> that the service gets from the endpoint's own pages. Null: the client's.</summary>
    public string? Origin { get; init; }

    /// <summary>True if the service gets <c>X-Forwarded-For</c>, but no forwarded host, port or protocol.</summary>
    public bool ForwardsOnlyAddress { get; init; }

    /// <summary>How a client is kept at one agent. Null: each request goes to any.</summary>
    public SessionRule? Session { get; init; }

    /// <summary>How long the service may take to begin a response; zero: no limit. Null: what the server allows.</summary>
    public TimeSpan? ResponseTimeout { get; init; }

    /// <summary>How long a body, an upgraded connection or a TCP stream may be silent; zero: no limit. Null: what the server allows.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    /// <summary>How many requests and connections the clients of one node may have at once. Null: what the server allows.</summary>
    public int? MaxStreams { get; init; }

    /// <summary>Who may come in.</summary>
    public AccessRule Access { get; init; } = AccessRule.OfPort;

    /// <summary>
    /// True if only the endpoint's own ports lead to it, and clients' tokens that name it in full. It is no setting and no part of the text:
    /// nodes decide it for the registrations of customers.
    /// </summary>
    public bool IsPrivate { get; init; }

    /// <summary>
    /// True if its PicoEndpoint has <c>access.clients</c>, or recently had. Unlike <see cref="IsPrivate"/>, this does not reserve the ID against
    /// the agents of pods. It is no setting and no part of the text.
    /// </summary>
    public bool HasClients { get; init; }

    /// <summary>True if it appears not to exist, except at its own ports and to clients that name it in full or are listed for it.</summary>
    public bool IsHidden => IsPrivate || HasClients;

    /// <summary>
    /// True if nothing leads to it at this node, since its customer is suspended or its entry is wrong. It is no setting and no part of the text.
    /// </summary>
    public bool IsClosed { get; init; }

    /// <summary>True if the access rule or the session depends on the client's address.</summary>
    public bool NeedsClientAddress => Access.Networks is not null || Session is { IsAddress: true };

    /// <summary>The settings that are set, as <see cref="TrySet"/> takes them.</summary>
    public IEnumerable<(string Name, string Value)> Values =>
        SettingTable.All.Select(s => (s.Name, Value: s.Get(this) ?? "")).Where(s => s.Value.Length > 0);

    /// <summary>Reads what <see cref="Encode"/> or <see cref="ToString"/> wrote. Settings of later versions are skipped; a wrong value is an error.</summary>
    public static bool TryParse(string text, out EndpointPolicy policy, [NotNullWhen(false)] out string? error)
    {
        ArgumentNullException.ThrowIfNull(text);
        (policy, error) = (None, null);
        foreach (var setting in text.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (setting == AddressAffinity)
                policy = policy with { Session = SessionRule.Address };
            if (setting.Split('=', 2) is var parts && Names.Contains(parts[0]) && !policy.TrySet(parts[0], parts is [_, var value] ? value : "", out policy, out error))
                return false;
        }

        return true;
    }

    /// <summary>Gives this policy with one more setting, which is one of <see cref="Names"/>; or unchanged, and what is wrong with the value.</summary>
    public bool TrySet(string name, string value, out EndpointPolicy policy, [NotNullWhen(false)] out string? error)
    {
        ArgumentNullException.ThrowIfNull(value);
        var setting = Array.Find(SettingTable.All, s => s.Name == name) ?? throw new ArgumentOutOfRangeException(nameof(name), name, null);
        var changed = value.Length > MaxLength ? null : setting.Set(this, value.Trim());
        policy = changed ?? this;
        error = changed is not null ? null
            : value.Length > MaxLength ? $"{name} has {value.Length} characters: the maximum is {MaxLength}"
            : name == "access" && AccessRule.FindMistypedNetwork(value) is { } doubt ? $"{name} is \"{value}\": {doubt}. The rule accepts {setting.Expected}"
            : $"{name} is \"{value}\": expected {setting.Expected}";
        return error is null;
    }

    /// <summary>What holds while this agent's policy and <paramref name="other"/> differ: the strictest access and limit, and the longest time-out.</summary>
    public EndpointPolicy Merge(EndpointPolicy other, UsualTimeouts usual)
    {
        ArgumentNullException.ThrowIfNull(other);
        var hidden = this with { IsPrivate = IsPrivate || other.IsPrivate, HasClients = HasClients || other.HasClients };
        return SettingTable.All.Aggregate(hidden, (merged, setting) => setting.Merge(merged, other, usual));
    }

    /// <summary>
    /// What holds if a resource has <paramref name="declared"/> beside this policy: its settings win, but it loosens no limit or access rule.
    /// </summary>
    public EndpointPolicy Under(EndpointPolicy declared)
    {
        ArgumentNullException.ThrowIfNull(declared);
        var hidden = declared.HasClients ? this with { HasClients = true } : this;
        return SettingTable.All.Aggregate(hidden, (merged, setting) => setting.Override(merged, declared));
    }

    /// <summary>Replaces <see cref="Local"/> by the service's address. <c>host=local</c> sets the origin too, unless that is set.</summary>
    /// <param name="authority">The service's host and port, such as <c>localhost:5173</c>.</param>
    /// <param name="usesTls">The agent speaks TLS to it.</param>
    public EndpointPolicy At(string authority, bool usesTls)
    {
        ArgumentNullException.ThrowIfNull(authority);
        if (Host != Local && Origin != Local)
            return this;
        var address = new Uri($"{(usesTls ? "https" : "http")}://{authority}");
        var host = (address.HostNameType == UriHostNameType.Dns ? address.IdnHost : address.Host) + (address.IsDefaultPort ? "" : $":{address.Port}");
        return this with { Host = Host == Local ? host : Host, Origin = Origin is null or Local ? $"{address.Scheme}://{host}" : Origin };
    }

    /// <summary>Says what is wrong with the settings together, after <see cref="At"/>; null if nothing is.</summary>
    /// <param name="isHttp">The service speaks HTTP, of any version.</param>
    public string? Check(bool isHttp)
    {
        if (!isHttp && SettingTable.All.Select(setting => setting.RefuseForTcp(this)).FirstOrDefault(misfit => misfit is not null) is { } first)
            return first;
        return EncodeValues().Length is > MaxLength and var length
            ? $"the settings total {length} characters: the maximum is {MaxLength}, so use fewer, wider networks"
            : null;
    }

    /// <summary>As <see cref="TryParse"/> reads it, and as the settings of an endpoint spec; empty for <see cref="None"/>. No value needs escaping.</summary>
    public override string ToString() => string.Join('&', Values.Select(s => $"{s.Name}={s.Value}"));

    /// <summary>The text that agents and nodes send to each other.</summary>
    public string Encode()
    {
        // Networks with host bits follow once more as they were written, so that the node can warn. That changes no rule.
        var text = EncodeValues();
        var withWritten = text + string.Concat(Access.WithHostBits.Distinct().Select(network => $"&access={network}"));
        return withWritten.Length <= MaxLength ? withWritten : text;
    }

    private string EncodeValues() => string.Join('&', Values.Select(s => s is ("session", "address") ? AddressAffinity : $"{s.Name}={s.Value}"));
}
