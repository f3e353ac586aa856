using System.Net;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>An HTTP proxy that wants a user and password: Tinyproxy.</summary>
internal sealed class TinyProxyService : IAsyncDisposable
{
    public const string User = "clerk";
    public const string Password = "geheim-7391";

    private readonly TempFolder _folder;
    private readonly BackgroundProcess _process;
    private readonly IPEndPoint _address;

    private TinyProxyService(TempFolder folder, BackgroundProcess process, IPEndPoint address) => (_folder, _process, _address) = (folder, process, address);

    public int Port => _address.Port;

    /// <summary>Its URL with the credentials in it.</summary>
    public string Url => $"http://{User}:{Password}@{_address}";

    /// <summary>What it did.</summary>
    public string Log => _process.Log;

    /// <summary>Starts it on loopback. With <paramref name="address"/>, it also listens there, and <see cref="Url"/> names that.</summary>
    public static async Task<TinyProxyService> StartAsync(IPAddress? address = null)
    {
        var program = Tool.TinyProxy.Require();
        var folder = new TempFolder();
        var port = Ports.Free();
        var listen = address is null ? "" : $"Listen {address}\n";
        var configuration = folder.Write(
            "tinyproxy.conf", $"Port {port}\n{listen}Listen 127.0.0.1\nTimeout 600\nMaxClients 50\nBasicAuth {User} {Password}\nLogLevel Connect\n");
        var process = BackgroundProcess.Start(program, ["-d", "-c", configuration]);
        await process.WaitUntilAsync("Tinyproxy listens", () => TcpProbe.Listens(port));
        return new(folder, process, new(address ?? IPAddress.Loopback, port));
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Dispose();
    }
}
