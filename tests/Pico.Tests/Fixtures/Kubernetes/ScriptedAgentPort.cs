using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>The own port of the agents of the endpoint orders, which gives the answer that the test names.</summary>
internal sealed class ScriptedAgentPort : IDisposable
{
    private readonly TestService _service;
    private readonly Channel<string> _targets = Channel.CreateUnbounded<string>();

    public ScriptedAgentPort() => _service = new() { Serve = ServeAsync };

    public int Port => _service.Port;

    /// <summary>One of the answers of <see cref="Page"/>, or <c>silent</c> to close the connection, or <c>dark</c> to keep it open without an answer.</summary>
    public string Answer { get; set; } = "ok";

    /// <summary>The page of an agent that is <c>ok</c>, <c>unhealthy</c>, still <c>dialing</c>, or <c>cut</c> off with a tunnel that may resume.</summary>
    public static JsonElement Page(string answer) => JsonSerializer.SerializeToElement(new
    {
        tunnels = answer == "dialing" ? [] : new[] { new { registered = 1, refused = new { } } },
        failure = answer == "cut" ? "connection reset" : null,
        endpoints = new[] { new { id = "orders", target = "http://localhost:8080", healthy = answer != "unhealthy" } },
    });

    /// <summary>Reads a request's head, and gives its target.</summary>
    public static async Task<string> ReadTargetAsync(Stream stream)
    {
        using var reader = new StreamReader(stream, leaveOpen: true);
        var lines = new List<string>();
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
            lines.Add(line);
        return lines.Count > 0 ? lines[0].Split(' ')[1] : "";
    }

    /// <summary>Waits for the next request, and gives its target.</summary>
    public async Task<string> NextRequestAsync()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30), PacedClock.Shared);
        return await _targets.Reader.ReadAsync(deadline.Token);
    }

    public void Dispose() => _service.Dispose();

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        var target = await ReadTargetAsync(stream);
        var answer = Answer;
        var body = Page(answer).GetRawText();
        _targets.Writer.TryWrite(target);
        if (answer == "dark")
            await stream.CopyToAsync(Stream.Null);
        else if (answer != "silent")
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
    }
}
