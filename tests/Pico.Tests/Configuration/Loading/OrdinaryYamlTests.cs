using Pico.Configuration.Loading;
using Pico.Tests.Fixtures.Cli;
using YamlDotNet.RepresentationModel;

namespace Pico.Tests.Configuration.Loading;

/// <summary>What people write in other programs' YAML files works in Pico's.</summary>
public sealed class OrdinaryYamlTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("yes", true)]
    [InlineData("On", true)]
    [InlineData("NO", false)]
    [InlineData("off", false)]
    public void Switch_AsAWordOfYaml_IsRead(string word, bool expected) => Assert.Equal(expected, Load($"enabled: {word}\npassword: long enough").Enabled);

    [Theory]
    [InlineData("1MB", 1_000_000)]
    [InlineData("64 kB", 64_000)]
    [InlineData("64Ki", 65_536)]
    [InlineData("512B", 512)]
    public void Size_WithAUsualUnit_IsRead(string size, long bytes) => Assert.Equal(bytes, Load($"group: {{size: {size}}}").Size);

    [Theory]
    [InlineData("proxy: {bind-addr: 9000}\nupstream: {bind-addr: ':9000'}", 2, "upstream.bind-addr")]
    [InlineData("proxy: {bind-addr: 9000, ports: {acme-db: 15432}}", 0, "acme-db=15432")]
    [InlineData("proxy: {auth: &a {issuer: me, secret: 0123456789abcdef0123456789abcdef}}\nadmin: {auth: {<<: *a, issuer: you}}", 0, "issuer: 'you'")]
    [InlineData("x-common: {port: &port {bind-addr: ':9000'}}\nproxy: *port", 0, "bind-addr: ':9000'")]
    [InlineData("proxy: {tls: {cert-file: a}}", 2, "did you mean proxy.tls.certificate-file?")]
    public async Task ServerFile_AsPeopleWriteIt_IsUnderstood(string yaml, int exitCode, string part)
    {
        _folder.Write("server.yaml", yaml);

        await _folder.ExpectAsync("pico server --print-config --config @server.yaml", exitCode, part);
    }

    [Fact]
    public async Task Setting_ThatIsAList_IsRead()
    {
        _folder.Write("agent.yaml", "endpoints:\n- {id: web, address: 4000, access: [10.0.0.0/8, token]}");

        await _folder.ExpectAsync("pico-agent agent --print-config --config @agent.yaml", 0, "access=token+10.0.0.0/8");
    }

    [Fact]
    public async Task Switches_AsWordsOnTheCommandLine_AreEachRead()
    {
        const string line = "pico server --print-config --proxy.access-log.enabled=yes --proxy.proxy-protocol=no --upstream.auth.require-endpoints no";

        var printed = await _folder.ExpectAsync(line, 0, "'true'  # --proxy.access-log.enabled");

        Assert.Contains("'false'  # --proxy.proxy-protocol", printed, StringComparison.Ordinal);
        Assert.Contains("'false'  # --upstream.auth.require-endpoints", printed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pico status --print-config --watch=no", 0, "watch: 'false'  # --watch")]
    [InlineData("pico status --print-config --watch=on endpoints", 0, "watch: 'true'  # --watch")]
    [InlineData("pico status --print-config --watch=endpoints", 2, "'endpoints' is not valid")]
    public Task Switch_WithAnAttachedValue_DoesNotLeaveItToAnArgument(string line, int exitCode, string part) => _folder.ExpectAsync(line, exitCode, part);

    [Theory]
    [InlineData("controller --agent.server ws://x:8001")]
    [InlineData("server")]
    [InlineData("agent a/1")]
    [InlineData("forward")]
    [InlineData("status")]
    public async Task PrintedConfiguration_RepeatsNoKey(string verb)
    {
        var yaml = new YamlStream();

        // It throws for a key that is repeated.
        yaml.Load(new StringReader(await _folder.ExpectAsync($"pico {verb} --print-config", 0, "# default")));

        Assert.IsType<YamlMappingNode>(Assert.Single(yaml.Documents).RootNode);
    }

    [Fact]
    public void MergeKey_OfSeveralMappings_LetsOwnKeysWinAndThenTheFirst()
    {
        var options = Load("x-a: &a {size: 1, timeout: 1s}\nx-b: &b {size: 2, timeout: 2s, bind-addr: ':2'}\ngroup: {timeout: 3s, <<: [*a, *b]}");

        Assert.Equal((1, TimeSpan.FromSeconds(3), ":2"), (options.Size, options.Timeout, options.Address));
    }

    [Theory]
    [InlineData("color: *blue", "does not match an earlier anchor")]
    [InlineData("group: &self {inner: *self}", "does not match an earlier anchor")]
    [InlineData("color: &c blue\ngroup: {<<: *c}", "(<<) accepts a mapping")]
    [InlineData("x-a: &a {sise: 1}\ngroup: *a", "did you mean group.size?")]
    [InlineData("x-a: {size: 1}", "no such option")]
    public void Alias_ThatIsWrong_IsRefused(string yaml, string reason) =>
        Assert.Contains(reason, Assert.Single(SampleOptions.Problems(yaml: yaml)), StringComparison.Ordinal);

    [Theory]
    [InlineData(9, "expand to more than 1024 KiB")]
    [InlineData(1, "nested too deeply")]
    public void Aliases_ThatGrowWithoutEnd_AreRefused(int width, string reason)
    {
        var lines = Enumerable.Range(1, 60).Select(i => $"x-{i}: &a{i} [{string.Join(", ", Enumerable.Repeat($"*a{i - 1}", width))}]");

        Assert.Contains(reason, YamlText.FindMistake("x-0: &a0 lol\n" + string.Join('\n', lines))?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pico token mint --help", "--force ", "<bool>")]
    [InlineData("pico status check --help", "status check [<id>]", "<what>")]
    [InlineData("pico status --help", "<what>", "<bool>")]
    [InlineData("pico check --help", "docs/without-kubernetes.md", "production.md")]
    public async Task Help_ShowsWhatToType(string line, string part, string absent) =>
        Assert.DoesNotContain(absent, await _folder.ExpectAsync(line, 0, part), StringComparison.Ordinal);

    private static SampleOptions Load(string yaml)
    {
        var loaded = SampleOptions.Load(yaml: yaml);
        Assert.Empty(loaded.Problems);
        return loaded.Value;
    }
}
