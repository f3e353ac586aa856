using System.Text.Json;
using Pico.Core.Tasks;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Asking;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>
/// Sends one query to all other nodes. Nearly simultaneous callers share the answers.
/// A slow node delays callers only once and briefly, and its cached answer is then used for a while.
/// </summary>
internal sealed class PeerSurvey(ICluster cluster, FleetChanges changes, TimeProvider time)
{
    /// <summary>How long an answer is reused. This is shorter than the interval between a status stream's messages.</summary>
    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(400);

    /// <summary>
    /// Replaces <c>Freshness</c> if this node saw the fleet change (say, an agent left) since it asked, because fresh answers may explain why.
    /// A status stream waits longer than this after such a change, so its next message gets fresh answers.
    /// </summary>
    private static readonly TimeSpan FreshnessAfterChange = TimeSpan.FromMilliseconds(80);

    /// <summary>The time-out for a node that has a cached answer to fall back on.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(800);

    /// <summary>
    /// The time-out for a node without a cached answer. If a peer forwarded the admin request here, this must expire before that peer gives up.
    /// </summary>
    private static readonly TimeSpan FirstPatience = TimeSpan.FromSeconds(3);

    /// <summary>How long a node's cached answer remains usable as a fallback.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Node, string Topic), Question> _questions = []; // under _lock

    /// <summary>Calls <paramref name="ask"/> for each other node that is up. <paramref name="topic"/> is the cache key of the query.</summary>
    public async Task<Survey<T>> AskAllAsync<T>(string topic, Func<string, Task<T>> ask, CancellationToken cancellationToken)
        where T : class
    {
        var nodes = cluster.Others.Where(static other => other.Peer is { IsUsable: true }).Select(static other => other.Member.Life.NodeId);
        List<Question> questions;
        Task waiting;
        lock (_lock)
        {
            questions = [.. nodes.Distinct().Order(StringComparer.Ordinal).Select(node => Renew(node, topic, ask))];
            waiting = Task.WhenAll(questions.Select(question => question.Asking.WaitAsync(PatienceFor(question), time, cancellationToken)));
        }

        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        lock (_lock)
        {
            var answered = questions.ToLookup(HasAnswer);
            return new Survey<T>([.. answered[true].Select(static question => (T)question.Answer!)], [.. answered[false].Select(static q => q.Node)]);
        }
    }

    // This method and the next two need the lock.
    private bool HasAnswer(Question question) => question.Answer is not null && time.GetElapsedTime(question.AnsweredAt) < Memory;

    private TimeSpan PatienceFor(Question question)
    {
        var left = (HasAnswer(question) ? Patience : FirstPatience) - time.GetElapsedTime(question.BeganAt);
        return question.HasHung || left < TimeSpan.Zero ? TimeSpan.Zero : left;
    }

    private Question Renew<T>(string node, string topic, Func<string, Task<T>> ask)
        where T : class
    {
        var isNew = !_questions.TryGetValue((node, topic), out var question);
        question ??= _questions[(node, topic)] = new Question(node);
        var freshness = question.Changes == changes.Count ? Freshness : FreshnessAfterChange;
        if (isNew || (question.Asking.IsCompleted && time.GetElapsedTime(question.EndedAt) >= freshness))
        {
            question.Changes = changes.Count;
            (question.BeganAt, question.Asking) = (time.GetTimestamp(), Task.Run(() => AskAsync(question, ask)));
            BackgroundTask.Watch(ForgetAsync(topic, question, question.Asking), "forgetting another server's answer");
        }

        return question;
    }

    private async Task AskAsync<T>(Question question, Func<string, Task<T>> ask)
        where T : class
    {
        T? answer = null;
        try
        {
            answer = await ask(question.Node);
        }
        catch (Exception exception) when (exception is QuestionException or JsonException)
        {
            // The survey lists the node as unanswered, unless it has a cached answer.
        }

        lock (_lock)
        {
            question.EndedAt = time.GetTimestamp();
            question.HasHung = answer is null && time.GetElapsedTime(question.BeganAt) >= FirstPatience;
            if (answer is not null)
                (question.Answer, question.AnsweredAt) = (answer, question.EndedAt);
        }
    }

    // Evicts an unused entry, because answers are large and the query may never be repeated.
    private async Task ForgetAsync(string topic, Question question, Task asking)
    {
        await asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(Memory, time);
        lock (_lock)
        {
            if (question.Asking == asking)
                _questions.Remove((question.Node, topic));
        }
    }

    // Its members are under the survey's lock; the times are timestamps.
    private sealed class Question(string node)
    {
        public string Node => node;

        public Task Asking { get; set; } = Task.CompletedTask;

        public long BeganAt { get; set; }

        public long Changes { get; set; }

        public long EndedAt { get; set; }

        public bool HasHung { get; set; }

        public object? Answer { get; set; }

        public long AnsweredAt { get; set; }
    }
}

/// <summary>What the other nodes answered.</summary>
/// <typeparam name="T">One node's answer.</typeparam>
/// <param name="Answers">The answers.</param>
/// <param name="Unanswered">The nodes that are up and gave none.</param>
internal sealed record Survey<T>(IReadOnlyList<T> Answers, IReadOnlyList<string> Unanswered);
