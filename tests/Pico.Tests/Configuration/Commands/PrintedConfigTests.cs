using System.Text.RegularExpressions;
using Pico.AgentCommands;
using Pico.Cli.Verbs;
using Pico.Configuration.Commands;
using Pico.Options.Definitions;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Configuration.Commands;

/// <summary><c>--config</c> reads what <c>--print-config</c> prints.</summary>
public sealed class PrintedConfigTests : IDisposable
{
    private const int Draws = 60;

    private static readonly string[] Values =
    [
        "", "0", "3", "16", "2000", "0.25", "1500ms", "45s", "1h30m", "64KiB", "1.5MB", "10Mbit/s", ":9000", "[::1]:9001", "10.0.0.0/8,fd00::/8", "null", "off",
        "shop", "a.example.com", "jobs/workers", "app=pico", "100m", "64Mi", "20000-20100", "ES256", "https://a.example.com/x", "wss://a.example.com:30443",
        "it's: \"so\" # \\ é", " two\r\n\tlines\n", "*a, &b {c}", "abcdefghijklmnopqrstuvwxyz0123456789", "X-A: 1, 2", "db=:15432,web=:15080?open=true",
        "db/5432,web/https://[::1]:8443?health=/a%2Cb&host=local,net/proxy://?allow=a.corp:1+10.0.0.0/8:2",
        """{"name":"eu","jwks-url":"https://a.example.com/keys","namespaces":{"shop":["a-*"]}}""",
    ];

    private readonly TempFolder _folder = new();

    public static TheoryData<string, string> Commands =>
    [
        .. from program in (string[])["pico", "pico-agent"]
           from verb in VerbsOf(program)
           where verb.Options.Any()
           select (program, verb.Path),
    ];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task RandomOptions_ArePrintedAndReadAsTheSame(string program, string command)
    {
        var options = VerbsOf(program).Single(verb => verb.Path == command).Options.ToArray();
        var file = _folder.Write("it's a file", "");
        var required = Required(command, file);
        // The seed 0 stands for the defaults.
        foreach (var seed in (int[])[0, 1, TestSeed.Get()])
        {
            TestContext.Current.TestOutputHelper!.WriteLine($"seed {seed}");
            var random = new Random(seed);
            var given = options.Where(_ => seed == 1 || (seed > 0 && random.Next(2) == 0)).ToDictionary(option => option, option => Draw(option, file, random));
            var printed = await PrintAsync();
            // An option that is refused gets another value, and in the end is left out.
            for (var round = 0; printed.ExitCode != 0 && given.Count > 0; round++, printed = await PrintAsync())
            {
                var refused = given.Keys.Where(option => printed.Error.Contains($"\n  {option.Name} (", StringComparison.Ordinal)).ToList();
                // A rule that names an option which is not set concerns one of its neighbours.
                if (refused.Count == 0)
                    given.Remove(given.Keys.MaxBy(option => option.Name.AsSpan().CommonPrefixLength(printed.Error.Split("\n  ")[1]))!);
                foreach (var option in refused)
                {
                    given[option] = Draw(option, file, random);
                    if (round >= Draws)
                        given.Remove(option);
                }
            }

            Assert.True(seed != 1 || given.Count >= options.Length / 2, $"only {given.Count} of {options.Length} options are set");
            var secrets = given.Where(pair => pair.Key.IsSecret).ToDictionary(pair => pair.Key.Variable, pair => pair.Value);
            var again = await RunAsync(program, command, secrets, "--config", _folder.Write("printed.yaml", printed.Out));
            Assert.True((printed.ExitCode, again.ExitCode) == (0, 0), printed.Error + again.Error);
            Assert.Equal(WithoutSources(printed.Out), WithoutSources(again.Out));
            Assert.True(seed > 0 || again.Error.Length == 0, again.Error);

            Task<(int ExitCode, string Out, string Error)> PrintAsync() => RunAsync(
                program, command, given.Select(pair => (pair.Key.Variable, pair.Value)).UnionBy(required, pair => pair.Variable).ToDictionary());
        }
    }

    [Fact]
    public async Task ListWhoseItemsMayHaveCommas_KeepsItsItems()
    {
        const string Headers = "header: ['A: 1,2', 'B: 3']";
        _folder.Write("printed.yaml", await _folder.ExpectAsync("pico bench --header A:1,2 --header B:3 --print-config", 0, Headers));

        await _folder.ExpectAsync("pico bench --config @printed.yaml --print-config", 0, Headers);
    }

    [Theory]
    [InlineData("agent", "a/1 --token abc", "PICO_TOKEN")]
    [InlineData("agent", "a/1 --http-proxy http://ann:word@proxy:3128", "PICO_HTTP_PROXY")]
    [InlineData("server", "--proxy.auth.secret abcdefghijklmnopqrstuvwxyz0123456789", "PICO_PROXY_AUTH_SECRET")]
    [InlineData("server", "--proxy.auth.require-endpoints --proxy.auth.jwks-url https://a.example.com/keys?key=abc", "PICO_PROXY_AUTH_JWKS_URL")]
    public async Task HiddenSecret_IsAnErrorThatSaysSo(string verb, string options, string variable)
    {
        _folder.Write("printed.yaml", await _folder.ExpectAsync($"pico {verb} {options} --print-config", 0, "# default"));

        var error = await _folder.ExpectAsync($"pico {verb} --config @printed.yaml --print-config", 2, "--print-config redacted this secret");

        Assert.Matches($"^pico {verb}: the configuration .*:\n.*{variable}\n", error);
    }

    private static IEnumerable<Verb> VerbsOf(string program) =>
        (program == "pico" ? PicoVerbs.CreateAll() : AgentVerbs.Create(program)).SelectMany(verb => verb.Runnable);

    private static (string Variable, string Value)[] Required(string command, string file) => command switch
    {
        "agent" or "check" or "invite" => [("PICO_ENDPOINTS", "a/a.corp:1"), ("PICO_SERVER", "wss://a.example.com")],
        "controller" => [("PICO_AGENT_SERVER", "wss://a.example.com")],
        "token mint" => [("PICO_KEY", file), ("PICO_ENDPOINTS", "a")],
        _ => [],
    };

    private static string Draw(OptionDefinition option, string file, Random random)
    {
        string[] values = option.IsSwitch ? ["yes", "false"] : option.IsFile ? [file] : option.Choices.Count > 0 ? [.. option.Choices] : Values;
        return values[random.Next(values.Length)];
    }

    private static string WithoutSources(string printed) => Regex.Replace(printed, @"(?m)  # \S+$", "");

    private static async Task<(int ExitCode, string Out, string Error)> RunAsync(
        string program, string command, Dictionary<string, string> variables, params string[] flags)
    {
        using StringWriter output = new(), error = new();
        var executable = program == "pico" ? PicoVerbs.CreateProgram() : AgentVerbs.CreateProgram();
        var exitCode = await executable.RunAsync([.. command.Split(' '), .. flags, "--print-config"], variables, output, error, PacedClock.Shared);
        return (exitCode, $"{output}", $"{error}");
    }
}
