using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>What stands between an agent and its server in a company: squid with a login, and nginx as firewall and load balancer.</summary>
public sealed class CorporateNetworkTests(SharedServer shared)
{
    private const string PassWebSockets = "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;";
    private const string Helpers = "/usr/lib/squid";

    private static readonly Tool Squid = new("squid", "squid");

    [Fact(Timeout = 120_000)]
    public async Task Agent_WithAWindowsUserAndARawPassword_PassesSquid_AndLogsNeither()
    {
        const string Password = "20251#x@y/z";
        using var folder = new TempFolder();
        var hash = (await Command.RunAsync(Tool.OpenSsl, "passwd", "-apr1", Password)).Succeeded().Text;
        var port = Ports.Free();
        await using var squid = await StartSquidAsync(folder, port, $"basic program {Helpers}/basic_ncsa_auth {folder.Write("users", $"corp\\clerk:{hash}")}");
        var server = await shared.StartedAsync();

        await using var agent = await AgentProcess.StartAsync(
            server.Upstream, "behind-squid/80", "--http-proxy", $"http://corp\\clerk:{Password}@127.0.0.1:{port}", "--log.level", "debug");

        await agent.Process.WaitForLogAsync($"through the proxy http://127.0.0.1:{port}");
        Assert.DoesNotContain("clerk", agent.Process.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("#x", agent.Process.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task AgentAndForward_AtASquidThatOffersOnlyNtlm_NameThatLimit()
    {
        using var folder = new TempFolder();
        var port = Ports.Free();
        await using var squid = await StartSquidAsync(folder, port, $"ntlm program {Helpers}/ntlm_fake_auth");
        string[] options = ["--http-proxy", $"http://clerk:geheim@127.0.0.1:{port}"];
        var server = await shared.StartedAsync();

        await using var agent = AgentProcess.Launch(server.Upstream, "web/80", options);
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "db", options);
        await ConnectAsync(forward);

        await agent.Process.WaitForLogAsync("it offers only NTLM authentication (HTTP 407), and Pico supports only Basic");
        await forward.Process.WaitForLogAsync("it offers only NTLM");
    }

    [Fact(Timeout = 120_000)]
    public async Task AgentAndForward_BehindAFirewallThatWantsAUserAgent_Pass()
    {
        var server = await shared.StartedAsync();
        await using var redis = await RedisService.StartAsync();
        await using var firewall = await NginxService.StartAsync($$"""
            if ($http_user_agent !~ "^pico/") { return 403; }
            location /pico/v1/tunnel { {{PassWebSockets}} proxy_pass http://{{server.Upstream.Authority}}; }
            location /pico/v1/forward { {{PassWebSockets}} proxy_pass http://{{server.Proxy.Authority}}; }
            """);
        var address = new Uri($"ws://127.0.0.1:{firewall.Port}");

        await using var agent = await AgentProcess.StartAsync(address, $"behind-firewall/tcp://127.0.0.1:{redis.Port}");
        await using var forward = await ForwardProcess.StartAsync(address, "behind-firewall");

        var answer = await Command.RunAsync(new Tool("redis-cli", "redis-tools"), "-p", $"{forward.Port}", "ping");
        Assert.Equal("PONG", answer.Succeeded().Text.Trim());
    }

    [Theory(Timeout = 120_000)]
    [InlineData("return 403;", "a proxy, firewall or load balancer (nginx) returned HTTP 403")]
    [InlineData("proxy_pass http://SERVER;", "an intermediate proxy does not forward WebSockets")]
    [InlineData("return 301 https://pico.invalid:8443$request_uri;", "use --server wss://pico.invalid:8443 instead")]
    public async Task Agent_BehindABalancerThatDoesNotPassIt_SaysWhatStandsInTheWay(string rule, string expected)
    {
        var server = await shared.StartedAsync();
        rule = rule.Replace("SERVER", server.Upstream.Authority, StringComparison.Ordinal);
        await using var balancer = await NginxService.StartAsync($"location / {{ {rule} }}");

        await using var agent = AgentProcess.Launch(new($"ws://127.0.0.1:{balancer.Port}"), "web/80");

        await agent.Process.WaitForLogAsync(expected);
        Assert.DoesNotContain("credential", agent.Process.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task AgentAndForward_WithoutTlsAtAPortWithTls_RepeatTheServersAdvice()
    {
        using var folder = new TempFolder();
        var files = TestCertificate.WriteSelfSigned(folder, "pico.example");
        await using var server = await ServerProcess.StartAsync(
            "--proxy.tls.certificate-file", files.Certificate, "--proxy.tls.key-file", files.Key,
            "--upstream.tls.certificate-file", files.Certificate, "--upstream.tls.key-file", files.Key);

        await using var agent = AgentProcess.Launch(new($"ws://{server.Upstream.Authority}"), "web/80");
        await using var forward = await ForwardProcess.StartAsync(new($"ws://{server.Proxy.Authority}"), "db");
        await ConnectAsync(forward);

        await agent.Process.WaitForLogAsync("sent to a TLS port. Use https:// or wss://");
        await forward.Process.WaitForLogAsync("sent to a TLS port. Use https:// or wss://");
    }

    // The forwarder dials only for a client.
    private static Task<CurlResponse> ConnectAsync(ForwardProcess forward) => Curl.RunAsync([$"http://127.0.0.1:{forward.Port}/"]);

    private static async Task<BackgroundProcess> StartSquidAsync(TempFolder folder, int port, string login)
    {
        var program = Squid.Require();
        // Started by root, squid becomes another user.
        (await Command.RunAsync(new Tool("chmod", "coreutils"), "777", folder.Path)).Succeeded();
        var configuration = folder.Write("squid.conf", $"""
            http_port 127.0.0.1:{port}
            auth_param {login}
            acl known proxy_auth REQUIRED
            http_access allow known
            http_access deny all
            pid_filename none
            access_log none
            cache_log {folder.File("cache.log")}
            visible_hostname localhost
            pinger_enable off
            dns_nameservers 127.0.0.1

            """);
        var squid = BackgroundProcess.Start(program, ["-N", "-n", $"pico{port}", "-f", configuration]);
        await squid.WaitUntilAsync("squid listens", () => TcpProbe.Listens(port));
        // It has mapped its shared memory by now, and would leave the files behind when it is killed.
        foreach (var file in Directory.GetFiles("/dev/shm", $"pico{port}-*"))
            File.Delete(file);
        return squid;
    }
}
