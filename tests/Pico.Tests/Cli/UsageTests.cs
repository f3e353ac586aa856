using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

public sealed class UsageTests
{
    [Theory]
    [InlineData("--proxy.bind-adr :1", "--proxy.bind-adr: no such option; did you mean --proxy.bind-addr?")]
    [InlineData("--proxy.bind-addr", "proxy.bind-addr (--proxy.bind-addr): has no value")]
    [InlineData("--proxy.bind-addr :1 --proxy.bind-addr :2", "specified 2 times; only one value is allowed")]
    [InlineData("--proxy.proxy-protocol=maybe", "proxy.proxy-protocol (--proxy.proxy-protocol): 'maybe' is not valid; expected true or false")]
    [InlineData("--proxy.auth.audience pico", "(--proxy.auth.audience): 'pico' is not valid; expected a verification key")]
    [InlineData("--proxy.auth.require-endpoints", "(--proxy.auth.require-endpoints): 'true' is not valid; expected a verification key")]
    [InlineData("surplus", "surplus (command line): unexpected argument")]
    [InlineData("--admin.bind-addr :8000", "admin.bind-addr (--admin.bind-addr): ':8000' is not valid; expected a unique address")]
    [InlineData("--proxy.tls.key-file /nowhere", "'/nowhere' does not exist")]
    public async Task Server_WithAMistake_IsRefusedWithExitCode2(string commandLine, string expected)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["server", .. commandLine.Split(' ')]);

        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.Contains("'pico server --help'", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Mistakes_OfAllSources_AreToldAtOnce()
    {
        var (exitCode, _, error) = await CommandLine.RunInAsync(
            new() { ["PICO_LOG_LEVEL"] = "loud", ["PICO_LGO_FORMAT"] = "json" }, "server", "--unknown", "--grace-period", "soon", "--log.format");

        Assert.Equal(2, exitCode);
        Assert.All(
            ["log.level (PICO_LOG_LEVEL): 'loud'", "PICO_LGO_FORMAT (environment)", "--unknown: no such option", "grace-period (--grace-period): 'soon'", "log.format (--log.format): has no value"],
            line => Assert.Contains(line, error, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("agent", "endpoints: nothing to serve; use --endpoints or --endpoints-file")]
    [InlineData("agent --endpoints a/1,a/2,b", "Endpoint \"a\" is defined twice")]
    [InlineData("agent --endpoints a/1,a/2,b", "\"b\" is not a valid endpoint")]
    [InlineData("agent --endpoints a/1 --server tcp://host",
        "server (--server): 'tcp://host' is not valid; expected a list in which each item is a URL like ws://host:port")]
    [InlineData("agent --endpoints a/1 --reconnect.min-delay 1m", "reconnect.max-delay: must not be less than reconnect.min-delay")]
    [InlineData("forward 5432", "<endpoint>: value is required")]
    [InlineData("forward port DB-", "<port>: 'port' is not valid")]
    [InlineData("forward port DB-", "<endpoint>: 'DB-' is not valid")]
    [InlineData(
        "status somewhere",
        "<what>: 'somewhere' is not valid; expected one of "
        + "customers, customer, agents, events, nodes, endpoints, endpoint, upstreams, tunnels, ports, gossip, connections, clusters, servers, all")]
    [InlineData("status check", "<id>: value is required")]
    [InlineData("status check DB-", "<id>: 'DB-' is not valid")]
    [InlineData("status endpoint", "<id>: value is required")]
    [InlineData("status nodes web", "<id>: 'web' is unexpected")]
    [InlineData("status nodes --state failing", "--state does not apply to this list, which accepts --search, --zone")]
    [InlineData("status --search x", "--search does not apply to this list, which accepts no filter")]
    [InlineData("token", "pico token: missing command")]
    [InlineData("token mnt", "pico token: no such command: mnt; did you mean mint?")]
    [InlineData("token key --algorithm none", "algorithm (--algorithm): 'none' is not valid; expected HS256")]
    [InlineData("token key --name ../x", "name (--name): '../x' is not valid")]
    [InlineData("token mint", "key: value is required")]
    [InlineData("token mint --endpoints -bad", "endpoints (--endpoints): '-bad' is not valid")]
    [InlineData("token inspect", "specify the token in exactly one way: as an argument, on standard input ('-'), or with --file")]
    [InlineData("token inspect a.b.c --file /etc/hostname", "specify the token in exactly one way")]
    [InlineData("sevrer", "no such command: sevrer; did you mean server?")]
    [InlineData("", "missing command")]
    public async Task Verb_WithAMistake_IsRefusedWithExitCode2(string commandLine, string expected)
    {
        var (exitCode, _, error) = await CommandLine.RunAsync(commandLine.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        Assert.Equal(2, exitCode);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("server --print-config", true)]
    [InlineData("agent --endpoints a/1 --print-config", true)]
    [InlineData("forward 5432 db --print-config", true)]
    [InlineData("status --print-config", true)]
    [InlineData("token key --print-config", true)]
    [InlineData("completion bash", false)]
    [InlineData("version", false)]
    public async Task Variable_ThatIsUnknown_StopsNoVerb_AndIsNotInItsOutput(string commandLine, bool isWarnedOf)
    {
        var args = commandLine.Split(' ');
        var (_, plain, _) = await CommandLine.RunAsync(args);

        var (exitCode, output, error) = await CommandLine.RunInAsync(new() { ["PICO_SDK_PATH"] = "/opt/pico-sdk", ["PICO_AGENT_PORT"] = "tcp://10.0.0.1:8004", ["PICO_NAME"] = "/web/pico" }, args);

        Assert.Equal((0, plain), (exitCode, output));
        Assert.Equal(isWarnedOf, error.Contains("PICO_SDK_PATH (environment): no such option; it is ignored", StringComparison.Ordinal));
        Assert.Equal(isWarnedOf ? 1 : 0, error.Count(c => c == '\n'));
    }

    [Theory]
    [InlineData("server", "PICO_UPSTREAM_AUTH_PUBLIC_KEY_FILE", "PICO_UPSTREAM_AUTH_PUBLIC_KEY_FILES")]
    [InlineData("server", "PICO_PROXY_AUTH_ISSUERR", "PICO_PROXY_AUTH_ISSUER")]
    [InlineData("server", "PICO_ADMIN_TLS_CLIENT_CA_FILES", "PICO_ADMIN_TLS_CLIENT_CA_FILE")]
    [InlineData("server", "PICO_CLUSTER_KEYFILES", "PICO_CLUSTER_KEY_FILES")]
    [InlineData("server", "PICO_CONFIGS", "PICO_CONFIG")]
    [InlineData("agent --endpoints a/1", "PICO_SERVER_TLS_CAFILE", "PICO_SERVER_TLS_CA_FILE")]
    [InlineData("agent --endpoints a/1", "PICO_TOKENFILE", "PICO_TOKEN_FILE")]
    public async Task Variable_ThatIsAMisspeltGuard_IsRefusedWithExitCode2(string commandLine, string variable, string meant)
    {
        var (exitCode, output, error) = await CommandLine.RunInAsync(new() { [variable] = "value" }, [.. commandLine.Split(' '), "--print-config"]);

        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains($"{variable} (environment): no such option; did you mean {meant}?", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("server", "PICO_UPSTREAM_MAX_TUNNEL")] // guards nothing
    [InlineData("server", "PICO_API_KEY")]
    [InlineData("server", "PICO_CLUSTER_TITLE")]
    [InlineData("server", "PICO_SERVER_TLS_CERTIFICATE_FILES")] // nearer to an option of the agent than to one of the server
    [InlineData("agent --endpoints a/1", "PICO_HOME")]
    [InlineData("agent --endpoints a/1", "PICO_BROKEN")]
    [InlineData("agent --endpoints a/1", "PICO_UPSTREAM_AUTH_PUBLIC_KEY_FILE")]
    [InlineData("token mint --key /etc/hostname --endpoints a", "PICO_DEV")]
    public async Task Variable_ThatIsNoMisspeltGuard_StopsNobody(string commandLine, string variable)
    {
        var (exitCode, _, error) = await CommandLine.RunInAsync(new() { [variable] = "value" }, [.. commandLine.Split(' '), "--print-config"]);

        Assert.Equal(0, exitCode);
        Assert.Contains($"{variable} (environment): no such option; it is ignored", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Variables_OfOtherVerbs_AreLeftAlone()
    {
        var (exitCode, _, _) = await CommandLine.RunInAsync(
            new() { ["PICO_PROXY_BIND_ADDR"] = "not asked", ["PICO_ENDPOINTS"] = "a/1" }, "forward", "--print-config");

        Assert.Equal(0, exitCode);
    }

    [Fact]
    public async Task PrintConfig_OfItsOwnOutput_GivesTheSame()
    {
        var (_, first, _) = await CommandLine.RunAsync("server", "--proxy.trusted-proxies", "10.0.0.0/8", "--proxy.trusted-proxies", "::1", "--print-config");
        var values = string.Join('\n', first.Split('\n').Select(l => l.Split("  #")[0]).Where(l => !l.EndsWith(": ''", StringComparison.Ordinal)));
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, values, TestContext.Current.CancellationToken);
            var (exitCode, second, error) = await CommandLine.RunAsync("server", "--config", file, "--print-config");

            Assert.Equal((0, ""), (exitCode, error));
            Assert.Contains("trusted-proxies: '10.0.0.0/8,::1'", first, StringComparison.Ordinal);
            Assert.Equal(first.Split('\n').Select(l => l.Split("  #")[0]), second.Split('\n').Select(l => l.Split("  #")[0]));
        }
        finally
        {
            File.Delete(file);
        }
    }
}
