using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Watching;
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
    public async Task Answers_LeadToABeliefAndAPause(string traits, string answers, string expected)
    {
        using var cluster = new FedView();
        using var agent = new ScriptedAgentPort();
        using var stop = new CancellationTokenSource();
        using var checker = new AgentChecker(cluster.View, cluster.Clock, NullLogger.Instance);
        var pod = AddPod(cluster, traits.Split(' '), agent.Port);
        Task? running = null;
        var pause = TimeSpan.Zero;
        var steps = new List<string>();

        foreach (var answer in answers.Split(' '))
        {
            agent.Answer = answer;
            running ??= checker.RunAsync(stop.Token);
            cluster.Clock.Advance(pause);
            pause = await cluster.Clock.WhenTimerAsync(typeof(WorkQueue<>));
            steps.Add($"{Describe(cluster.View.ReportOf(pod))} {pause.TotalSeconds}");
        }

        await stop.CancelAsync();
        await running!;
        Assert.Equal(expected, string.Join(", ", steps));
    }

    private static AgentPod AddPod(FedView cluster, string[] traits, int port)
    {
        var pod = InjectedPods.Create("orders", traits.Contains("annotated") ? "pico.dev/endpoints: orders/8080" : "pico.dev/inject: 'true'", port)
            .Ready(cluster.Clock.GetUtcNow().AddSeconds(traits.Contains("starting") ? -50 : -3600));
        if (traits.Contains("unready"))
        {
            pod["status"]!["conditions"] = null;
            pod["status"]!["initContainerStatuses"]![0]!["ready"] = false;
        }

        if (traits.Contains("selected"))
        {
            cluster.Api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "orders"));
            cluster.FeedEndpoint(RunningLeader.Orders);
        }

        cluster.Api.Put(InjectedPods.Path + "web", pod);
        return cluster.FeedPod(InjectedPods.Path + "web");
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
