namespace Pico.Server.Limits;

/// <summary>The limits in the token of a client workload (a job). On each node, they are shared by tokens with the same <paramref name="Key"/>.</summary>
/// <param name="Key">Tells tokens apart.</param>
/// <param name="Name">What the log calls the job.</param>
/// <param name="AtOnce">How many connections and running requests it may have; 0: any number.</param>
/// <param name="PerSecond">How many it may begin in a second; 0: any number.</param>
internal sealed record JobLimit(string Key, string Name, int AtOnce, int PerSecond)
{
    private Rate? _rate;

    /// <summary>Returns the rate in the timestamp units of <paramref name="time"/>, cached for all requests of a connection; null if unlimited.</summary>
    public Rate? RateIn(TimeProvider time) => _rate ??= Rate.PerSecond(PerSecond, time);
}
