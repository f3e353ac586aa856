using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Members;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Relaying;

/// <summary>
/// Applies a changed record or PicoEndpoint to the streams that other nodes relay to this node, even if they have not read the change.
/// Only the relaying node knows a stream's client. So it gets a notice with one <see cref="RelayedRule"/> per line, and rechecks its clients.
/// Notices cover open streams. For new streams, the rule is gossiped with this node's routes.
/// If a rule became stricter and a node does not answer, this node ends all streams which that node relays to the endpoint.
/// </summary>
internal sealed partial class RuleNotices
{
    /// <summary>The reserved endpoint ID for streams that carry changed access rules.</summary>
    public const string EndpointId = ".rules";

    /// <summary>How long a node has to answer a notice. A withdrawal of access must take effect within 2 s.</summary>
    public static readonly TimeSpan TimeToJudge = TimeSpan.FromSeconds(1.5);

    /// <summary><see cref="TimeToJudge"/> is split into this many waits, so that a pause of this process uses up only one.</summary>
    private const int Rounds = 6;

    private const int Evaluated = 200;
    private const int CannotEvaluate = 501;

    /// <summary>
    /// When a notice of changed rules is sent.
    /// It is repeated because it can fail, and because the relaying node admits clients until gossip brings it the new rule.
    /// </summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.Zero, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(10)];

    private readonly OpenStreams _streams;
    private readonly PeerDirectory _peers;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    /// <summary>Sends notices whenever <paramref name="streams"/> are rechecked after a change.</summary>
    public RuleNotices(OpenStreams streams, PeerDirectory peers, TimeProvider time, ILogger<RuleNotices> logger)
    {
        (_streams, _peers, _time, _logger) = (streams, peers, time, logger);
        streams.Reviewed += (ids, narrowed) =>
        {
            string[] changed = [.. ids];
            ProcessLoop.Start("sending changed access rules to other servers", () => SendAsync(changed, narrowed), time, CancellationToken.None);
        };
    }

    /// <summary>Applies the changed access rules that another node sends on <paramref name="stream"/>.</summary>
    public async Task ReceiveAsync(TunnelStream stream)
    {
        await using (stream)
            await PeerQuestion.AnswerAsync(stream, new Receiver(_streams, stream.Tunnel.Remote.Id), _time);
    }

    /// <summary>Waits up to <see cref="TimeToJudge"/> for a link, and then as long again for the <paramref name="answer"/>.</summary>
    internal static async Task WaitForAnswerAsync(Task answer, Func<bool> hasLink, TimeProvider time)
    {
        await WaitUntilAsync(hasLink);
        if (hasLink())
            await WaitUntilAsync(static () => false);

        async Task WaitUntilAsync(Func<bool> isDone)
        {
            for (var round = 0; round < Rounds && !answer.IsCompleted && !isDone(); round++)
                await answer.WaitAsync(TimeToJudge / Rounds, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Divides <paramref name="rules"/> into groups that each fit one <c>PeerQuestion</c>.</summary>
    private static IEnumerable<List<RelayedRule>> Notices(IEnumerable<RelayedRule> rules)
    {
        var (notice, length) = (new List<RelayedRule>(), 0);
        foreach (var rule in rules)
        {
            var line = LineOf(rule);
            if (length + line.Length > PeerQuestion.MaxQuestion && notice.Count > 0)
            {
                yield return notice;
                (notice, length) = ([], 0);
            }

            notice.Add(rule);
            length += line.Length;
        }

        yield return notice;
    }

    private static string LineOf(RelayedRule rule) => rule.ToLine(PeerQuestion.MaxQuestion);

    private async Task SendAsync(string[] endpointIds, IReadOnlySet<string> narrowed)
    {
        // The repeats run concurrently, so that an unresponsive node does not delay them for other nodes.
        await Task.WhenAll(Pauses.Select(async pause =>
        {
            await Task.Delay(pause, _time);
            var nodes = endpointIds.SelectMany(_streams.RulesForRelays).GroupBy(relay => relay.NodeId, relay => relay.Rule);
            await Task.WhenAll(nodes.Select(node => pause == Pauses[0]
                ? Task.WhenAll(Notices(node).Select(notice => SendOrEndAsync(node.Key, notice, narrowed))) // a time-out affects only that notice
                : TrySendAsync(node.Key, node, isLast: pause == Pauses[^1])));
        }));
    }

    private async Task SendOrEndAsync(string nodeId, List<RelayedRule> rules, IReadOnlySet<string> narrowed)
    {
        var sending = TrySendAsync(nodeId, rules, isLast: false);
        await WaitForAnswerAsync(sending, hasLink: () => _peers.FindNode(nodeId)?.Link.Current is not null, _time);
        if (sending.IsCompletedSuccessfully && await sending)
            return;
        foreach (var rule in rules.Where(rule => narrowed.Contains(rule.EndpointId)))
            _streams.EndRelayed(nodeId, rule.EndpointId);
        await sending;
    }

    /// <summary>True if the node answered, even if it cannot apply rules.</summary>
    private async Task<bool> TrySendAsync(string nodeId, IEnumerable<RelayedRule> rules, bool isLast)
    {
        if (_peers.FindNode(nodeId) is not { } peer)
            return false;
        try
        {
            foreach (var notice in Notices(rules).Select(static group => string.Concat(group.Select(LineOf))))
            {
                if (await PeerQuestion.AskAsync(peer, notice, _time, CancellationToken.None, EndpointId) is { Status: var status } && IsFailure(status))
                    throw new QuestionException(status, "not_judged", "It reads neither PicoCustomers nor PicoEndpoints: configure all servers the same way.");
            }

            return true;
        }
        catch (QuestionException exception)
        {
            if (isLast)
                LogNotSent(_logger, nodeId, exception.Message);
            return exception.Status == CannotEvaluate || exception.InnerException is StreamException { Error: StreamError.UnknownEndpoint };
        }
    }

    // If neither server has resources, the rule is an agent's, and the other server has applied it to all that it watches.
    private bool IsFailure(int status) => status != Evaluated && (status != CannotEvaluate || _streams.IsEnabled);

    [LoggerMessage(2633, LogLevel.Warning,
        "Server {Node} did not apply the changed access rules, or did not respond, so its clients' streams may remain open: {Reason}")]
    private static partial void LogNotSent(ILogger logger, string node, string reason);

    private sealed class Receiver(OpenStreams streams, string nodeId) : IPeerAnswers
    {
        public async ValueTask<PeerAnswer> AnswerAsync(string question, CancellationToken cancellationToken)
        {
            await Task.Yield(); // leave the link's read loop, which must not wait for thousands of aborts
            foreach (var line in question.Split('\n'))
            {
                if (RelayedRule.TryParse(line, out var rule))
                    streams.Review(nodeId, rule);
            }

            return new(streams.IsEnabled ? Evaluated : CannotEvaluate, "{}"u8.ToArray());
        }
    }
}
