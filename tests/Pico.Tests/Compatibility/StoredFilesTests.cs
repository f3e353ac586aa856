using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Agent.ClientPorts.Targets;
using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.AgentCommands.Endpoints;
using Pico.Configuration.Loading;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Compatibility;

/// <summary>The files of options, invitations, installed agents and addresses that the releases have written mean the same today.</summary>
public sealed class StoredFilesTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public static MatrixTheoryData<int, string> Options { get; } = new(StoredData.FormatsFrom(1), ["server", "agent", "controller", "forward 5432 orders"]);

    public static TheoryData<int> WithInvitations { get; } = [.. StoredData.FormatsFrom(3)];

    public static TheoryData<int> WithAddresses { get; } = [.. StoredData.FormatsFrom(7)];

    public static TheoryData<int> WithProxyProtocol { get; } = [.. StoredData.FormatsFrom(13)];

    [Theory]
    [MemberData(nameof(Options))]
    public async Task Configuration_WithEveryOptionOfTheRelease_MeansTheSame(int format, string command)
    {
        var words = command.Split(' ');
        var printed = StoredData.Read(format, $"{words[0]}.yaml");
        // What is empty was not set, and neither was a group that has nothing left.
        var set = string.Join('\n', printed.Split('\n').Where(line => !line.Contains(": ''", StringComparison.Ordinal)));
        set = Regex.Replace(set, @"^\S+:\n(?! )", "", RegexOptions.Multiline);

        var (exitCode, now, error) = await CommandLine.RunAsync([.. words, "--config", _folder.Write("pico.yaml", set), "--print-config"]);

        Assert.True(exitCode == 0, error);
        Assert.NotEmpty(Values(set));
        Assert.Subset(Values(now).ToHashSet(), Values(set).ToHashSet());
    }

    [Theory]
    [MemberData(nameof(WithInvitations))]
    public void Invitation_AsSentAndAsInstalled_HasItsServerSecretAndEndpoints(int format)
    {
        foreach (var name in (string[])["acme.yaml", "installed/etc/pico-agent/acme.yaml"])
        {
            var text = StoredData.Read(format, name);

            var agent = InvitedAgent.Load("file", text, _folder).Agent;

            Assert.Equal([new("wss://localhost:8001")], agent.Servers);
            Assert.Equal((SecretIn(text), "stdout"), (agent.Token, agent.ConnectionLog));
            Assert.Equal(["acme-web/http://127.0.0.1:8080", "acme-net/proxy://?allow=127.0.0.1:8080"], agent.Endpoints.Select(endpoint => $"{endpoint}"));
        }
    }

    [Theory]
    [MemberData(nameof(WithInvitations))]
    public async Task Unit_OfAnInstalledAgent_HasACommandThatTodaysAgentTakes(int format)
    {
        var unit = StoredData.Read(format, "installed/etc/systemd/system/pico-agent@acme.service");
        var config = _folder.Write("config", StoredData.Read(format, "installed/etc/pico-agent/acme.yaml"));
        var arguments = Regex.Match(unit, @"(?m)^ExecStart=\S+ (.*)").Groups[1].Value.Split(' ')
            .Select(word => word == "${CREDENTIALS_DIRECTORY}/config" ? config : word);

        var (exitCode, output, error) = await CommandLine.RunAsync([.. arguments, "--print-config"]);

        Assert.True(exitCode == 0, error);
        Assert.Contains("acme-web/http://127.0.0.1:8080", output, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(WithInvitations))]
    public void Manifest_OfAnInvitation_GivesTodaysAgentItsServerSecretAndEndpoints(int format)
    {
        var text = StoredData.Read(format, "globex.yaml");

        var settings = LoadInPod(text);

        var token = settings.Agent.TokenFile is { Length: > 0 } file ? File.ReadAllText(file) : settings.Agent.Token;
        var endpoints = EndpointFileParser.Parse(new StringReader(File.ReadAllText(settings.EndpointsFile)), settings.EndpointsFile, []);
        Assert.Equal([new("wss://localhost:8001")], settings.Agent.Servers);
        Assert.Equal(SecretIn(text), token);
        Assert.Equal("globex-web/http://web.shop:8080", $"{Assert.Single(endpoints)}");
    }

    [Theory]
    [MemberData(nameof(WithProxyProtocol))]
    public void Invitation_WithSendProxy_KeepsItsVersion(int format)
    {
        var agent = InvitedAgent.Load("file", StoredData.Read(format, "initech.yaml"), _folder).Agent;

        var endpoint = Assert.Single(agent.Endpoints);
        Assert.Equal(ProxyProtocolVersion.V2, endpoint.SendProxy);
        Assert.Equal("initech-mail/tcp://127.0.0.1:2525?send-proxy=v2", $"{endpoint}");
    }

    [Theory]
    [MemberData(nameof(WithAddresses))]
    public void PortsFile_GivesEachTargetTheAddressThatItsClientsKnow(int format)
    {
        const string Key = "0123456789abcdef0123456789abcdef";
        using var log = new RecordingLogger();
        var answers = File.ReadLines(StoredData.PathOf(format, "ports-answers.txt")).Select(line => line.Split(' '));
        var file = new AddressFile(_folder.Write("ports", StoredData.Read(format, "ports")), 15432);

        var store = new AddressStore(Key, file, TestSeed.CreateRandom(), PacedClock.Shared, log);

        Assert.Equal(2, store.Table.Addresses.Count);
        Assert.Equal(answers.ToDictionary(words => words[0], words => IPAddress.Parse(words[1])), store.Table.Addresses);
    }

    public void Dispose() => _folder.Dispose();

    private static string SecretIn(string text) => Assert.Single(Regex.Matches(text, "pico_secret_[0-9a-f]{64}")).Value;

    // Each option with its groups, as "a.b: 'value'", without the source.
    private static IEnumerable<string> Values(string yaml)
    {
        var groups = new Stack<(int Indent, string Name)>();
        var lines = yaml.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(l => !l.TrimStart().StartsWith('#')); // an unset option is a comment
        foreach (var line in lines.Select(l => l.Split("  # ")[0]))
        {
            var indent = line.Length - line.TrimStart().Length;
            while (groups.Count > 0 && groups.Peek().Indent >= indent)
                groups.Pop();
            if (line.EndsWith(':'))
                groups.Push((indent, line.Trim()));
            else
                yield return string.Concat(groups.Reverse().Select(g => g.Name)) + line.Trim();
        }
    }

    // The folder stands for /etc/pico, where the pod mounts the manifest's ConfigMap and Secret.
    private AgentSettings LoadInPod(string manifest)
    {
        var moved = manifest.Replace("/etc/pico/", $"{_folder.Path}/", StringComparison.Ordinal);
        JsonNode[] objects = [.. YamlDocuments.Read(moved).Select(document => JsonNode.Parse(document.Value.GetRawText())!)];
        foreach (var (name, content) in objects.SelectMany(item => (item["data"] ?? item["stringData"])?.AsObject() ?? []))
            _folder.Write(name, $"{content}");
        var pod = objects.Single(item => (string?)item["kind"] == "Deployment")["spec"]!["template"]!["spec"]!;
        var variables = pod["containers"]![0]!["env"]!.AsArray().ToDictionary(variable => $"{variable!["name"]}", variable => $"{variable!["value"]}");

        var loaded = ConfigurationLoader.Load(AgentSettings.Definitions, new Dictionary<string, RawValue>(), variables, []);

        Assert.Empty(loaded.Problems.Concat(loaded.Warnings));
        return loaded.Value;
    }
}
