namespace Pico.Agent.ClientPorts;

/// <summary>
/// Decides which of the kubelet's probes fail while a sidecar cannot connect. Each failed probe becomes a Kubernetes Event,
/// which shows the problem even where a mesh or NetworkPolicy keeps Pico's controller from reaching the pod.
/// Two probes never fail in a row, because that could hold back the application or restart the sidecar.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class TroubleReport(TimeProvider time)
{
    private readonly RepeatedMessage _said = new(time);
    private bool _hasFailed; // true if the previous probe failed

    /// <summary>Returns this probe's failure message, or null if it passes. <paramref name="findTrouble"/> returns the current problem, or null.</summary>
    public async Task<string?> AskAsync(Func<Task<string?>> findTrouble)
    {
        if (Interlocked.Exchange(ref _hasFailed, false))
            return null;
        var trouble = await findTrouble();
        if (trouble is null)
            _said.Clear();
        if (trouble is null || !_said.ShouldSay(trouble))
            return null;
        Volatile.Write(ref _hasFailed, true);
        return trouble;
    }
}
