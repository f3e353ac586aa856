using System.Globalization;
using System.Text.RegularExpressions;

namespace Pico.Benchmarks.Soak;

/// <summary>Customers who are invited, run an agent, serve a connection, and are deleted. No name is used twice.</summary>
internal sealed partial class TrialCustomers(SoakContext context, CustomerRecords records, SoakSidecar sidecar)
{
    private const string Prefix = "trial";
    private const int AtOnce = 10;

    /// <summary>The time in which a new endpoint reaches all nodes.</summary>
    private static readonly TimeSpan GossipTime = TimeSpan.FromSeconds(1);

    private readonly SoakProgram[] _agents = [.. Enumerable.Range(0, AtOnce).Select(slot => context.Own(new SoakProgram(context, $"agent-{Prefix}-{slot}")))];
    private string[] _invited = [];

    /// <summary>The number of the customer that a line of metrics is about; null if it is about none of these.</summary>
    public static int? FindNumber(string line) =>
        Label().Match(line) is { Success: true } match ? int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture) : null;

    /// <summary>Invites those of one period, and names them in the sidecar's token.</summary>
    public async Task InviteAsync(int[] numbers, string service)
    {
        _invited = [.. numbers.Select(number => $"{Prefix}{number}")];
        foreach (var names in _invited.Chunk(AtOnce))
            await context.RunTogetherAsync(names.Select(name => records.InviteAsync(name, $"db/{service}")));
        records.Publish();
        await records.WaitUntilInForceAsync();
        sidecar.MoreEndpoints = [.. _invited.Select(name => $"{name}-db")];
        sidecar.Renew(TokenSigner.Lasting);
    }

    /// <summary>Connects to each who is invited, and then deletes its record. That must end the connection.</summary>
    public async Task UseAndDeleteAsync()
    {
        foreach (var names in _invited.Chunk(AtOnce))
        {
            await context.RunTogetherAsync(_agents.Zip(names, (agent, name) => records.StartAgentAsync(agent, name)));
            await context.DelayAsync(GossipTime);
            var connections = await Task.WhenAll(names.Select(name => sidecar.OpenAsync($"{name}-db")));
            Array.ForEach(names, records.Delete);
            records.Publish();
            await context.RunTogetherAsync(_agents.Zip(connections, FinishAsync));
        }
    }

    [GeneratedRegex($"\"{Prefix}([0-9]+)")]
    private static partial Regex Label();

    private async Task FinishAsync(SoakProgram agent, CheckedConnection connection)
    {
        using (connection)
            await context.RunStepAsync($"The end of a connection to the deleted {connection.Endpoint}", connection.WaitForCutAsync);
        await agent.KillAsync();
        await sidecar.DeleteAddressAsync(connection.Endpoint);
    }
}
