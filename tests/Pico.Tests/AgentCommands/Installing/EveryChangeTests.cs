using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.Core;
using Pico.Options.Definitions;
using Pico.Tests.Fixtures.Agent;
using static Pico.Core.Effect;

namespace Pico.Tests.AgentCommands.Installing;

/// <summary>Changes each option and each endpoint setting of an installed file, one at a time, and back. A new one needs a row here.</summary>
public sealed class EveryChangeTests
{
    // A value of null leaves the option out. @ stands for the test's folder.
    private static readonly Row[] Options =
    [
        new("endpoints", "a/1", "a/1,b/2", Widens, Narrows),
        new("endpoints-file", null, "@/empty", Widens, Changes),
        new("pod-labels-file", null, "@/empty", Widens, Widens, "endpoints-file: @/empty"),
        new("server", "wss://a", "wss://a,wss://b", Widens, Changes),
        new("server-tls.ca-file", null, "@/one", Widens, Widens),
        new("server-tls.certificate-file", "@/one", "@/two", Widens, Widens, "server-tls.key-file: @/key"),
        new("server-tls.key-file", "@/one", "@/two", Widens, Widens, "server-tls.certificate-file: @/key"),
        new("server-tls.server-name", null, "b", Widens, Widens),
        new("server-tls.insecure", null, "true", Widens, Narrows),
        new("server-tls.ca", null, "-----BEGIN CERTIFICATE----- AAAA -----END CERTIFICATE-----", Widens, Widens),
        new("http-proxy", "http://proxy.corp:3128", "http://vendor:3128", Widens, Widens),
        new("http-proxy", null, "none", Widens, Widens),
        new("http-proxy-ca-file", null, "@/one", Widens, Widens),
        new("token", "one", "two", Changes, Changes),
        new("token-file", null, "@/one", Widens, Changes),
        new("name", null, "renamed", Changes, Changes),
        new("connections", null, "4", Changes, Changes),
        new("grace-period", null, "1h", Widens, Narrows),
        new("reconnect.min-delay", null, "20ms", Changes, Changes),
        new("reconnect.max-delay", null, "1h", Changes, Changes),
        new("congestion-control", "system", null, Widens, Changes),
        new("max-bandwidth", "1Mbit/s", null, Widens, Narrows),
        new("server-connect-timeout", null, "1h", Changes, Changes),
        new("service-connect-timeout", null, "1h", Changes, Changes),
        new("max-concurrent-connects", "2", null, Widens, Narrows),
        new("bind-addr", null, ":8004", Widens, Narrows),
        new("status-socket", null, "@/status", Widens, Narrows),
        new("connection-log", "stdout", null, Widens, Changes),
        new("connection-log", null, "@/one", Widens, Widens),
        new("drain-key", null, "0123456789abcdef", Widens, Narrows),
        new("strict-readiness", null, "true", Changes, Changes),
        new("log.level", null, "none", Widens, Changes),
        new("log.format", null, "json", Widens, Widens),
    ];

    private static readonly Row[] Settings =
    [
        new("ca", null, "/ca.pem", Widens, Widens),
        new("server-name", "wiki.corp", "payroll.corp", Widens, Widens),
        new("insecure", null, "true", Widens, Narrows),
        new("ciphers", null, "legacy", Widens, Narrows),
        new("client-certificate", "/one", "/two", Widens, Widens, "client-key=/key"),
        new("client-key", "/one", "/two", Widens, Widens, "client-certificate=/key"),
        new("health", "/ready", "/admin/reset", Widens, Widens),
        new("health", "tcp", null, Widens, Changes),
        new("health-interval", null, "100ms", Widens, Widens, "health=/"),
        new("health-interval", null, "1h", Widens, Widens, "health=/"),
        new("health-timeout", null, "1h", Widens, Changes, "health=/"),
        new("healthy-threshold", null, "9", Changes, Changes, "health=/"),
        new("unhealthy-threshold", null, "9", Widens, Changes, "health=/"),
        new("host", "wiki.corp", "payroll.corp", Widens, Widens),
        new("origin", null, "https://wiki.corp", Widens, Widens),
        new("forwarded", null, "address", Widens, Widens),
        new("send-proxy", null, "v2", Widens, Widens),
        new("session", null, "cookie", Changes, Changes),
        new("response-timeout", "1m", "0s", Widens, Narrows),
        new("idle-timeout", "1m", "1h", Widens, Narrows),
        new("idle-timeout", "1h", null, Widens, Widens),
        new("max-streams", "5", null, Widens, Narrows),
        new("access", "token", null, Widens, Narrows),
        new("allow", "db.corp:1", "*.corp:1", Widens, Narrows),
        new("until", "2099-01-01T00:00Z", null, Widens, Narrows),
    ];

