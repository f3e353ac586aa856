using Pico.TestSupport.Tls;

namespace Pico.TestSupport.Programs;

/// <summary>nginx with a configuration of the caller's own.</summary>
public sealed class NginxService(TempFolder folder, BackgroundProcess process, int port) : IAsyncDisposable
{
    /// <summary>The port that it listens on.</summary>
    public int Port => port;

    /// <summary>Writes a whole configuration into <paramref name="folder"/>, and returns the command that runs nginx with it.</summary>
    public static string[] Prepare(string folder, string configuration)
    {
        File.WriteAllText(Path.Combine(folder, "nginx.conf"), configuration);
        // -e: the log of the time before the configuration is read; Debian's default may not be writable.
        return [Tool.Nginx.Require(), "-e", "stderr", "-p", folder, "-c", "nginx.conf"];
    }

    /// <summary>Starts nginx; <paramref name="server"/> is the inside of its <c>server</c> block, <paramref name="prepare"/> fills its document root.</summary>
    /// <remarks><paramref name="http"/> goes into its <c>http</c> block.</remarks>
    public static async Task<NginxService> StartAsync(string server, Action<TempFolder>? prepare = null, CertificateFiles? tls = null, string http = "")
    {
        var folder = new TempFolder();
        var port = Ports.Free();
        prepare?.Invoke(folder);
        var ssl = tls is null ? "" : $"ssl; ssl_certificate {tls.Certificate}; ssl_certificate_key {tls.Key}";
        var command = Prepare(folder.Path, $$"""
            daemon off; master_process off; pid nginx.pid; error_log stderr;
            events { worker_connections 2048; }
            http {
              access_log off; root {{folder.Path}}; client_max_body_size 0; server_tokens off; keepalive_requests 1000000;
              client_body_temp_path b; proxy_temp_path p; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
              {{http}}
              server { listen 127.0.0.1:{{port}} {{ssl}}; {{server}} }
            }
            """);
        var process = BackgroundProcess.Start(command[0], command[1..]);
        await process.WaitUntilAsync("nginx listens", () => TcpProbe.Listens(port));
        return new(folder, process, port);
    }

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync();
        folder.Dispose();
    }
}
