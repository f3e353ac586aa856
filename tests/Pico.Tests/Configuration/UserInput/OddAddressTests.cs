using Pico.Agent.Endpoints;
using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>Addresses that look right, and are not.</summary>
public sealed class OddAddressTests : IDisposable
{
    // A label with Hebrew letters must not begin with a digit (RFC 5893), so this name has no ASCII form.
    private const string NoAsciiForm = "1\u05D5.corp";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("pico agent net/proxy://?allow=NAME:5432")]
    [InlineData("pico agent db/tcp://NAME:5432")]
    [InlineData("pico agent web/https://localhost:443?server-name=NAME")]
    [InlineData("pico agent web/80 --server wss://NAME")]
    [InlineData("pico agent web/80 --server wss://a.example.com --server-tls.server-name NAME")]
    [InlineData("pico agent web/80 --http-proxy http://NAME:3128")]
    [InlineData("pico forward 15432=db --server ws://NAME")]
    [InlineData("pico server --cluster.join NAME:8002")]
    [InlineData("pico server --upstream.auth.jwks-url https://NAME/keys --upstream.auth.require-endpoints")]
    [InlineData("pico status --server http://NAME:8003")]
    public async Task HostName_IsRefusedLikeAnyWrongOne_OnlyIfItHasNoAsciiForm(string line)
    {
        await _folder.ExpectAsync($"{line.Replace("NAME", "bücher.corp", StringComparison.Ordinal)} --print-config", 0, "");

        var said = await _folder.ExpectAsync($"{line.Replace("NAME", NoAsciiForm, StringComparison.Ordinal)} --print-config", 2, "");

        Assert.DoesNotContain("Exception", said, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"pico.dev/endpoints: 'net/proxy://?allow={NoAsciiForm}:5432'")]
    [InlineData($"pico.dev/endpoints: web/80, pico.dev/server: 'wss://{NoAsciiForm}'")]
    public void Annotation_WithAHostNameWithoutAnAsciiForm_IsNamed(string annotations) =>
        Assert.Contains(NoAsciiForm, string.Concat(Inject(annotations).Problems), StringComparison.Ordinal);

    [Theory]
    [InlineData("8080:80", true)]
    [InlineData("tcp://5432:5432", true)]
    [InlineData("0.0.0.0:80", false)]
    [InlineData("127.0.0.1:80", false)]
    [InlineData("8080", false)]
    public void PortMapping_IsExplainedByAgentAndInjector_AndNotRefused(string address, bool warns)
    {
        using var log = new RecordingLogger();
        using var table = new EndpointTable(new TestClock(), log);

        table.Update(EndpointSpecParser.Parse([$"web/{address}"], []));
        var injection = Inject($"pico.dev/endpoints: 'web/{address}'");

        Assert.Equal(["web"], table.Endpoints.Keys);
        Assert.Equal(InjectionOutcome.Injected, injection.Outcome);
        Assert.All([$"{log}", string.Concat(injection.Problems)], text => Assert.Equal(warns, text.Contains("not as a port mapping", StringComparison.Ordinal)));
    }

    [Fact]
    public void PortMapping_IsExplainedInTheFailure()
    {
        var service = Assert.Single(EndpointSpecParser.Parse(["web/8080:80"], [])).Service;

        Assert.Equal(
            "Connection timed out. 8080:80 was read as the IP address 0.0.31.144 and port 80, not as a port mapping. "
            + "Specify only the port at which the agent reaches the service, such as 8080, or HOST:PORT.",
            PortMappingNotice.AddTo("Connection timed out.", service));
    }

    private static InjectionResult Inject(string annotations)
    {
        var pod = Manifests.Parse($"metadata: {{name: a, annotations: {{{annotations}}}}}\nspec: {{containers: [{{name: main, image: a}}]}}");
        var injector = new PodInjector(new AgentTemplate(), new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef");
        return injector.Inject(pod, "shop");
    }
}
