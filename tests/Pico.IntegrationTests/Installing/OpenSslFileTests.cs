using System.Net;
using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Installing;

/// <summary>What the programs make of a machine's <c>openssl.cnf</c>, which was written for another OpenSSL than theirs.</summary>
[NeedsRelease]
public sealed class OpenSslFileTests : IDisposable
{
    private const int Usage = 2;

    private const string Fips = """
        openssl_conf = init
        [init]
        providers = providers
        alg_section = algorithms
        [providers]
        fips = fips_provider
        base = base_provider
        [fips_provider]
        module = /nowhere/fips.so
        activate = 1
        [base_provider]
        activate = 1
        [algorithms]
        default_properties = fips=yes
        """;

    private readonly TempFolder _folder = new();
    private readonly TcpListener _service = new(IPAddress.Loopback, 0);

    public OpenSslFileTests() => _service.Start();

    public static TheoryData<string, string> Mistakes => new()
    {
        { HeldOpenSsl.Configure("MinProtocol = TLSv1.0\nCipherString = DEFAULT@SECLEVEL=1"), "MinProtocol = TLSv1.0" },
        { HeldOpenSsl.Configure("Groups = nonsense\nUnknown = 1").ReplaceLineEndings("\r\n"), "Groups = nonsense; Unknown = 1" },
        { "openssl_conf = init\n[init\n", "line 2" },
        { "openssl_conf = init\n[init]\nproviders = all\n[all]\ndefault = on\nabsent = on\n[on]\nactivate = 1\n", "provider absent" },
        { "openssl_conf = init\n[init]\nengines = nowhere\nssl_conf = ssl\n[ssl]\nsystem_default = tls\n[tls]\nStillRead = 1\n", "StillRead = 1" },
    };

    public static TheoryData<string> Unusable =>
    [
        Fips,
        "config_diagnostics = 1\n" + Fips,
        Fips.Replace("base =", "default =", StringComparison.Ordinal).Replace("fips=yes", "?fips=yes", StringComparison.Ordinal),
        "openssl_conf = init\n[init]\nproviders = providers\n[providers]\nfips = fips_sect\n", // the section's own file is missing
        "openssl_conf = init\nconfig_diagnostics = 1\n[init]\nssl_conf = nowhere\n",
    ];

    private string Endpoint => $"db/tcp://{_service.LocalEndpoint}";

    [Theory(Timeout = 300_000)]
    [MemberData(nameof(Mistakes))]
    public async Task Mistake_ThatOpenSsl30PassedOver_IsAWarningOfEachProgram_AndTlsWorks(string configuration, string named)
    {
        var file = _folder.Write("openssl.cnf", configuration);
        var (machine, tls) = (HeldOpenSsl.With(file), TestCertificate.WriteSelfSigned(_folder, "pico.test"));
        await using var server = HeldOpenSsl.LaunchServer(machine, tls);
        await server.WaitUntilReadyAsync();

        var logs = await CarryAConnectionAsync(server, machine, "--server-tls.ca-file", tls.Certificate);
        var check = await HeldOpenSsl.CheckAsync(
            machine, Endpoint, "--server", $"{server.Upstream}", "--server-tls.ca-file", tls.Certificate, "--server-connect-timeout", "60s");

        Assert.All([.. logs, check.Succeeded().Text], said =>
        {
            var warning = Assert.Single(said.Split('\n'), line => line.Contains($"{file} has errors, which are ignored", StringComparison.Ordinal));
            Assert.Contains(named, warning, StringComparison.Ordinal);
        });
    }

    [Theory(Timeout = 300_000)]
    [MemberData(nameof(Unusable))]
    public async Task File_ThatCannotBeUsed_EndsEachProgramWithTls_WithItsNameAndTheWayOut(string configuration)
    {
        var file = _folder.Write("openssl.cnf", configuration);
        var (machine, url) = (HeldOpenSsl.With(file), $"wss://{_service.LocalEndpoint}");
        await using var server = HeldOpenSsl.LaunchServer(machine, TestCertificate.WriteSelfSigned(_folder, "pico.test"));
        await using var agent = PicoProgram.Start("agent", machine, [Endpoint, "--server", url]);
        await using var forward = PicoProgram.Start("forward", machine, [$"{Ports.Free()}=db", "--server", url]);

        var check = await HeldOpenSsl.CheckAsync(machine, Endpoint, "--server", url);

        foreach (var program in new[] { server.Process, agent, forward })
        {
            Assert.Equal(Usage, await program.WaitForExitAsync(BackgroundProcess.StartPatience));
            await Eventually.TrueAsync(
                "its last line names the way out", BackgroundProcess.StartPatience,
                _ => Task.FromResult(program.Log.Contains("OPENSSL_CONF=/dev/null", StringComparison.Ordinal)));
            Assert.Contains($"{file} cannot be used", program.Log, StringComparison.Ordinal);
        }

        Assert.Equal(1, check.ExitCode);
        Assert.Contains($"FAILED  TLS         OpenSSL's configuration {file} cannot be used", check.Text, StringComparison.Ordinal);
        Assert.Contains("OPENSSL_CONF=/dev/null", check.Text, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task File_ThatCannotBeUsed_LeavesProgramsWithoutTlsAlone()
    {
        var machine = HeldOpenSsl.With(_folder.Write("openssl.cnf", Fips));
        await using var server = HeldOpenSsl.LaunchServer(machine, tls: null);
        await server.WaitUntilReadyAsync();

        var logs = await CarryAConnectionAsync(server, machine);
        var check = await HeldOpenSsl.CheckAsync(machine, Endpoint, "--server", $"{server.Upstream}");

        Assert.All([.. logs, check.Succeeded().Text], said => Assert.DoesNotContain("OpenSSL", said, StringComparison.Ordinal));
    }

    public void Dispose()
    {
        _service.Dispose();
        _folder.Dispose();
    }

    /// <summary>Sends a byte through <c>forward</c>, the server and an agent, and gives their logs.</summary>
    private async Task<string[]> CarryAConnectionAsync(ServerProcess server, Surroundings machine, params string[] trust)
    {
        var (port, cancellationToken) = (Ports.Free(), TestContext.Current.CancellationToken);
        await using var agent = AgentProcess.Launch(server.Upstream, Endpoint, machine, ["--http-proxy", "none", .. trust]);
        await agent.Process.WaitForLogAsync("Registered ");
        var proxy = $"{server.Upstream.Scheme}://{server.Proxy.Authority}";
        await using var forward = PicoProgram.Start("forward", machine, [$"{port}=db", "--server", proxy, "--http-proxy", "none", .. trust]);
        await forward.WaitForLogAsync("Forwarding");

        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, cancellationToken);
        await client.Client.SendAsync("x"u8.ToArray(), cancellationToken);
        // On a busy machine, the service also sees the agent's own test, which ends with a reset.
        for (var hasArrived = false; !hasArrived;)
        {
            using var accepted = await _service.AcceptSocketAsync(cancellationToken);
            var receiving = accepted.ReceiveAsync(new byte[1], cancellationToken).AsTask();
            await ((Task)receiving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            hasArrived = receiving.IsCompletedSuccessfully && await receiving == 1;
        }

        return [server.Process.Log, agent.Process.Log, forward.Log];
    }
}