    [Fact]
    public async Task Option_ThatChanges_Widens_OrHasDeclaredWhyNot()
    {
        Assert.Equal(AgentSettings.Definitions.Definitions.Select(option => option.Name).Order(), Options.Select(row => row.Name).Distinct().Order());
        foreach (var option in AgentSettings.Definitions.Definitions)
        {
            Assert.True(option.Effect is not null, $"{option.Name} must declare its effect");
            Assert.True(!option.IsFile || option.Effect.File != FileUse.None, $"{option.Name} must declare what is done with its file");
            foreach (var row in Options.Where(row => row.Name == option.Name))
                await AssertEffectsAsync(row, option.Effect, value => FileWithOption(row, value));
        }
    }

    [Fact]
    public async Task EndpointSetting_ThatChanges_Widens_OrHasDeclaredWhyNot()
    {
        Assert.Equal(EndpointBuilder.Settings.Order(), Settings.Select(row => row.Name).Distinct().Order());
        foreach (var setting in SettingDefinition.All)
        {
            foreach (var row in Settings.Where(row => row.Name == setting.Name))
                await AssertEffectsAsync(row, setting.Rule, value => FileWithSetting(row, value));
        }
    }

    [Fact]
    public void Option_ThatDeclaresNothing_Widens()
    {
        var options = new OptionSet<AgentSettings>().Add("new", SharedOptions.File, s => s.EndpointsFile, (s, v) => s.EndpointsFile = v, "");

        Assert.Equal(Widens, Assert.Single(Pico.Configuration.Loading.OptionsFile.Compare(options, new(), new() { EndpointsFile = "x" })).Effect);
    }

    private static string FileWithOption(Row row, string? value)
    {
        var lines = new Dictionary<string, string?> { ["server"] = "wss://a", ["endpoints"] = "a/1", [row.Name] = value };
        return string.Concat(lines.Where(line => line.Value is not null).Select(line => $"{line.Key}: '{line.Value}'\n")) + row.Beside;
    }

    private static string FileWithSetting(Row row, string? value)
    {
        var query = string.Join('&', new[] { row.Beside, value is null ? "" : $"{row.Name}={value}" }.Where(part => part.Length > 0));
        var service = row.Name switch { "allow" => "proxy://", "send-proxy" => "tcp://10.0.0.5:25", _ => "https://10.0.0.5" };
        return $"endpoints: 'a/{service}{(query.Length > 0 ? "?" : "")}{query}'";
    }

    private static async Task AssertEffectsAsync(Row row, ChangeRule rule, Func<string?, string> write)
    {
        var (forth, back) = (await JudgeAsync(write(row.From), write(row.To)), await JudgeAsync(write(row.To), write(row.From)));

        Assert.Equal((row.Name, row.Forth, row.Back), (row.Name, forth, back));
        Assert.True((forth, back) is (Widens, Widens) || rule.Reason.Length > 0, $"{row.Name} must say why it does not widen");
    }

    private static async Task<Effect> JudgeAsync(string installed, string next)
    {
        using var folder = new TempFolder();
        Array.ForEach(["one", "two", "key", "empty"], name => folder.Write(name, ""));
        var agent = new AgentInAFolder(folder).With(installed.Replace("@", folder.Path, StringComparison.Ordinal));

        var plan = await agent.PlanAsync(folder.Write("new.yaml", next.Replace("@", folder.Path, StringComparison.Ordinal)));

        Assert.Empty(plan.Overview); // so the installed file has no mistake
        return plan.Changes.Max(change => change.Effect);
    }

    private sealed record Row(string Name, string? From, string? To, Effect Forth, Effect Back, string Beside = "");
}
