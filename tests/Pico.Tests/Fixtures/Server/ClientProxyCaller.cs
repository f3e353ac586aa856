using System.Globalization;
using System.Text;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A client of SOCKS5 and CONNECT that shows every byte. Text is Latin-1.</summary>
internal sealed class ClientProxyCaller(Stream stream) : IAsyncDisposable
{
    public const string Socks = "SOCKS5", Connect = "CONNECT";

    /// <summary>What <see cref="AskAsync"/> gives for a connection that is open.</summary>
    public const string Open = "open";

    /// <summary>What it gives for a login that is refused.</summary>
    public const string LoginRefused = "login refused";

    public static TheoryData<string> Protocols => [Socks, Connect];

    public Stream Stream => stream;

    /// <summary>All that the client proxy has answered.</summary>
    public string Heard { get; private set; } = "";

    public static string Greeting => "\u0005\u0002\u0000\u0002";

    public static string Login(string user, string password) => $"\u0001{(char)user.Length}{user}{(char)password.Length}{password}";

    public static string Request(string target)
    {
        var (host, port) = (target[..target.LastIndexOf(':')], int.Parse(target[(target.LastIndexOf(':') + 1)..], CultureInfo.InvariantCulture));
        return $"\u0005\u0001\u0000\u0003{(char)host.Length}{host}{(char)(port >> 8)}{(char)(port & 0xFF)}";
    }

    public static string Basic(string user, string password) =>
        $"Proxy-Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))}\r\n";

    public static string Head(string user, string password, string target) => $"CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{Basic(user, password)}\r\n";

    /// <summary>Logs in and asks. It gives <see cref="Open"/>, <see cref="LoginRefused"/>, or else the code of SOCKS5's reply or the status of HTTP.</summary>
    public async Task<string> AskAsync(string protocol, string user, string password, string target)
    {
        if (protocol == Socks)
            return await LogInAsync(user, password) ? await RequestAsync(target) : LoginRefused;
        await SendAsync(Head(user, password, target));
        return await ReadStatusAsync();
    }

    /// <summary>The first two steps of SOCKS5.</summary>
    public async Task<bool> LogInAsync(string user, string password)
    {
        await SendAsync(Greeting);
        Assert.Equal("\u0005\u0002", await ReadAsync(2));
        await SendAsync(Login(user, password));
        return await ReadAsync(2) == "\u0001\u0000";
    }

    /// <summary>The last step of SOCKS5.</summary>
    public async Task<string> RequestAsync(string target)
    {
        await SendAsync(Request(target));
        return (int)(await ReadAsync(10))[1] is not 0 and var code ? $"{code}" : Open;
    }

    /// <summary>Reads the head of an answer of HTTP.</summary>
    public async Task<string> ReadHeadAsync()
    {
        var head = "";
        while (!head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
            head += await ReadAsync(1);
        return head;
    }

    /// <summary>Reads such a head, and gives <see cref="Open"/>, <see cref="LoginRefused"/> or its status.</summary>
    public async Task<string> ReadStatusAsync() => (await ReadHeadAsync()).Split(' ')[1] switch
    {
        "200" => Open,
        "407" => LoginRefused,
        var status => status,
    };

    public async Task SendAsync(string text) => await stream.WriteAsync(Encoding.Latin1.GetBytes(text), Stop);

    public async Task<string> ReadAsync(int count)
    {
        var bytes = new byte[count];
        await stream.ReadExactlyAsync(bytes, Stop);
        Heard += Encoding.Latin1.GetString(bytes);
        return Heard[^count..];
    }

    /// <summary>Reads until the client proxy closes, and gives all that it has answered.</summary>
    public async Task<string> ReadToEndAsync()
    {
        using var rest = new MemoryStream();
        await stream.CopyToAsync(rest, Stop);
        return Heard += Encoding.Latin1.GetString(rest.ToArray());
    }

    public ValueTask DisposeAsync() => stream.DisposeAsync();
}
