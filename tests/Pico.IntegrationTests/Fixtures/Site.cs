namespace Pico.IntegrationTests.Fixtures;

/// <summary>
/// A network of its own, with its own host names: a vendor's or a customer's. It has no link to this machine's network,
/// so nothing in it reaches an address that the test has not made. It needs root, and goes with its programs.
/// </summary>
internal sealed class Site : IAsyncDisposable
{
    private static readonly Tool Unshare = new("unshare", "util-linux");
    private static readonly Tool Nsenter = new("nsenter", "util-linux");

    private readonly List<BackgroundProcess> _programs = [];
    private string _holder = "";
    private int _links;

    private Site()
    {
    }

    /// <summary>Where its programs run.</summary>
    public TempFolder Folder { get; } = new();

    /// <summary>Put this before a command to run it at this site.</summary>
    public string[] Launcher => [Nsenter.Require(), .. Enter([])];

    /// <summary>Makes a site whose machine has <paramref name="addresses"/>, and the lines <paramref name="hosts"/> in its hosts file.</summary>
    public static async Task<Site> CreateAsync(string hosts = "", params string[] addresses)
    {
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may make network namespaces.");
        var site = new Site();
        var file = site.Folder.Write("hosts", $"127.0.0.1 localhost\n{hosts}\n");
        var script = $"set -e; ip link set lo up; mount --bind {file} /etc/hosts; "
            + string.Concat(addresses.Select(address => $"ip address add {address}/32 dev lo; ")) + "echo $$ is ready; exec sleep infinity";
        var holder = BackgroundProcess.Start(Unshare.Require(), ["--net", "--mount", Tool.Bash.Require(), "-c", script]);
        site._programs.Add(holder);
        await holder.WaitForLogAsync(" is ready");
        site._holder = holder.Log.Split(' ')[0];
        return site;
    }

    /// <summary>Gives <paramref name="customer"/> a line to this site, and returns this site's address on it.</summary>
    public async Task<string> ConnectAsync(Site customer)
    {
        var (name, network) = ($"line{++_links}", $"198.18.{_links}");
        (await RunAsync($"ip link add {name} type veth peer name up0 netns {customer._holder}")).Succeeded();
        (await RunAsync($"ip address add {network}.1/24 dev {name} && ip link set {name} up")).Succeeded();
        (await customer.RunAsync($"ip address add {network}.2/24 dev up0 && ip link set up0 up")).Succeeded();
        return $"{network}.1";
    }

    /// <summary>Starts a program that stays, and waits until it has said <paramref name="ready"/>.</summary>
    public async Task<BackgroundProcess> StartAsync(string ready, params IEnumerable<string> command)
    {
        var program = BackgroundProcess.Start(Nsenter.Require(), Enter(command));
        _programs.Add(program);
        await program.WaitUntilAsync(
            $"it says '{ready}'", _ => Task.FromResult(program.Log.Contains(ready, StringComparison.Ordinal)), BackgroundProcess.StartPatience);
        return program;
    }

    /// <summary>Starts a server with the records <paramref name="customers"/>, and waits until its endpoints' <paramref name="ports"/> are open.</summary>
    public async Task StartServerAsync(string customers, params (string Endpoint, int Port)[] ports)
    {
        var own = string.Join(',', ports.Select(port => $"{port.Endpoint}=127.0.0.1:{port.Port}"));
        var file = Folder.Write("customers.yaml", customers);
        var server = await StartAsync(
            "", [.. PicoProgram.Pico, "server", "--cluster.bind-addr", "127.0.0.1:0", "--upstream.auth.customers-file", file, "--proxy.ports", own]);
        const string IsReady = "curl --silent --fail --noproxy '*' localhost:8003/ready";
        await server.WaitUntilAsync("the server is ready", async _ => (await RunAsync(IsReady)).ExitCode == 0, BackgroundProcess.StartPatience);

        // A port without an agent listens only for a moment, which a poll could miss.
        foreach (var port in ports)
            await server.WaitForLogAsync($"Opened port {port.Port} ");
    }

    /// <summary>Starts an agent, and waits until it is registered. Its log has the connection log.</summary>
    /// <param name="yaml">The configuration file.</param>
    /// <param name="variables">Environment variables, each as NAME=VALUE.</param>
    public Task<BackgroundProcess> StartAgentAsync(string yaml, params string[] variables) => StartAsync(
        "Registered ",
        [.. variables, .. PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico, "agent", "--config", Folder.Write("agent.yaml", yaml)]);

    /// <summary>Runs shell commands to their end.</summary>
    public Task<CommandResult> RunAsync(string commands) =>
        new Command(Nsenter, Enter([Tool.Bash.Require(), "-c", commands])) { Timeout = TimeSpan.FromMinutes(3) }.RunAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (var program in _programs)
            await program.DisposeAsync();
        Folder.Dispose();
    }

    // The machine's proxy is not in this network, and its exceptions would let curl go around an endpoint.
    private string[] Enter(IEnumerable<string> command) =>
    [
        "--target", _holder, "--net", "--mount", "env", "--chdir", Folder.Path,
        .. new[] { "http_proxy", "https_proxy", "all_proxy", "no_proxy" }.SelectMany(name => new[] { "-u", name, "-u", name.ToUpperInvariant() }),
        .. command,
    ];
}
