using System.Net;
using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.AgentCommands;
using Pico.AgentCommands.Endpoints;
using Pico.Cli.Verbs;
using Pico.Configuration.Loading;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Settings;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>What a new user gets wrong is named at once, together with what would be right.</summary>
public sealed class OrdinaryMistakeTests : IDisposable
{
    private const string Invite = "pico invite acme --out @acme.yaml --client jobs/workers";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("agent", "localhost:5432", true)]
    [InlineData("agent", "3306", true)]
    [InlineData("agent", "[fd00::1]:5432?host=local", true)]
    [InlineData("compose", "db.corp:27017", true)]
    [InlineData("kubernetes", "db.corp:6379", true)]
    [InlineData("agent", "http://localhost:5432", false)]
    [InlineData("agent", "tcp://localhost:5432", false)]
    [InlineData("agent", "localhost:4000", false)]
    public async Task DatabaseWithoutTcp_IsNamedByInvite_ByTheAgentOfItsFile_AndByTheInjector(string form, string address, bool warns)
    {
        using var log = new RecordingLogger();
        using var table = new EndpointTable(new TestClock(), log);

        var said = await _folder.ExpectAsync($"{Invite} db/{address} --server wss://a.example.com --for {form}", 0, "pico.dev/forward: 15432=*");
        var endpoints = InvitedAgent.Load(form, Read("acme.yaml"), _folder).Agent.Endpoints;
        table.Update(endpoints);
        table.Update(endpoints);
        var injection = Inject($"pico.dev/endpoints: 'db/{address}'");

        Assert.Equal(InjectionOutcome.Injected, injection.Outcome);
        Assert.All([said, $"{log}", string.Concat(injection.Problems)], text => Assert.Equal(warns ? 1 : 0, text.AsSpan().Count("Use tcp://")));
    }

    [Theory]
    [InlineData("127.0.0.105:5432", true)]
    [InlineData("127.0.0.105:3306", true)]
    [InlineData("http://127.0.0.105:5432", false)]
    public async Task DatabaseWithoutTcp_IsNamedByCheck(string address, bool warns)
    {
        using var database = new TcpListener(IPEndPoint.Parse(address.Replace("http://", "", StringComparison.Ordinal)));
        Assert.SkipWhen(Record.Exception(database.Start) is not null, "A database of this machine has that port on all addresses.");
        await using var node = new TestNode();
        using var output = new StringWriter();

        await AgentVerbs.CreateProgram().RunAsync(
            ["check", $"db/{address}", "--server", $"{node.Url}"], new Dictionary<string, string>(), output, output, PacedClock.Shared);

        Assert.Equal(warns, $"{output}".Contains("Use tcp://127.0.0.105:", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("{id: db, address: 5432}", true)]
    [InlineData("{id: db, address: 5432, protocol: http}", false)]
    public void DatabaseWithoutTcp_InTheEndpointsFile_IsDoubted(string entry, bool warns)
    {
        using var file = new StringReader($"endpoints: [{entry}]");

        Assert.Equal(warns, DatabaseNotice.For(Assert.Single(EndpointFileParser.Parse(file, "endpoints.yaml", []))) is not null);
    }

    [Theory]
    [InlineData("server", "upstream.auth.secret", "upstream.auth.secret-files")]
    [InlineData("server", "proxy.auth.secret", "proxy.auth.secret-files")]
    [InlineData("server", "admin.auth.public-key", "admin.auth.public-key-files")]
    [InlineData("server", "cluster.key", "cluster.key-files")]
    [InlineData("agent a/1", "token", "token-file")]
    [InlineData("agent a/1", "server-tls.ca", "server-tls.ca-file")]
    [InlineData("forward", "token", "token-file")]
    public async Task PathInThePlaceOfASecret_IsRefused_FromEachSource(string verb, string option, string twin)
    {
        var (path, line, advice) = (_folder.Write("upstream-hmac.secret", "x"), $"pico {verb} --print-config", $"pass the path to {twin}");
        _folder.Write("pico.yaml", $"{option}: {path}");

        await _folder.ExpectAsync($"{line} --{option} {path}", 2, advice);
        await _folder.ExpectAsync($"{line} --config @pico.yaml", 2, advice);
        await _folder.ExpectAsync(line, 2, advice, new() { [AgentOptionRules.Variable(option)] = path });
    }

    [Theory]
    [InlineData("pico server --proxy.auth.secret /k3Jx0bQ/9ZrT1uVwYy2+Aa4Cc6Ee8Gg0Ii2Kk4Mm6o=")]
    [InlineData("pico server --proxy.auth.secret a-long-(secret)-that-goes-on…and-on-and-on")]
    [InlineData("pico agent a/1 --token /tmp")]
    public Task Secret_ThatOnlyResemblesAFileOrAHiddenValue_IsAccepted(string line) => _folder.ExpectAsync($"{line} --print-config", 0, "'(secret)'");

    [Theory]
    [InlineData("agents.example.com:30443", "wss://agents.example.com:30443")]
    [InlineData("localhost:8001", "ws://localhost:8001")]
    [InlineData("ws://agents.example.com:30443", "ws://agents.example.com:30443")]
    public async Task ServerWithoutAScheme_GetsTlsInAnInvitation_IfItsPortEndsIn443(string given, string written)
    {
        await _folder.ExpectAsync($"{Invite} web/4000 --server {given}", 0, "Send acme.yaml");

        await _folder.ExpectAsync("pico agent --config @acme.yaml --print-config", 0, $"server: '{written}'");
    }

    [Theory]
    [InlineData("pico agent a/1 --server agents.example.com:30443", 0, "'ws://agents.example.com:30443'")]
    [InlineData("pico forward --server agents.example.com:30443", 0, "'ws://agents.example.com:30443'")]
    [InlineData("pico agent –endpoints a/localhost:4000", 2, "– is a typographic dash")]
    [InlineData("pico-agent —endpoints a/localhost:4000", 2, "— is a typographic dash")]
    [InlineData("pico agent a/1 --token abc –name b", 2, "– is a typographic dash")]
    [InlineData("pico agent --endpoints “a/localhost:4000”", 2, "“ is a curly quote")]
    [InlineData("pico forward ‘15432=*’", 2, "‘ is a curly quote")]
    [InlineData("pico agent --endpoints\u00A0a/1", 2, "no-break space")]
    [InlineData("pico server --proxy.auth.secret “abcdefghijklmnopqrstuvwxyz0123456789”", 0, "curly quotes are treated as part of the value")]
    [InlineData("pico server --proxy.auth.secret /etc/pico/missing/upstream-hmac.secret", 0, "from a file, use proxy.auth.secret-files")]
    [InlineData("pico-agent check acme.yaml", 2, "--config acme.yaml")]
    [InlineData("pico-agent acme.yaml", 2, "--config acme.yaml")]
    [InlineData("pico-agent agent acme.yaml", 2, "--config acme.yaml")]
    [InlineData("pico-agent ./acme.yml", 2, "--config ./acme.yml")]
    [InlineData("pico server pico.yaml", 2, "--config pico.yaml")]
    [InlineData("pico agent a/1?health=/api.yaml", 0, "health=/api.yaml")]
    [InlineData("pico server --proxy.access-log.output off", 0, "set proxy.access-log.enabled to false")]
    [InlineData("pico agent --server.url ws://a:1", 2, "did you mean --server?")]
    [InlineData("pico agent --auth.api-key abc", 2, "did you mean --token?")]
    [InlineData("pico server --auth.token-hmac-secret-key abc", 2, "did you mean --upstream.auth.secret?")]
    [InlineData("pico server --upstream.auth.hmac-secret-key abc", 2, "did you mean --upstream.auth.secret?")]
    [InlineData("pico server --cluster.node-id a", 2, "did you mean --node-id?")]
    public Task CommandLine_GetsItsAdvice(string line, int exitCode, string advice) => _folder.ExpectAsync($"{line} --print-config", exitCode, advice);

    [Theory]
    [InlineData("log:\n\u00A0\u00A0level: debug", 2, "pico.yaml:2: a no-break space (U+00A0)")]
    [InlineData("endpoints:\n\u00A0 - id: b\n\u00A0 \u00A0 address: 1", 2, "pico.yaml:2: a no-break space")]
    [InlineData("endpoints:\n  -\u00A0b/1", 2, "pico.yaml:2: a no-break space")]
    [InlineData("name: a\nconnections:\u00A02\ngrace-period: 1s", 2, "pico.yaml:2: a no-break space")]
    [InlineData("name: a\u00A0b # c:\u00A0d\nmax-bandwidth: 10\u00A0Mbit/s", 0, "name: 'a\u00A0b'")]
    [InlineData("name: |-\n  \u00A0a: b", 0, "name: '\u00A0a: b'")]
    [InlineData("```yaml\nname: a\n```", 2, "pico.yaml:1: invalid YAML")]
    [InlineData("server: “wss://a.example.com”", 2, "curly quote")]
    [InlineData("connection-log: off", 0, "To disable the log, omit the option. If you intended that file name, use ./off")]
    [InlineData("connection-log: none", 0, "use ./none")]
    [InlineData("connection-log: false", 0, "use ./false")]
    [InlineData("connection-log: STDOUT", 0, "For standard output, use 'stdout'")]
    [InlineData("listeners:\n- endpoint_id: a", 2, "did you mean endpoints?")]
    [InlineData("connect:\n  url: http://a:1", 2, "did you mean server or token?")]
    public Task File_GetsItsAdvice(string yaml, int exitCode, string advice) =>
        _folder.ExpectAsync($"pico agent a/1 --config {_folder.Write("pico.yaml", yaml)} --print-config", exitCode, advice);

    [Fact]
    public Task VariableOfPiko_GetsItsAdvice() =>
        _folder.ExpectAsync("pico server --print-config", 0, "did you mean PICO_NODE_ID?", new() { ["PICO_CLUSTER_NODE_ID"] = "a" });

    [Theory]
    [InlineData("pico.dev/endpoints: “web/8080”", "curly quote")]
    [InlineData("pico.dev/endpoints: web/8080, pico.dev/connection-log: 'off'", "use ./off")]
    public void Annotation_GetsItsAdvice(string annotations, string advice) =>
        Assert.Contains(advice, Assert.Single(Inject(annotations).Problems), StringComparison.Ordinal);

    [Fact]
    public Task CustomersFile_IndentedWithNoBreakSpaces_NamesTheCharacter()
    {
        _folder.Write("customers.yaml", "apiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata:\n\u00A0\u00A0name: acme\n");

        return _folder.ExpectAsync("pico check-customers @customers.yaml", 2, "line 4: a no-break space");
    }

    [Fact]
    public void CustomersFile_WithPastedTextInACommentOrAValue_IsRead()
    {
        const string Yaml = "# Acme\u00A0Inc.\nname: Acme\u00A0Inc.\nnote: |\n  ```\n  contact\u00A0: Ann\n  ```\n";

        Assert.Null(Assert.Single(YamlDocuments.Read(Yaml)).Mistake);
    }

    [Fact]
    public async Task CertificateAndKey_Swapped_AreNamedAtServerAndAgent()
    {
        using var authority = new TestAuthority("Acme");
        using var own = authority.Issue("localhost");
        var (certificate, key) = (CertificateFiles.WriteChain(_folder.Path, "tls.crt", own), CertificateFiles.WriteKey(_folder.Path, "tls.key", own));

        await _folder.ExpectAsync($"{Typed.Server} --proxy.tls.certificate-file {key} --proxy.tls.key-file {certificate}", 2, "are swapped");
        var failure = Assert.Throws<TlsException>(() => ClientCertificate.Read(TlsSettings.Default with { CertificateFile = key, KeyFile = certificate }));
        Assert.Contains("are swapped", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Log_CountsOneKey_AndLeavesACertificateOut()
    {
        using var log = new RecordingLogger();

        AuthLog.KeysLoaded(log, "a.pem", 1);

        Assert.Equal("a.pem: 1 key is in use", $"{log}");
        Assert.Equal("server-tls.ca=(PEM text) (a.yaml)", $"{new EffectiveOption("server-tls.ca", "-----BEGIN CERTIFICATE----- MIIB", "a.yaml")}");
    }

    [Fact]
    public void WorkersPage_NamesTheSidecarsPort_AndTheAnnotationThatMovesIt()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "many-customers.md"));

        Assert.Matches($"{new AgentTemplate().Port}.*{AgentPort.Annotation}", page);
        Assert.Contains("127.0.0.1:9004", $"{Inject($"pico.dev/forward: '15432=*', {AgentPort.Annotation}: '9004'").Patch}", StringComparison.Ordinal);
    }

    private static InjectionResult Inject(string annotations)
    {
        var template = new AgentTemplate { ClientAudience = "pico-clients" };
        var pod = Manifests.Parse($"metadata: {{name: a, annotations: {{{annotations}}}}}\nspec: {{containers: [{{name: main, image: a}}]}}");
        return new PodInjector(template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef").Inject(pod, "shop");
    }

    private string Read(string name) => File.ReadAllText(_folder.File(name));
}
