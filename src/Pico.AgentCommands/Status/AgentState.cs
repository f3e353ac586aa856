using System.Globalization;
using System.Net;
using System.Text.Json;
using Pico.Agent.Local;
using Pico.Core;

namespace Pico.AgentCommands.Status;

/// <summary>A running agent's status report, formatted for display. Missing fields count as empty.</summary>
internal sealed class AgentState
{
    private readonly List<string> _lines = [];
    private readonly bool _isDraining;
    private readonly List<string> _problems = [];
    private bool _hasUnregistered;
    private bool _hasUnreachable;

    private AgentState(string json, JsonElement status)
    {
        Json = json;
        var tunnels = Items(status, "tunnels");
        IsConnected = tunnels.Length > 0 && Text(status, "failure") is null;
        _isDraining = IsTrue(status, "draining");
        var state = _isDraining ? "stopping"
            : IsConnected ? "connected"
            : $"NOT CONNECTED: {Text(status, "failure") ?? "the first connection attempt is in progress"}";
        Add("agent", $"{Text(status, "name")} ({Text(status, "version")}), {state}");
        foreach (var tunnel in tunnels)
            Add("tunnel", DescribeTunnel(tunnel));
        foreach (var endpoint in Items(status, "endpoints"))
            AddEndpoint(endpoint, tunnels);
        foreach (var id in Items(status, "expired"))
            Add("endpoint", $"{id.GetString()}: access has expired");
        var traffic = status.GetProperty("traffic");
        var (open, made, refused) = (Number(traffic, "activeStreams"), Number(traffic, "acceptedStreams"), Number(traffic, "refusedStreams"));
        Add("traffic", $"connections: {open} open, {made} since startup, {refused} refused");
        Add("", $"bytes: {Number(traffic, "bytesToServices")} to services, {Number(traffic, "bytesFromServices")} from them");
        if (Number(status, "maxBitsPerSecond") is > 0 and var limit)
            Add("", $"limit: {Bandwidth.Format((long)limit)} in each direction");
        foreach (var problem in Items(status, "problems"))
            AddProblem(problem.GetString()!);
        if (status.TryGetProperty("config", out var config) && (Text(config, "file"), Text(config, "digest")) is ({ } file, { } digest))
            Config = new(file, digest);
    }

    /// <summary>The configuration file that the agent loaded; null if it reports none.</summary>
    public LoadedConfig? Config { get; }

    /// <summary>The agent's unmodified response.</summary>
    public string Json { get; }

    /// <summary>True if the agent has a tunnel.</summary>
    public bool IsConnected { get; }

    /// <summary>True if the agent is connected and not draining, and a node has accepted each endpoint.</summary>
    public bool IsRegistered => IsConnected && !_isDraining && !_hasUnregistered;

    /// <summary>True if the agent is connected, is not draining, and has no problem of its own. Its services may be down.</summary>
    public bool IsServing => IsConnected && !_isDraining && _problems.Count == 0;

    /// <summary>True if the agent is registered, each service answers, and it has no other problem.</summary>
    public bool IsWell => IsRegistered && !_hasUnreachable && _problems.Count == 0;

    /// <summary>Asks for the page at <paramref name="path"/>. Throws <see cref="IOException"/> with the reason if no agent answers.</summary>
    public static async Task<AgentState> AskAsync(EndPoint address, string path, CancellationToken cancellationToken)
    {
        var json = await OwnPort.GetAsync(address, path, cancellationToken);
        try
        {
            using var document = JsonDocument.Parse(json);
            return new AgentState(json, document.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new IOException($"the process at {address} is not a Pico agent", e);
        }
    }

    /// <summary>Queries the agent at the status socket <paramref name="path"/>. Returns null if no agent answers.</summary>
    public static async Task<AgentState?> TryAskAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            // On Windows, File.Exists would connect to the named pipe.
            var mayAnswer = OperatingSystem.IsWindows() ? path.Length > 0 : File.Exists(path);
            return mayAnswer ? await AskAsync(StatusSocket.AddressOf(path), "/status", cancellationToken) : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Adds a problem to the printed report, which makes <c>IsWell</c> false.</summary>
    public void AddProblem(string problem)
    {
        _problems.Add(problem);
        Add("PROBLEM", problem);
    }

    /// <summary>Prints a line for the agent, each tunnel and each endpoint.</summary>
    public void Write(TextWriter output)
    {
        foreach (var line in _lines)
            output.WriteLine(line);
    }

    private static string DescribeTunnel(JsonElement tunnel)
    {
        var since = tunnel.GetProperty("since").GetDateTimeOffset().UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        var text = $"to {Text(tunnel, "node")} at {Text(tunnel, "address")} since {since}, round trip {Number(tunnel, "roundTripMs"):0.#} ms";
        var rate = Number(tunnel, "bytesPerSecond") is > 0 and var known ? $", {known * 8 / 1e6:0.#} Mbit/s" : "";
        if (Text(tunnel, "congestionControl") is { } algorithm)
            text += $", {algorithm}{rate}, {Number(tunnel, "retransmissions")} retransmissions";
        if (Number(tunnel, "resumes") is > 0 and var resumes)
            text += $", resumed {resumes} times";
        return text + (IsTrue(tunnel, "resuming") ? ", RESUMING" : "");
    }

    private void AddEndpoint(JsonElement endpoint, JsonElement[] tunnels)
    {
        var id = endpoint.GetProperty("id").GetString()!;
        var refusal = tunnels.Select(tunnel => Text(tunnel.GetProperty("refused"), id)).FirstOrDefault(reason => reason is not null);
        var isHealthy = IsTrue(endpoint, "healthy");
        var isRegistered = endpoint.TryGetProperty("registered", out var count) ? count.GetInt32() > 0 : IsConnected && isHealthy && refusal is null;
        var unreachable = Text(endpoint, "unreachable");
        _hasUnregistered |= !isRegistered;
        _hasUnreachable |= unreachable is not null;

        var state = isRegistered ? "registered"
            : refusal is not null ? $"REFUSED: {refusal}"
            : isHealthy ? "NOT REGISTERED"
            : "WITHDRAWN: its health check is failing";
        var until = Text(endpoint, "until") is { } end ? $" until {end}" : "";
        Add("endpoint", $"{id} → {Text(endpoint, "target")}{until}, {state}");
        if (Items(endpoint, "allow") is [_, ..] rules)
            Add("", $"allows {string.Join(", ", rules.Select(rule => rule.GetString()))}");
        if (unreachable is not null)
            Add("", $"UNREACHABLE: {unreachable}");
    }

    private void Add(string what, string text) => _lines.Add($"{what,-10}{PrintableText.Of(text)}");

    private static JsonElement[] Items(JsonElement parent, string name) => parent.TryGetProperty(name, out var list) ? [.. list.EnumerateArray()] : [];

    private static string? Text(JsonElement parent, string name) => parent.TryGetProperty(name, out var value) ? value.GetString() : null;

    private static double Number(JsonElement parent, string name) => parent.TryGetProperty(name, out var value) ? value.GetDouble() : 0;

    private static bool IsTrue(JsonElement parent, string name) => parent.TryGetProperty(name, out var value) && value.GetBoolean();
}
