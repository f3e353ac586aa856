namespace Pico.Agent.Endpoints;

/// <summary>Says which endpoints an agent serves where that can change while it runs: a file that is watched, a registry, the application around the agent.</summary>
internal interface IEndpointSource
{
    /// <summary>All that are to be served now, beside <see cref="AgentOptions.Endpoints"/>. A list that was given out is not changed any more.</summary>
    IReadOnlyList<EndpointSpec> Endpoints { get; }

    /// <summary>Why <see cref="Endpoints"/> may not be what their owner wants, such as the mistakes of a file. The agent's status shows it.</summary>
    IReadOnlyList<string> Problems => [];

    /// <summary>Follows what it knows of, and calls <paramref name="changed"/> after each change of <see cref="Endpoints"/>. Ends at <paramref name="stop"/>, and does not throw.</summary>
    Task WatchAsync(Action changed, CancellationToken stop);
}
