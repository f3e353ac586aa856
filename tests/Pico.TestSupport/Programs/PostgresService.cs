using Pico.TestSupport.Tls;

namespace Pico.TestSupport.Programs;

/// <summary>How PostgreSQL is set up.</summary>
public sealed record PostgresOptions
{
    /// <summary>The port that it listens on.</summary>
    public int Port { get; init; } = Ports.Free();

    /// <summary>Its certificate; null for no TLS.</summary>
    public CertificateFiles? Tls { get; init; }

    /// <summary>The password of the user <c>postgres</c>, who then also needs TLS; null to trust every local client.</summary>
    public string? Password { get; init; }

    /// <summary>The database's encoding.</summary>
    public string Encoding { get; init; } = "UTF8";

    /// <summary>Further settings, each as <c>name=value</c>.</summary>
    public string[] Settings { get; init; } = ["shared_buffers=16MB"];

    /// <summary>The command that runs the server, such as one that enters a network namespace.</summary>
    public string[] Launcher { get; init; } = [];
}

/// <summary>PostgreSQL with an empty database. It runs as <see cref="PlainUser"/>.</summary>
public sealed class PostgresService(TempFolder folder, BackgroundProcess process, int port) : IAsyncDisposable
{
    /// <summary>On SIGQUIT, PostgreSQL ends its children at once, and leaves no shared memory behind.</summary>
    private const int Sigquit = 3;

    /// <summary>The process itself.</summary>
    public BackgroundProcess Process => process;

    /// <summary>The port that it listens on.</summary>
    public int Port => port;

    /// <summary>One of PostgreSQL's programs. Debian's <c>psql</c> in the PATH is a Perl script, which takes longer to start.</summary>
    public static Tool Program(string name)
    {
        const string Versions = "/usr/lib/postgresql";
        var versions = Directory.Exists(Versions) ? Directory.GetDirectories(Versions) : [];
        var paths = versions.OrderDescending(StringComparer.Ordinal).Select(version => Path.Combine(version, "bin", name));
        return new(paths.FirstOrDefault(File.Exists) ?? name, "postgresql");
    }

    /// <summary>Makes the database, and waits until the server accepts connections.</summary>
    public static async Task<PostgresService> StartAsync(PostgresOptions? options = null)
    {
        options ??= new();
        var server = Program("postgres").Require();
        var folder = new TempFolder();
        string[] settings = ["listen_addresses=127.0.0.1", $"port={options.Port}", "unix_socket_directories=", "fsync=off", .. options.Settings];
        if (options.Tls is var (certificate, key))
        {
            File.Copy(certificate, folder.File("tls.crt"));
            File.Copy(key, folder.File("tls.key"));
            settings = [.. settings, "ssl=on", $"ssl_cert_file={folder.File("tls.crt")}", $"ssl_key_file={folder.File("tls.key")}"];
        }

        string[] login = ["--auth=trust"];
        if (options.Password is { } password)
        {
            login = ["--auth=scram-sha-256", $"--pwfile={folder.Write("password", password)}"];
            settings = [.. settings, $"hba_file={folder.Write("hba.conf", "hostssl all all all scram-sha-256\n")}"];
        }

        var data = folder.File("data");
        await PlainUser.GiveAsync(folder.Path);
        await PlainUser.RunAsync(Program("initdb"), ["-D", data, "-U", "postgres", "-E", options.Encoding, "--no-sync", "--locale=C", .. login]);
        string[] command = [.. options.Launcher, .. PlainUser.Launcher, server, "-D", data, .. settings.Select(setting => $"--{setting}")];
        var process = BackgroundProcess.StartDaemon("postgres", command, stopSignal: Sigquit);
        await process.WaitForLogAsync("ready to accept connections");
        return new(folder, process, options.Port);
    }

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync();
        folder.Dispose();
    }
}
