using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Pico.IntegrationTests.Windows;

/// <summary>
/// What Wine cannot show: Windows's certificate checks, its key store and its rights. They install a service and add a user,
/// so they are for a machine that is thrown away, as an administrator: <c>PICO_TEST_KINDS=windows</c> and <c>-trait Runs=OnWindows</c>.
/// </summary>
[Trait("Runs", "OnWindows")]
[SupportedOSPlatform("windows")]
public sealed class OnWindowsTests : IDisposable
{
    private const int AccessDenied = 5;

    private static readonly string ProgramData = Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData);

    private readonly TempFolder _folder = new();
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly string _name = $"t{Guid.NewGuid():N}"[..12];
    private readonly Tool _agent;

    public OnWindowsTests()
    {
        Assert.SkipUnless(OperatingSystem.IsWindows(), "This needs Windows itself.");
        _agent = new(WindowsProgram.CopyTo(_folder.Path), "");
        _listener.Start();
    }

    private string Server => $"wss://localhost:{((IPEndPoint)_listener.LocalEndpoint).Port}";

    private string Installed => Path.Combine(ProgramData, $"pico-agent-{_name}");

    public void Dispose()
    {
        _listener.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Server_OfAnUnknownAuthority_IsRefused_AndGetsNoSecret(bool hasCaFile)
    {
        using var server = SelfSigned.Make("localhost", _folder.Path);
        using var other = SelfSigned.Make("other", _folder.Path);
        string[] trust = hasCaFile ? ["--server-tls.ca-file", _folder.File("other.pem")] : [];
        var accepting = AcceptAsync(server);

        var result = await Command.RunAsync(_agent, ["check", "web/1", "--server", Server, "--token", "secret", .. trust]);

        Assert.Matches("FAILED +TLS .*its certificate is not trusted", result.Text);
        Assert.Equal("", (await accepting).Request);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ClientCertificate_OfTheService_IsShownToTheServer(bool isFolderRestricted)
    {
        Directory.CreateDirectory(Installed);
        if (isFolderRestricted)
            (await RunSystemAsync("icacls", Installed, "/inheritance:r", "/grant", "*S-1-5-32-544:(OI)(CI)F")).Succeeded();
        using var server = SelfSigned.Make("localhost", Installed);
        using var client = SelfSigned.Make("client", Installed);
        var accepting = AcceptAsync(server);
        var tls = $@"server-tls: {{ca-file: '{Installed}\localhost.pem', certificate-file: '{Installed}\client.pem', key-file: '{Installed}\client.key'}}";
        try
        {
            await InstallAsync(tls);

            // The first is install's check. The second has the key store of the virtual account.
            foreach (var (shown, request) in new[] { await accepting, await AcceptAsync(server) })
            {
                Assert.Equal(client.Thumbprint, shown);
                Assert.StartsWith("GET ", request, StringComparison.Ordinal);
            }
        }
        finally
        {
            await Command.RunAsync(_agent, "uninstall", _name);
        }
    }

    [Fact]
    public async Task AnotherUser_CanNeitherReadTheSecretNorChangeTheProgram()
    {
        _listener.Stop();
        var password = $"Aa1!{Guid.NewGuid():N}"[..14];
        (await RunSystemAsync("net", "user", _name, password, "/add")).Succeeded();
        try
        {
            await InstallAsync("");
            var secret = Assert.Single(Directory.GetFiles(Installed, "*.secret"));
            Assert.True(LogOn(_name, ".", password, type: 2, provider: 0, out var token), Marshal.GetLastPInvokeErrorMessage());
            using var owned = token;

            WindowsIdentity.RunImpersonated(token, () =>
            {
                Assert.NotEmpty(Directory.GetDirectories(ProgramData)); // the user can do what every user can
                Assert.Throws<UnauthorizedAccessException>(() => File.ReadAllText(secret));
                Assert.Throws<UnauthorizedAccessException>(() => File.ReadAllText($@"{Installed}\{_name}.yaml"));
                // File.Move would first look for the file, which this user cannot see. And nobody can delete a program that runs.
                Assert.Equal(AccessDenied, MoveFile($@"{Installed}\pico-agent.exe", $@"{Installed}\old.exe") ? 0 : Marshal.GetLastPInvokeError());
                Assert.Throws<UnauthorizedAccessException>(() => File.Delete($@"{Installed}\{_name}.yaml"));
                Assert.Throws<UnauthorizedAccessException>(() => File.WriteAllText($@"{Installed}\version.dll", ""));
                Assert.Throws<UnauthorizedAccessException>(() => File.OpenHandle($@"\\.\pipe\pico-agent-{_name}"));
            });

            // Every user may send the control with which `stop` ends all connections.
            await RunSystemAsync("sc", "control", $"pico-agent-{_name}", "128");
            Assert.Contains("RUNNING", (await RunSystemAsync("sc", "query", $"pico-agent-{_name}")).Text, StringComparison.Ordinal);

            (await RunSystemAsync("icacls", secret, "/grant", $"{_name}:R")).Succeeded();
            var again = await Command.RunAsync(_agent, "install", _folder.File($"{_name}.yaml"), "--force", "--if-wider", "install");
            Assert.Contains($"{_name} can read or change it", again.Error, StringComparison.Ordinal);
        }
        finally
        {
            await Command.RunAsync(_agent, "uninstall", _name);
            await RunSystemAsync("net", "user", _name, "/delete");
        }

        Assert.False(Directory.Exists(Installed));
    }

    private static Task<CommandResult> RunSystemAsync(string program, params string[] arguments) =>
        Command.RunAsync(new(Path.Combine(Environment.SystemDirectory, $"{program}.exe"), ""), arguments);

    [DllImport("advapi32.dll", EntryPoint = "LogonUserW", CharSet = CharSet.Unicode, SetLastError = true)]
    private static extern bool LogOn(string user, string domain, string password, int type, int provider, out SafeAccessTokenHandle token);

    [DllImport("kernel32.dll", EntryPoint = "MoveFileW", CharSet = CharSet.Unicode, SetLastError = true)]
    private static extern bool MoveFile(string from, string to);

    // No Pico server answers, so the check fails. The service must start all the same, and answer at its pipe.
    private async Task InstallAsync(string lines)
    {
        var file = _folder.Write($"{_name}.yaml", $"server: {Server}\nendpoints: [web/1]\n{lines}\n");
        (await new Command(_agent, "install", file, "--force", "--if-wider", "install") { Timeout = TimeSpan.FromMinutes(2) }.RunAsync()).Succeeded();
    }

    /// <summary>Takes one connection, and gives the client's certificate and the first line that it sends.</summary>
    private async Task<(string? Certificate, string Request)> AcceptAsync(X509Certificate2 certificate)
    {
        using var deadline = Deadline.After(TimeSpan.FromMinutes(2));
        using var client = await _listener.AcceptTcpClientAsync(deadline.Token);
        await using var tls = new SslStream(client.GetStream());
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        };
        try
        {
            await tls.AuthenticateAsServerAsync(options, deadline.Token);
            using var reader = new StreamReader(tls);
            return (tls.RemoteCertificate?.GetCertHashString(), await reader.ReadLineAsync(deadline.Token) ?? "");
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return (null, "");
        }
    }
}
