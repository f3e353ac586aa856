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
        using var reader = new StreamReader(stream);
        var requestLine = await reader.ReadLineAsync();
        while (await reader.ReadLineAsync() is { Length: > 0 })
        {
        }

        var answer = Answer;
        if (requestLine is null || !_targets.Writer.TryWrite(requestLine.Split(' ')[1]) || answer == "silent")
            return;
        var body = Page(answer).GetRawText();
        if (answer == "dark")
            await reader.ReadToEndAsync();
        else
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
    }
}
