using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.Systemd;

/// <summary>
/// The commands of docs/customer-guide.md, with the release's archive on a bare Debian. It downloads and boots a system,
/// so <c>make test</c> leaves it out: <c>--filter-trait Runs=BeforeRelease</c>.
/// </summary>
[Trait("Runs", "BeforeRelease")]
public sealed partial class ServiceTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string AllFiles =
        "find /etc /usr /opt /var/lib /run/pico* /run/credentials -xdev 2>/dev/null | grep -v /var/lib/systemd/ | sort; cat /etc/passwd";
    private const string Process = "systemctl show --property MainPID --value pico-agent@acme";
    private const string NotRestarted = "It was not restarted";
    private const string UntilWell = "until pico-agent status >/dev/null 2>&1; do sleep 0.2; done";

    private readonly TempFolder _folder = new();
    private readonly string _secret = CustomerSecret.Create();
    private readonly int _port = Ports.Free();
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private DebianRoot _root = null!;
    private ServerProcess _server = null!;
    private NginxService _web = null!;

    public async ValueTask InitializeAsync()
    {
        var archive = Path.Combine(ReleaseFolder.Source, $"pico-agent-{ReleaseFolder.Version}-linux-{ReleaseFolder.Architecture}.tar.gz");
        var certificate = TestCertificate.WriteSelfSigned(_folder, "localhost");
        _web = await NginxService.StartAsync("return 200 web;");
        _server = await ServerProcess.StartAsync(
            "--upstream.auth.customers-file", _folder.Write("customers.yaml", Fixtures.Customers.Record("acme", _secret, ["web"])),
            "--proxy.ports", $"acme-web=127.0.0.1:{_port}",
            "--upstream.tls.certificate-file", certificate.Certificate, "--upstream.tls.key-file", certificate.Key);
        _root = await DebianRoot.BootAsync();
        File.Copy(archive, _root.File("/root/agent.tar.gz"));
        // This stands for the public authorities, which a machine has.
        Directory.CreateDirectory(_root.File("/etc/ssl/certs"));
        File.Copy(certificate.Certificate, _root.File("/etc/ssl/certs/ca-certificates.crt"));
        await RunAsync("tar -xzf agent.tar.gz");
    }

    public async ValueTask DisposeAsync()
    {
        if (_root is not null)
            await _root.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
        if (_web is not null)
            await _web.DisposeAsync();
        _client.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Agent_IsInstalledUpdatedAndRemoved_WithoutALostRequest_AndLeavesNothing()
    {
        WriteFile($"token: {_secret}");
        var before = await RunAsync(AllFiles);

        var began = TimeProvider.System.GetTimestamp();
        await RunAsync("./pico-agent install acme.yaml");
        await RequestAsync();
        output.WriteLine($"The endpoint answered {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.00} s after the command began.");

        await RunAsync("test -s customers.md; pico-agent status; pico-agent check --config /etc/pico-agent/acme.yaml; systemctl is-enabled pico-agent@acme");
        await RunAsync($"grep -v '^Uid:\\s0\\s' /proc/$({Process})/status | grep Uid; test $(stat -c %a%U /etc/pico-agent/acme.yaml) = 600root");
        var rating = await RunAsync("systemd-analyze security --offline=true /etc/systemd/system/pico-agent@acme.service | tail -n 1");
        Assert.InRange(double.Parse(Rating().Match(rating).Value, CultureInfo.InvariantCulture), 0, 2);

        await UpdateUnderLoadAsync();
        await RunAsync("""journalctl --sync; journalctl -u pico-agent@acme -o cat | grep '^{' | sed -n 1p | grep '"endpoint":"acme-web"'""");
        await RunAsync("pico-agent uninstall acme");
        Assert.Equal(before, await RunAsync(AllFiles));
    }

    [Fact]
    public async Task File_ThatPassesItsCheckButDoesNotStart_IsTakenBack()
    {
        var taken = $"bind-addr: 127.0.0.1:{_web.Port}";
        WriteFile($"token: {_secret}\n{taken}");
        await RunAsync("mkdir /etc/pico-agent; cp acme.yaml /etc/pico-agent");
        var before = await RunAsync(AllFiles);
        await RunAsync("./pico-agent install /etc/pico-agent/acme.yaml", exitCode: 1, "Nothing was installed");
        Assert.Equal(before, await RunAsync(AllFiles));
        WriteFile($"token: {_secret}");
        await RunAsync("./pico-agent install acme.yaml", exitCode: 1, "/etc/pico-agent/acme.yaml already exists");
        await RunAsync("rm /etc/pico-agent/acme.yaml; ./pico-agent install acme.yaml");

        WriteFile($"token: {_secret}\n{taken}");
        await RunAsync("./pico-agent install acme.yaml --if-wider install", exitCode: 1, "cannot listen on");

        await RunAsync("if grep bind-addr /etc/pico-agent/acme.yaml; then false; fi; until pico-agent status; do sleep 0.2; done");
        await RequestAsync();

        // Access that was ended stays ended.
        await RunAsync("systemctl disable --now pico-agent@acme; ./pico-agent install acme.yaml --if-wider install", exitCode: 1, "cannot listen on");
        await RunAsync("systemctl is-enabled pico-agent@acme || systemctl is-active pico-agent@acme", exitCode: 3, "disabled\ninactive");
    }

    [Theory]
    [InlineData(252)]
    [InlineData(239)]
    public async Task Install_ThatChangesNothing_KeepsAConnection_ButAnyChangeRestarts(int systemd)
    {
        const string Unit = "/etc/systemd/system/pico-agent@acme.service";
        const string Shared = "/etc/systemd/system/pico-agent@.service.d";
        const string Runtime = "/run/systemd/system/service.d";
        const string Restart = "systemctl restart pico-agent@acme";
        const string Reload = "systemctl daemon-reload";
        await PretendSystemdAsync(systemd);
        WriteFile("token-file: /etc/token\nserver-tls: {ca-file: /etc/ca.pem}", "tcp://localhost:");
        await RunAsync($"echo {_secret} >/etc/token; install -m 644 /etc/ssl/certs/ca-certificates.crt /etc/ca.pem");
        await RunAsync("./pico-agent install acme.yaml", exitCode: 1, "use --if-wider install");
        await RunAsync("./pico-agent install acme.yaml --if-wider install");
        await RunAsync($"{Restart}; {UntilWell}; systemctl disable pico-agent@acme");
        using (var client = await ConnectAsync())
        {
            await client.GetStream().WriteAsync("GET / HTTP/1.0\r\n"u8.ToArray());
            await RunAsync("./pico-agent install acme.yaml --if-wider install; systemctl is-enabled pico-agent@acme", part: NotRestarted);
            await client.GetStream().WriteAsync("\r\n"u8.ToArray());
            using var reader = new StreamReader(client.GetStream());
            Assert.EndsWith("web", await reader.ReadToEndAsync(), StringComparison.Ordinal);
        }

        string[] changes =
        [
            "echo '# edited' | tee -a acme.yaml /etc/pico-agent/acme.yaml",
            "echo >>/etc/token",
            "echo >>/etc/ca.pem; touch -d yesterday /etc/ca.pem",
            "echo newer >>pico-agent; cp --remove-destination pico-agent /usr/local/bin/pico-agent@acme",
            $"cp -p {Unit} unit; sed -i /^ProtectHome/d {Unit}; {Reload}; {Restart}; {UntilWell}; cp -p unit {Unit}; {Reload}",
            $"touch /etc/variables; printf '[Service]\\nEnvironmentFile=/etc/variables\\n' >{Unit}.d/own.conf; {Reload}",
            "echo A=1 >/etc/variables",
            $"rm {Unit}.d/own.conf; {Reload}",
            $"echo [Service] >{Shared}/all.conf; {Reload}",
            $"rm {Shared}/all.conf; {Reload}",
            $"echo [Service] >{Shared}/all.conf; {Reload}; {Restart}; {UntilWell}; rm -r {Shared}; {Reload}",
            $"mkdir {Runtime}; echo [Service] >{Runtime}/all.conf; {Reload}",
            $"rm {Runtime}/all.conf; {Reload}",
            "systemctl stop pico-agent@acme",
        ];
        foreach (var change in changes)
        {
            await RunAsync($"{change}; old=$({Process}); ./pico-agent install acme.yaml --if-wider install; test $old != $({Process})");
            await RunAsync($"old=$({Process}); ./pico-agent install acme.yaml; test $old = $({Process})", part: NotRestarted);
        }
    }

    [Theory]
    [InlineData("acme.yaml")]
    [InlineData("/etc/pico-agent/acme.yaml")]
    public async Task Commands_WhoseTerminalClosesWithTheAgent_StillUpdateRollBackAndUninstall(string file)
    {
        WriteFile($"token: {_secret}", "tcp://localhost:");
        await RunAsync($"./pico-agent install acme.yaml; echo 'name: renamed' >>{file}");
        await RunAndHangUpAsync($"install {file} --if-wider install");
        await RunAsync("pico-agent status", part: "renamed");

        await RunAsync($"echo 'bind-addr: 127.0.0.1:{_web.Port}' >>{file}");
        Assert.Equal("1\n", await RunAndHangUpAsync($"install {file} --if-wider install"));
        await RunAsync($"grep bind-addr {file}; until pico-agent status | grep ', registered'; do sleep 0.2; done");
        await RequestAsync();

        await RunAndHangUpAsync("uninstall acme");
        await RunAsync("test ! -e /etc/pico-agent");
    }

    [Fact]
    public async Task File_WithoutASecret_GetsOneThatStaysHere_AndConnectsOnceTheRecordHasItsHash()
    {
        WriteFile("");
        var hash = Hash().Match(await RunAsync("./pico-agent install acme.yaml")).Groups[1].Value;
        await RunAsync("sleep 1; pico-agent status acme", exitCode: 1, "NOT CONNECTED");
        await RunAsync($"old=$({Process}); ./pico-agent install acme.yaml --if-wider install; test $old != $({Process})");

        _folder.Write("customers.yaml", Fixtures.Customers.RecordOfHashes("acme", [hash], ["web"]));

        await RunAsync("until pico-agent status >/dev/null; do sleep 0.5; done; pico-agent check --config acme.yaml");
        await RequestAsync();
        Assert.Contains(NotRestarted, await RunAsync("pico-agent install acme.yaml", part: hash), StringComparison.Ordinal);
        await RunAsync("test $(stat -c %a%U /etc/pico-agent/acme.*.secret) = 600root; if journalctl | grep -f /etc/pico-agent/acme.*.secret; then false; fi");

        // Another vendor's file of the same name gets neither the service nor the secret.
        await RunAsync("mkdir more; sed s/localhost/127.0.0.1/ acme.yaml >more/acme.yaml; ./pico-agent install more/acme.yaml", exitCode: 1, "use --replace");
        await RunAsync("pico-agent check --config more/acme.yaml", exitCode: 1, "The file has no secret");

        // Another agent comes and goes, and the command stays.
        await RunAsync("cp acme.yaml other.yaml; ./pico-agent install other.yaml --if-wider install; pico-agent uninstall other; pico-agent status");
    }

    [Fact]
    public async Task Agent_OfARelease_IsAskedStoppedAndUpgraded_AndItsLimitsStay()
    {
        const string Installed = "/etc/pico-agent/acme.yaml";
        var released = (await ReleasedPrograms.GetAsync()).Programs!;
        File.Copy(released.Agent!, _root.File("/root/released"));
        (await PicoProgram.RunAsync(
            Surroundings.Here with { Programs = released }, "invite",
            ["acme", $"web/{_web.Port}", "--server", $"wss://localhost:{_server.Upstream.Port}", "--out", _root.File("/root/acme.yaml")])).Succeeded();
        await RunAsync($"sed -i 's/^token: .*/token: {_secret}/' acme.yaml; ./released install acme.yaml; ./pico-agent status");
        await RunAsync($"echo '    until: 2099-01-01T00:00Z' >>{Installed}; ./pico-agent status", exitCode: 1, "NOT IN EFFECT");
        await RunAsync($"./pico-agent check --config {Installed}", exitCode: 1, "FAILED  in force");
        await StopWithARunningRequestAsync();

        await RunAsync("./pico-agent install acme.yaml --if-wider refuse", exitCode: 1, "WIDENS   acme-web: until 2099");
        await RunAsync("echo n | script -qec './pico-agent install acme.yaml' /dev/null", exitCode: 1, "is stopped, and will be started");
        await RunAsync($"./pico-agent install {Installed} --if-wider install; ./pico-agent status", part: "until 2099");
        await RequestAsync();

        var secret = CustomerSecret.Create();
        _folder.Write("customers.yaml", Fixtures.Customers.RecordOfHashes("acme", [CustomerSecret.Hash(_secret), CustomerSecret.Hash(secret)], ["web"]));
        await RunAsync($"echo {secret} >acme.token; until pico-agent install acme.token; do sleep 1; done; grep -q {secret} {Installed}", part: "until 2099");
        await RunAsync($"grep -q {_secret} /etc/pico-agent/previous/acme.yaml");
        await StopWithARunningRequestAsync();
        await RunAsync("journalctl --sync; journalctl -u pico-agent@acme -o cat | grep '^{' | tail -n 1", part: "the agent has stopped");

        // A narrower file does not wait for a service that is down.
        await RunAsync($"sed -i 's/:{_web.Port}$/:1/' {Installed}; systemctl enable --now pico-agent@acme");
        await RunAsync("until [ -S /run/pico-agent@acme/status ]; do sleep 0.1; done");
        await RunAsync($"sed -i 's/until: 2099/until: 2098/' {Installed}; pico-agent install {Installed}", part: "narrows  acme-web: until 2099");
        await RunAsync("pico-agent uninstall acme; test ! -e /etc/pico-agent");
    }

    [Fact]
    public async Task Agent_OfTheLastRelease_IsUpgradedAndRolledBack_WithItsFileUnchanged()
    {
        const string Installed = "/etc/pico-agent/acme.yaml";
        File.Copy((await ReleasedPrograms.GetAsync()).Programs!.Agent!, _root.File("/root/released"));
        WriteFile($"token: {_secret}");
        await RunAsync($"./released install acme.yaml; cp {Installed} first.yaml");

        foreach (var program in (string[])["./pico-agent", "./released"])
        {
            await RunAsync($"{program} install {Installed}; {program} status; cmp first.yaml {Installed}");
            await RunAsync($"cmp {program} /proc/$(systemctl show --value --property MainPID pico-agent@acme)/exe");
            await RequestAsync();
        }
    }

    [Fact]
    public async Task Installation_OfEachStoredFormat_RunsTodaysAgent_AndIsUpdatedAndRemoved()
    {
        const string Installed = "/etc/pico-agent/acme.yaml";
        const string Unit = "/etc/systemd/system/pico-agent@acme.service";
        var edits = $"s/localhost:8001/localhost:{_server.Upstream.Port}/; s/:8080/:{_web.Port}/; s/^token: .*/token: {_secret}/; /id: acme-net/,$d";
        foreach (var format in StoredData.FormatsFrom(3))
        {
            File.Copy(StoredData.PathOf(format, $"installed{Installed}"), _root.File("/root/acme.yaml"), overwrite: true);
            File.Copy(StoredData.PathOf(format, $"installed{Unit}"), _root.File(Unit));
            await RunAsync($"sed -i '{edits}' acme.yaml; install -D -m 600 acme.yaml {Installed}; cp pico-agent /usr/local/bin/pico-agent@acme");
            await RunAsync("systemctl daemon-reload; systemctl enable --now pico-agent@acme; until ./pico-agent status >/dev/null 2>&1; do sleep 0.2; done");
            await RequestAsync();

            await RunAsync($"./pico-agent install {Installed} --if-wider refuse; cmp acme.yaml {Installed}");
            await RequestAsync();
            await RunAsync($"./pico-agent uninstall acme; test ! -e /etc/pico-agent; test ! -e {Unit}");
        }
    }

    [Fact]
    public async Task Journal_WithALowLimit_KeepsEveryLineOfABurst_AndKnowsWarnings()
    {
        const int Burst = 2000;
        await RunAsync("echo RateLimitBurst=20 >>/etc/systemd/journald.conf; systemctl restart systemd-journald");
        WriteFile($"token: {_secret}");
        await RunAsync("sed -i 's|\\[acme-web/|[\"old/1?until=2000-01-01T00:00Z\", acme-web/tcp://localhost:|' acme.yaml; ./pico-agent install acme.yaml");

        await Parallel.ForAsync(0, Burst, async (_, token) =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{_port}/") { Headers = { ConnectionClose = true } };
            (await _client.SendAsync(request, token)).EnsureSuccessStatusCode().Dispose();
        });

        var count = await RunAsync("pico-agent stop acme >/dev/null; journalctl --sync; journalctl -u pico-agent@acme -o cat | grep -c '^{'");
        Assert.Equal($"{Burst}\n", count);
        await RunAsync("journalctl -u pico-agent@acme -p warning -o cat | grep -v '^<'", part: "Access to old expired");
    }

    /// <summary>The systemd that runs the unit is Debian's. SystemdUnitTests show that the unit has no setting that 239 lacks.</summary>
    [Fact]
    public async Task Systemd239_RunsTheAgentWithoutRoot_KeepsItsSecret_AndTheInvitationsCommandsWorkUnderRhelsSudo()
    {
        const string Sudo = "sudo() { env PATH=/sbin:/bin:/usr/sbin:/usr/bin \"$@\"; }";
        const string Copy = "/run/pico-agent@acme/credentials/config";
        await PretendSystemdAsync(239);
        (await PicoProgram.RunAsync(
            "invite", "acme", $"web/{_web.Port}", "--server", $"wss://localhost:{_server.Upstream.Port}", "--out", _root.File("/root/acme.yaml"))).Succeeded();
        await RunAsync($"sed -i 's/^token: .*/token: {_secret}/' acme.yaml");
        var printed = PrintedCommand().Matches(await File.ReadAllTextAsync(_root.File("/root/acme.yaml"))).Select(match => match.Value).ToArray();
        Assert.Equal(["check", "install", "status", "stop", "uninstall"], printed.Select(command => command.Split(' ')[2]));
        var before = await RunAsync(AllFiles);

        await RunAsync($"{Sudo}; {printed[0]}; {printed[1]}", part: "systemd 239 may drop connection log lines");
        await RequestAsync();

        await RunAsync("if grep LoadCredential /etc/systemd/system/pico-agent@acme.service; then false; fi");
        await RunAsync($"grep -v '^Uid:\\s0\\s' /proc/$({Process})/status | grep Uid; test $(stat -c %a%U /etc/pico-agent/acme.yaml) = 600root");
        await RunAsync($"grep -q {_secret} {Copy}; setpriv --reuid nobody --regid nogroup --clear-groups cat {Copy}", exitCode: 1, "Permission denied");
        await RunAsync($"nsenter --target $({Process}) --mount rm {Copy}", exitCode: 1, "Read-only file system");

        // After a crash the agent gets new copies.
        await RunAsync($"old=$({Process}); kill -9 $old; sleep 1; until pico-agent status >/dev/null; do sleep 0.2; done; test $old != $({Process})");
        await RunAsync("echo '    until: 2099-01-01T00:00Z' >>/etc/pico-agent/acme.yaml; pico-agent install /etc/pico-agent/acme.yaml", part: "narrows");
        await RequestAsync();

        await RunAsync($"{Sudo}; {printed[2]}; {printed[3]}; test ! -e {Copy}; {printed[4]}");
        Assert.Equal(before, await RunAsync(AllFiles));
    }

    [Fact]
    public async Task Systemd_ThatIsTooOld_IsNamedBeforeAnythingIsCheckedOrWritten()
    {
        await PretendSystemdAsync(219);
        WriteFile("");
        var before = await RunAsync(AllFiles);

        var text = await RunAsync("./pico-agent install acme.yaml", exitCode: 2, "this machine has systemd 219, but the installer needs 239 or later");

        Assert.DoesNotContain("WebSocket", text, StringComparison.Ordinal);
        Assert.Equal(before, await RunAsync(AllFiles));
    }

    // Only the answers to the two questions about its abilities are those of an old systemctl.
    private Task<string> PretendSystemdAsync(int version) => RunAsync($"""
        mv /bin/systemctl /bin/systemctl.debian
        cat >/bin/systemctl <<'END'
        #!/bin/bash
        case $* in
          --version) echo 'systemd {version}' ;;
          *LogRateLimit*) ;;
          *) exec -a systemctl /bin/systemctl.debian "$@" ;;
        esac
        END
        chmod +x /bin/systemctl
        """);

    // Returns the exit code. The open connection delays the agent's stop, so that systemctl gets the SIGHUP too.
    private async Task<string> RunAndHangUpAsync(string arguments)
    {
        using var client = await ConnectAsync();
        return await RunAsync($"""
            rm -f code; old=$({Process})
            env --default-signal=HUP script -qc '(trap : HUP; ./pico-agent {arguments}; echo $? >code); true' /dev/null >/dev/null 2>&1 & disown
            while systemctl -q is-active pico-agent@acme && [ $old = $({Process}) ]; do sleep 0.02; done
            kill -KILL $! || true
            until [ -s code ]; do sleep 0.1; done; cat code
            """);
    }

    private async Task<TcpClient> ConnectAsync()
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _port);
        return client;
    }

    // The request's body never comes, so its connection to the service stays open.
    private async Task StopWithARunningRequestAsync()
    {
        using var client = await ConnectAsync();
        await client.GetStream().WriteAsync("POST / HTTP/1.1\r\nHost: web\r\nContent-Length: 9\r\n\r\n"u8.ToArray());
        await client.GetStream().ReadExactlyAsync(new byte[1]);

        await RunAsync("timeout 30 ./pico-agent stop acme");

        await RunAsync("systemctl is-enabled pico-agent@acme || systemctl is-active pico-agent@acme", exitCode: 3, "disabled\ninactive");
    }

    private async Task UpdateUnderLoadAsync()
    {
        await using var load = SteadyLoad.Start(100, _ => RequestAsync());
        var first = await RunAsync($"sleep 2; {Process}");

        // A program runs with more bytes at its end.
        await RunAsync($"echo newer >>pico-agent; ./pico-agent install acme.yaml; cmp pico-agent /proc/$({Process})/exe; sleep 2");
        WriteFile($"token: {_secret}\nname: renamed");
        await RunAsync("./pico-agent install acme.yaml; sleep 2", part: "renamed");
        var running = await RunAsync(Process);
        WriteFile($"token: {CustomerSecret.Create()}");
        await RunAsync("./pico-agent install acme.yaml", exitCode: 1, "the credential step failed");
        WriteFile("");
        await RunAsync("./pico-agent install acme.yaml", exitCode: 1, "is connected, and was left unchanged");
        await RunAsync("grep renamed /etc/pico-agent/acme.yaml");
        await load.StopAsync();

        output.WriteLine($"{load.Failures.Count} of {load.Count} requests failed in {load.Duration.TotalSeconds:0.0} s.");
        Assert.Empty(load.Failures);
        Assert.NotEqual(first, running);
        Assert.Equal(running, await RunAsync(Process));
    }

    private void WriteFile(string lines, string host = "") => File.WriteAllText(
        _root.File("/root/acme.yaml"),
        $"server: wss://localhost:{_server.Upstream.Port}\nconnection-log: stdout\nendpoints: [acme-web/{host}{_web.Port}]\n{lines}\n");

    private async Task RequestAsync()
    {
        // No server repeats a POST that may have arrived.
        using var response = await _client.PostAsync($"http://127.0.0.1:{_port}/", new StringContent("order"));
        Assert.Equal("web", await response.Content.ReadAsStringAsync());
    }

    private async Task<string> RunAsync(string commands, int exitCode = 0, string part = "")
    {
        var result = await _root.RunAsync(commands);
        var text = result.Text + result.Error;
        if (commands != AllFiles)
            output.WriteLine($"$ {commands}\n{text}");
        Assert.True(result.ExitCode == exitCode && text.Contains(part, StringComparison.Ordinal), $"{commands} ended with {result.ExitCode}");
        return text;
    }

    [GeneratedRegex(@"\d+\.\d")]
    private static partial Regex Rating();

    [GeneratedRegex(@"sudo \S*pico-agent .*")]
    private static partial Regex PrintedCommand();

    [GeneratedRegex("sha256: ([0-9a-f]{64})")]
    private static partial Regex Hash();
}
