namespace Pico.TestSupport.Lines;

/// <summary>
/// A customer's site behind NAT, at the end of a long line, in three network namespaces. It needs root, <c>ip</c>, <c>iptables</c> and <c>conntrack</c>.
/// The machine's own network does not change, so any number of lines can have the same addresses.
/// <code>
///   cloud 198.18.0.1 ═══ wire ═══ 198.18.0.2 router with NAT ─── 198.18.1.2 site
/// </code>
/// The router forwards the ports below 10000 to the site, for direct connections. TCP uses CUBIC unless a program chooses otherwise.
/// </summary>
public sealed class Line : IAsyncDisposable
{
    /// <summary>Where the site reaches the cloud.</summary>
    public const string CloudHost = "198.18.0.1";

    /// <summary>Where the cloud reaches the site's forwarded ports, until <see cref="RenumberAsync"/>.</summary>
    public const string PublicHost = "198.18.0.2";

    /// <summary>The kernel's names of two congestion controls.</summary>
    public const string Cubic = "cubic", Bbr = "bbr";

    private readonly NetworkSpace _router;
    private Wire? _wire;
    private int _publicNumber = 2;

    private Line(string name) => (Cloud, _router, Site) = (new($"{name}-cloud"), new($"{name}-router"), new($"{name}-site"));

    /// <summary>Where servers and clients run.</summary>
    public NetworkSpace Cloud { get; }

    /// <summary>Where the agent and its services run.</summary>
    public NetworkSpace Site { get; }

    /// <summary>What lies between them.</summary>
    public Wire Wire => _wire!;

    /// <summary>Makes a line.</summary>
    /// <param name="shape">What it does to packets.</param>
    /// <param name="time">The clock.</param>
    /// <param name="congestionControl">The only one that the kernel allows on the line; null lets programs choose.</param>
    public static async Task<Line> CreateAsync(LineShape shape, TimeProvider time, string? congestionControl = null)
    {
        var line = new Line(await NetworkSpace.NewNameAsync());
        try
        {
            await line.BuildAsync(shape, time, congestionControl is null ? $"congctl {Cubic}" : $"congctl lock {congestionControl}");
            return line;
        }
        catch
        {
            await line.DisposeAsync();
            throw;
        }
    }

    /// <summary>The NAT forgets all connections. It drops their further packets, or answers them with a reset.</summary>
    public Task ForgetAsync(bool resets) => _router.RunAsync($"""
        iptables -R unknown 1 -p tcp -j {(resets ? "REJECT --reject-with tcp-reset" : "DROP")}
        conntrack -F
        """);

    /// <summary>The site gets another public address. Packets to the old one vanish.</summary>
    public Task RenumberAsync() => _router.RunAsync($"""
        iptables -R unknown 1 -p tcp -j DROP
        ip address add 198.18.0.{_publicNumber + 1}/32 dev wan
        ip address delete 198.18.0.{_publicNumber++}/32 dev wan
        conntrack -F
        """);

    public async ValueTask DisposeAsync()
    {
        _wire?.Dispose();
        foreach (var space in new[] { Cloud, _router, Site })
            await space.RemoveAsync();
    }

    private async Task BuildAsync(LineShape shape, TimeProvider time, string congestion)
    {
        foreach (var space in new[] { Cloud, _router, Site })
            await space.AddAsync();
        _wire = new(Cloud.Within(() => Libc.OpenTun("wan")), _router.Within(() => Libc.OpenTun("wan")), shape, time);

        // The devices' queues are long, so that only the wire drops packets.
        await _router.RunAsync($"""
            ip link add lan type veth peer name lan netns {Site.Name}
            ip address add 198.18.1.1/24 dev lan
            ip address add {PublicHost}/32 dev wan
            ip link set lo up
            ip link set lan up
            ip link set wan txqueuelen 10000 up
            ip route add {CloudHost} dev wan
            ip route add blackhole default
            echo 1 > /proc/sys/net/ipv4/ip_forward
            iptables -t nat -A POSTROUTING -o wan -j MASQUERADE
            iptables -t nat -A PREROUTING -i wan -p tcp --dport 1:9999 -j DNAT --to-destination 198.18.1.2
            iptables -N unknown
            iptables -A unknown -p tcp -j DROP
            iptables -A INPUT -j unknown
            iptables -A FORWARD -m conntrack --ctstate INVALID -j unknown
            echo 0 > /proc/sys/net/netfilter/nf_conntrack_tcp_loose
            echo 1 > /proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal
            """);

        // No connection learns from an earlier one.
        const string Host = "ip link set lo up; echo 1 > /proc/sys/net/ipv4/tcp_no_metrics_save";
        await Cloud.RunAsync($"""
            {Host}
            ip address add {CloudHost}/32 dev wan
            ip link set wan txqueuelen 10000 up
            ip route add 198.18.0.0/24 dev wan {congestion}
            """);
        await Site.RunAsync($"""
            {Host}
            ip address add 198.18.1.2/24 dev lan
            ip link set lan up
            ip route add {CloudHost} via 198.18.1.1 {congestion}
            """);
    }
}
