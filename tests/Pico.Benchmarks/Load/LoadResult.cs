using System.Text.Json.Serialization;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Load;

/// <summary>What a load measured; also the line that <c>wrk.lua</c> prints.</summary>
internal sealed record LoadResult(
    [property: JsonPropertyName("duration_us")] long DurationMicroseconds,
    [property: JsonPropertyName("requests")] long Requests,
    [property: JsonPropertyName("bytes")] long Bytes,
    [property: JsonPropertyName("p50_us")] long P50Microseconds,
    [property: JsonPropertyName("p99_us")] long P99Microseconds,
    [property: JsonPropertyName("errors")] LoadErrors Errors)
{
    /// <summary>A run with a failed request, or with less bytes than its responses have, measures something else. Transfers need not have ended.</summary>
    public void ThrowIfWorthless(RunningTarget target, Scenario scenario, int connections)
    {
        var expected = scenario.IsUpload ? 0 : Requests * scenario.Bytes;
        if ((Requests > 0 || scenario.IsBulk) && !Errors.Any && Bytes >= expected)
            return;
        throw new BenchmarkException(
            $"{target.Name} failed {scenario.Name} with {connections} connections: {Requests} answered with {Bytes} bytes, {Errors}\n{target.LastLines()}");
    }
}

/// <summary>Requests that went wrong, by kind; <paramref name="Status"/> counts answers of 400 and more.</summary>
internal sealed record LoadErrors(
    [property: JsonPropertyName("connect")] long Connect,
    [property: JsonPropertyName("read")] long Read,
    [property: JsonPropertyName("write")] long Write,
    [property: JsonPropertyName("status")] long Status,
    [property: JsonPropertyName("timeout")] long Timeout)
{
    [JsonIgnore]
    public bool Any => (Connect | Read | Write | Status | Timeout) != 0;
}
