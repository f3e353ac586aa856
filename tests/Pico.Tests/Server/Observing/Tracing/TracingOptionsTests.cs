using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Server.Hosting;
using Pico.Server.Observing.Tracing;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Observing.Tracing;

[Collection(nameof(Alone))] // an export hears the spans of all servers in the process, which makes them send traceparent
public sealed class TracingOptionsTests
{
    [Theory]
    [InlineData("", false)]
    [InlineData("OTEL_SERVICE_NAME=pico", false)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4317", true)]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://collector:4318/v1/traces", true)]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT=http://collector:4318/v1/metrics", false)]
    [InlineData("OTEL_TRACES_EXPORTER=otlp", true)]
    [InlineData("OTEL_TRACES_EXPORTER=none OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4317", false)]
    [InlineData("OTEL_SDK_DISABLED=true OTEL_TRACES_EXPORTER=otlp", false)]
    [InlineData("OTEL_SDK_DISABLED=True OTEL_TRACES_EXPORTER=otlp", false)]
    [InlineData("OTEL_TRACES_EXPORTER=OTLP", true)]
    [InlineData("OTEL_TRACES_EXPORTER=console,otlp", true)]
    [InlineData("OTEL_TRACES_EXPORTER=None OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4317", false)]
    [InlineData("OTEL_TRACES_EXPORTER=zipkin OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4317", true)]
    [InlineData("OTEL_TRACES_EXPORTER=console", false)]
    public void IsEnabled_ByTheStandardVariables(string variables, bool expected) => Assert.Equal(expected, Options(variables).IsEnabled);

    [Theory]
    [InlineData("OTEL_TRACES_EXPORTER", "jaeger", "")]
    [InlineData("OTEL_TRACES_EXPORTER", "otlp,console", "otlp")]
    [InlineData("OTEL_SDK_DISABLED", "1", "")]
    [InlineData("OTEL_TRACES_SAMPLER", "jaeger_remote", "")]
    [InlineData("OTEL_TRACES_SAMPLER_ARG", "10%", "")]
    [InlineData("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json", "http/protobuf")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http", "")]
    [InlineData("OTEL_EXPORTER_OTLP_COMPRESSION", "zstd", "")]
    [InlineData("OTEL_EXPORTER_OTLP_TIMEOUT", "10s", "")]
    [InlineData("OTEL_BSP_MAX_QUEUE_SIZE", "0", "")]
    [InlineData("OTEL_RESOURCE_ATTRIBUTES", "team=web,nonsense", "team=web")]
    [InlineData("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "-1", "")]
    public void Value_ThatIsNotUnderstood_IsWarnedOfAndIgnored(string name, string value, string meaning)
    {
        var options = TestServer.Options();
        options.Tracing = Options($"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 {name}={value}");
        Assert.Equal(meaning, options.Tracing.Value(name));
        Assert.Empty(ServerOptionsValidator.Validate(options));
        Assert.Equal((name, value), Assert.Single(options.Tracing.Misunderstood().Select(m => (m.Name, m.Value))));
    }

    [Theory]
    [InlineData("OTEL_TRACES_SAMPLER", "ParentBased_Always_On", "parentbased_always_on")]
    [InlineData("OTEL_EXPORTER_OTLP_PROTOCOL", "GRPC", "grpc")]
    [InlineData("OTEL_EXPORTER_OTLP_PROTOCOL", "HTTP/Protobuf", "http/protobuf")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_COMPRESSION", "GZIP", "gzip")]
    [InlineData("OTEL_SDK_DISABLED", "False", "false")]
    [InlineData("OTEL_TRACES_EXPORTER", " OTLP ", "otlp")]
    [InlineData("OTEL_BSP_MAX_QUEUE_SIZE", "100", "100")]
    public void Value_OfAList_IsTheSameInAnyCase(string name, string value, string meaning)
    {
        var options = new TracingOptions { Variables = new Dictionary<string, string> { [name] = value, ["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://127.0.0.1:1" } };
        Assert.Equal(meaning, options.Value(name));
        Assert.Empty(options.Misunderstood());
    }

    [Fact]
    public void Sampler_ThatIsNotUnderstood_LeavesPicosOwnRule()
    {
        using var tracer = new Tracer(new ServerOptions().CreateIdentity(), new TestClock(), Options("OTEL_TRACES_SAMPLER=xray"));
        Assert.Equal(Tracer.TracesPerSecond, Enumerable.Range(0, 1000).Count(_ => tracer.MayRecord(default)));
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=127.0.0.1:24317", "http://127.0.0.1:24317")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=collector:4317", "http://collector:4317")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=localhost:4318/v1/traces", "http://localhost:4318/v1/traces")]
    [InlineData("OTEL_TRACES_EXPORTER=otlp OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=nowhere", "a URL such as http://collector:4317")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=tcp://collector:4317", "a URL such as http://collector:4317")]
    public void Endpoint_ThatIsNoUrl_IsWarnedOfWithWhatWouldBeRight_AndThereAreNoTraces(string variables, string right)
    {
        var options = Options(variables);
        Assert.False(options.IsEnabled);
        var (name, _, instead, allowed) = Assert.Single(options.Misunderstood());
        Assert.EndsWith("_ENDPOINT", name, StringComparison.Ordinal);
        Assert.Equal(("tracing is disabled", right), (instead, allowed));
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS=secret")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_HEADERS=a=b,Authorization:secret")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=user:secret@collector:4317")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://localhost:45197#secret@collector.invalid:4318")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://ann:a@localhost/secret@collector.invalid:4318")]
    public void Value_ThatMayBeASecret_IsNotShown(string variable) =>
        Assert.DoesNotContain("secret", Assert.Single(Options($"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 {variable}").Misunderstood()).ToString(), StringComparison.Ordinal);

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT", "127.0.0.1:24317")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "nonsense")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "=")]
    [InlineData("OTEL_EXPORTER_OTLP_CERTIFICATE", "/nowhere.pem")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE", "/nowhere.pem")]
    [InlineData("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", "/nowhere.pem")]
    [InlineData("OTEL_RESOURCE_ATTRIBUTES", "nonsense")]
    public async Task Server_WithAValueThatTheExporterRefuses_StartsAndNamesTheVariable(string name, string value)
    {
        using var log = new RecordingLogger();
        using var receiver = new Fixtures.Agent.TestService(IPAddress.Loopback);
        var variables = new Dictionary<string, string> { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://127.0.0.1:{receiver.Port}", [name] = value };
        await using var server = await TestServer.StartAsync(options => options.Tracing = new() { Variables = variables }, log);

        Assert.Contains(log.Messages, m => m.Level == LogLevel.Warning && m.Message.Contains(name, StringComparison.Ordinal));
    }

    [Fact]
    public void MayRecord_WithoutASampler_TheFirstOfEachSecondAndWhatClientsRecord()
    {
        var time = new TestClock();
        using var tracer = new Tracer(new ServerOptions().CreateIdentity(), time, new TracingOptions());
        Assert.Equal(Tracer.TracesPerSecond, Count());
        Assert.True(tracer.MayRecord(Parent(ActivityTraceFlags.Recorded)));
        Assert.False(tracer.MayRecord(Parent(ActivityTraceFlags.None)));
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(Tracer.TracesPerSecond, Count());

        int Count() => Enumerable.Range(0, 1000).Count(_ => tracer.MayRecord(default));
    }

    [Fact]
    public void MayRecord_WithASampler_LeavesItToThat()
    {
        using var tracer = new Tracer(new ServerOptions().CreateIdentity(), new TestClock(), Options("OTEL_TRACES_SAMPLER=always_on"));
        Assert.All(Enumerable.Range(0, 1000), _ => Assert.True(tracer.MayRecord(default)));
        Assert.True(tracer.MayRecord(Parent(ActivityTraceFlags.None)));
    }

    [Fact]
    public void UnrecordedTrace_IsAParentThatCanBeBelieved()
    {
        for (var i = 0; i < 1000; i++)
        {
            var context = UnrecordedTrace.Create().ToContext();
            Assert.Equal(ActivityTraceFlags.None, context.TraceFlags);
        }
    }

    private static ActivityContext Parent(ActivityTraceFlags flags) => new(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), flags);

    private static TracingOptions Options(string variables) => new()
    {
        Variables = variables.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(v => v.Split('=', 2)).ToDictionary(v => v[0], v => v[1]),
    };
}
