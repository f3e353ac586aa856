using System.Text.Json;
using Microsoft.Extensions.Logging;
using Pico.Core.Files;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Ports;

namespace Pico.Server.Hosting.Ports;

/// <summary>Keeps the ports of <c>proxy.ports-file</c> open. A file with a mistake changes nothing. Entries that stay the same keep their connections.</summary>
internal sealed partial class PortsFile(EndpointPorts ports, ProxyOptions options, NodeLifecycle lifecycle, TimeProvider time, ILogger<PortsFile> logger)
{
    private const string Key = "proxy.ports-file";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(750);

    private readonly WatchedFile _file = new(options.PortsFile, time) { IsEmptyWhenRemoved = true };
    private readonly Dictionary<PortOptions, EndpointPort> _open = [];
    private byte[] _parsed = [];
    private string? _parseError;
    private IReadOnlyList<PortOptions> _wanted = [];
    private volatile string? _error;

    /// <summary>Why the file's content is not in force; null if it is.</summary>
    public string? Error => _error;

    /// <summary>Reads the file for the first time, if there is one. Throws <see cref="ServerStartException"/> if it is wrong.</summary>
    public void Load()
    {
        if (options.PortsFile.Length > 0 && (TryRead(out _parsed) ?? TryParse(_parsed)) is { } error)
            throw new ServerStartException($"{Key} ({options.PortsFile}): {error}") { IsMisconfigured = true };
    }

    /// <summary>Opens the ports that were loaded, and follows the file.</summary>
    public void Start()
    {
        if (options.PortsFile.Length == 0)
            return;
        Apply();
        lifecycle.Stopped.Register(new FileWatcher(PollInterval, time, Poll).Dispose);
    }

    private void Poll()
    {
        var error = TryRead(out var content);
        if (error is null && content != _parsed && !_file.IsUnfinished)
        {
            (_parsed, _parseError) = (content, TryParse(content));
            Apply();
        }

        error ??= content == _parsed ? _parseError : _error;
        if (error is not null && error != _error)
            LogNotApplied(options.PortsFile, error);
        _error = error;
    }

    private string? TryRead(out byte[] content)
    {
        try
        {
            content = _file.Read();
            return null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            content = [];
            return exception.Message;
        }
    }

    private string? TryParse(byte[] content)
    {
        try
        {
            return Parse(content);
        }
        catch (Exception exception)
        {
            // A fault of a parser must not end a running server.
            return $"internal error: {exception.GetType().Name}: {exception.Message}";
        }
    }

    private string? Parse(byte[] content)
    {
        var errors = new List<string>();
        var wanted = PortSpecs.Parse([Unwrap(options.ReadPortsFile(InputFile.Decode(content), errors))], errors);
        errors.AddRange(PortRules.Check(wanted, Key, options).Select(e => $"'{e.Value}' is not valid; expected {e.Allowed}"));
        if (errors.Count > 0)
            return string.Join(". ", errors.Take(10));
        _wanted = wanted;
        return null;
    }

    // People copy the ports from the options file, with the keys above them. An endpoint of such a name has an address or `listen`.
    private static string Unwrap(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var entries = document.RootElement;
            foreach (var key in (string[])["proxy", "ports"])
            {
                var isAlone = entries.ValueKind == JsonValueKind.Object && entries.GetPropertyCount() == 1;
                if (isAlone && entries.TryGetProperty(key, out var inner) && inner.ValueKind == JsonValueKind.Object && !inner.TryGetProperty("listen", out _))
                    entries = inner;
            }

            return entries.GetRawText();
        }
        catch (JsonException)
        {
            return json; // PortSpecs reads other forms, or says what is wrong
        }
    }

    private void Apply()
    {
        foreach (var gone in _open.Keys.Except(_wanted).ToArray())
        {
            ports.Remove(_open[gone]);
            _open.Remove(gone);
        }

        foreach (var port in _wanted.Where(p => !_open.ContainsKey(p)))
            _open.Add(port, ports.Add(port, Key));
    }

    [LoggerMessage(2034, LogLevel.Warning, "proxy.ports-file ({File}) cannot be used; keeping the previous ports: {Reason}")]
    private partial void LogNotApplied(string file, string reason);
}
