using Microsoft.Extensions.Logging;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Members;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Relaying;

/// <summary>
/// Makes a changed record or PicoEndpoint of this node hold for the streams that other nodes relay to it, also if those nodes have not read the change.
/// A relayed stream tells nothing of its client, so the other node gets the rule (<see cref="RelayedRule"/>, one in each line) and judges by it.
/// Notices are for the streams that are open. For later ones, the rule is part of this node's routes in the gossip.
/// A node that does not answer keeps no access open: after a narrower rule, this node ends all that the other relays to that endpoint.
/// </summary>
internal sealed partial class RuleNotices
{
    /// <summary>The endpoint that a notice's stream names. Nodes before 0.3.0 refuse it.</summary>
    public const string EndpointId = ".rules";

    /// <summary>A withdrawal is promised to act within 2 s.</summary>
    public static readonly TimeSpan TimeToJudge = TimeSpan.FromSeconds(1.5);

    /// <summary><see cref="TimeToJudge"/> is counted in so many rounds of a timer. A pause of this node then uses up only one of them.</summary>
    private const int Rounds = 6;

    private const int Judged = 200;
    private const int CannotJudge = 501;

    /// <summary>The other node admits clients until the gossip has brought it the rule, and a notice can fail. So a notice is repeated.</summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.Zero, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(10)];

    private readonly OpenStreams _streams;
    private readonly PeerDirectory _peers;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    /// <summary>Follows the reviews of <paramref name="streams"/>.</summary>
    public RuleNotices(OpenStreams streams, PeerDirectory peers, TimeProvider time, ILogger<RuleNotices> logger)
    {
        (_streams, _peers, _time, _logger) = (streams, peers, time, logger);
        streams.Reviewed += (ids, narrowed) => _ = SendAsync([.. ids], narrowed).LogFaultAsync(logger, "sending changed access rules to other nodes");
    }

    /// <summary>Takes the notice that another node sends on <paramref name="stream"/>.</summary>
    public async Task ReceiveAsync(TunnelStream stream)
    {
        await using (stream)
            await PeerQuestion.AnswerAsync(stream, new Receiver(_streams, stream.Tunnel.Remote.Id), _time);
    }

    /// <summary>Gives the other node <see cref="TimeToJudge"/> for its <paramref name="answer"/>. If a link is dialled first, that has as long again.</summary>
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

    /// <summary>Divides <paramref name="rules"/> into groups that each fit one question.</summary>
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
        // Side by side, so that a node that does not answer delays no repetition for the others.
        await Task.WhenAll(Pauses.Select(async pause =>
        {
            await Task.Delay(pause, _time);
            var nodes = endpointIds.SelectMany(_streams.RulesForRelays).GroupBy(relay => relay.NodeId, relay => relay.Rule);
            await Task.WhenAll(nodes.Select(node => pause == Pauses[0]
                ? Task.WhenAll(Notices(node).Select(notice => SendOrEndAsync(node.Key, notice, narrowed))) // a late one ends only its own endpoints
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

    /// <summary>True if the node has answered, even if only that it cannot judge.</summary>
    private async Task<bool> TrySendAsync(string nodeId, IEnumerable<RelayedRule> rules, bool isLast)
    {
        if (_peers.FindNode(nodeId) is not { } peer)
            return false;
        try
        {
            foreach (var notice in Notices(rules).Select(static group => string.Concat(group.Select(LineOf))))
            {
                if (await PeerQuestion.AskAsync(peer, notice, _time, CancellationToken.None, EndpointId) is { Status: not Judged and var status })
                    throw new QuestionException(status, "not_judged", "It has no customers' records and reads no PicoEndpoints: give all nodes the same.");
            }

            return true;
        }
        catch (QuestionException exception)
        {
            if (isLast)
                LogNotSent(_logger, nodeId, exception.Message);
            return exception.Status == CannotJudge || exception.InnerException is StreamException { Error: StreamError.UnknownEndpoint };
        }
    }

    [LoggerMessage(2633, LogLevel.Warning, "The node {Node} did not take changed access rules, so the open streams of its clients may go on. {Reason}")]
    private static partial void LogNotSent(ILogger logger, string node, string reason);

    private sealed class Receiver(OpenStreams streams, string nodeId) : IPeerAnswers
    {
        public async ValueTask<PeerAnswer> AnswerAsync(string question, CancellationToken cancellationToken)
        {
            await Task.Yield(); // off the link's reader, which must not wait for thousands of aborts
            foreach (var line in question.Split('\n'))
            {
                if (RelayedRule.TryParse(line, out var rule))
                    streams.Review(nodeId, rule);
            }

            return new(streams.IsEnabled ? Judged : CannotJudge, "{}"u8.ToArray());
        }
    }
}
