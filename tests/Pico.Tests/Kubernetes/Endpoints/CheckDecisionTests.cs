using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>What the controller believes after each answer of an agent, and how many seconds it waits before it asks again.</summary>
public sealed class CheckDecisionTests
{
    [Theory]
    [InlineData("selected", "ok unhealthy ok", "ok 2, ServiceUnhealthy 2, ok 2")]
    [InlineData("selected", "dialing ok", "NotConnected 2, ok 2")]
    [InlineData("selected", "ok silent silent silent ok", "ok 2, ok 2, ok 2, silent 30, ok 2")]
    [InlineData("selected", "ok silent silent ok silent", "ok 2, ok 2, ok 2, ok 2, ok 2")]
    [InlineData("selected", "silent silent silent", "silent 2, silent 2, silent 30")]
    [InlineData("selected", "ok cut cut ok", "ok 2, ok failed 2, ok failed-again 2, ok 2")]
    [InlineData("selected", "ok cut cut cut cut cut",
        "ok 2, ok failed 2, ok failed-again 2, ok failed-again 2, ok failed-again 2, NotConnected failed-again 2")]
    [InlineData("selected", "cut cut ok", "NotConnected failed 2, NotConnected failed-again 2, ok 2")]
    [InlineData("selected unready", "silent silent silent silent ok", "unknown 2, unknown 2, unknown 2, unknown 2, ok 2")]
    [InlineData("selected unready", "ok silent silent silent", "ok 2, ok 2, ok 2, ok 2")]
    [InlineData("annotated", "ok ok", "ok 30, ok 30")]
    [InlineData("annotated", "dialing ok", "NotConnected 2, ok 30")]
    [InlineData("annotated", "silent ok", "silent 30, ok 30")]
    [InlineData("annotated", "ok silent silent silent", "ok 30, ok 30, ok 30, silent 30")]
    [InlineData("annotated", "ok cut cut cut", "ok 30, ok failed 2, ok failed-again 30, NotConnected failed-again 30")]
    [InlineData("annotated", "unhealthy unhealthy ok", "ServiceUnhealthy 2, ServiceUnhealthy confirmed 30, ok 30")]
    [InlineData("annotated", "unhealthy ok unhealthy", "ServiceUnhealthy 2, ok 30, ServiceUnhealthy 2")]
    [InlineData("annotated starting", "unhealthy unhealthy unhealthy", "ServiceUnhealthy 10, ServiceUnhealthy 2, ServiceUnhealthy confirmed 30")]
    [InlineData("annotated starting", "ok", "ok 30")]
    [InlineData("annotated unready", "silent ok unhealthy unhealthy", "unknown 2, ok 2, ServiceUnhealthy 2, ServiceUnhealthy 2")]
    [InlineData("annotated selected", "ok unhealthy unhealthy", "ok 2, ServiceUnhealthy 2, ServiceUnhealthy confirmed 2")]
    public void Answers_LeadToABeliefAndAPause(string traits, string answers, string expected) => Assert.Equal(expected, Decide(traits, answers, groupSize: 1));

    [Theory]
    [InlineData("selected", 200, "ok", "ok 2")]
    [InlineData("selected", 500, "ok", "ok 5")]
    [InlineData("selected", 500, "ok cut", "ok 5, ok failed 2")]
    [InlineData("selected unready", 500, "silent", "unknown 5")]
    [InlineData("annotated", 3000, "ok", "ok 30")]
    [InlineData("annotated", 5000, "ok cut", "ok 50, ok failed 50")]
    public void Pause_GrowsWithTheGroup_UnlessAnEndpointsTunnelMayResume(string traits, int groupSize, string answers, string expected) =>
        Assert.Equal(expected, Decide(traits, answers, groupSize));

    [Theory]
    [InlineData("sidecar", null, false)]
    [InlineData("sidecar", 59, false)]
    [InlineData("sidecar", 60, true)]
    [InlineData("gateway", 3600, false)]
    public void Application_HasStarted_OnceItsOwnPodHasBeenReadyForAMinute(string agent, int? seconds, bool hasStarted)
    {
        var readyFor = TimeSpan.FromSeconds(1) * seconds;

        Assert.Equal(hasStarted, new CheckedPod(Pod(isAnnotated: false) with { Agent = agent }, HasPicoEndpoint: true, readyFor).HasStarted);
    }

    private static string Decide(string traits, string answers, int groupSize)
    {
        var pod = Pod(Has("annotated")) with { IsReady = !Has("unready") };
        var readyAtFirst = TimeSpan.FromSeconds(Has("starting") ? 50 : 3600);
        var now = TimeSpan.Zero;
        var silences = 0;
        AgentReport? believed = null;
        var steps = new List<string>();
        foreach (var word in answers.Split(' '))
        {
            var subject = new CheckedPod(pod, Has("selected"), pod.IsReady ? readyAtFirst + now : null);
            var answer = word == "silent" ? new(pod.Uid, null, "") : AgentReport.Read(pod.Uid, ScriptedAgentPort.Page(word));
            var decision = CheckDecision.Of(subject, answer, believed, silences, groupSize, now);
            believed = decision.Report ?? believed;
            silences = decision.Silences;
            now += decision.Pause;
            steps.Add($"{Describe(believed)} {decision.Pause.TotalSeconds}");
        }

        return string.Join(", ", steps);

        bool Has(string trait) => traits.Split(' ').Contains(trait);
    }

    private static AgentPod Pod(bool isAnnotated)
    {
        var pod = InjectedPods.Create("orders", isAnnotated ? "pico.dev/endpoints: orders/8080" : "pico.dev/inject: 'true'");
        return AgentPod.Of(KubeJson.Deserialize<V1Pod>(pod.ToJsonString()))!;
    }

    private static string Describe(AgentReport? report) => report switch
    {
        null => "unknown",
        { Endpoints: null } => "silent",
        { HasFailedBefore: true } => $"{ReasonOf(report)} failed-again",
        { Failure: not null } => $"{ReasonOf(report)} failed",
        { IsServiceFailureConfirmed: true } => $"{ReasonOf(report)} confirmed",
        _ => ReasonOf(report),
    };

    private static string ReasonOf(AgentReport report) => report.FaultOf("orders")?.Reason ?? "ok";
}
