using System.Net;
using Pico.Core.Addresses;

namespace Pico.Agent.Net;

/// <summary>Finds out from the pod's TCP table whether only loopback leads to one port. Thread-safe; concurrent callers share one look-up.</summary>
internal sealed class PodListeners(IPAddress[] podAddresses, int port, TimeProvider time)
{
    /// <summary>An application opens its listeners one after another, often loopback first. So the table must show the same after this time.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Reading the table takes milliseconds, and clients of an application that is down would cause a read each.</summary>
    private static readonly TimeSpan BetweenLookUps = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private Task<bool>? _lookUp;
    private long? _readAt; // only the running look-up uses it

    /// <summary>
    /// True if one of a port's <paramref name="listeners"/> takes connections at loopback, and none does at <paramref name="podAddresses"/>.
    /// A wildcard counts only for its own family, so <c>0.0.0.0</c> in an IPv6 pod is loopback alone.
    /// </summary>
    public static bool AreOnLoopbackAlone(IEnumerable<IPAddress> listeners, IPAddress[] podAddresses)
    {
        var bound = listeners.Select(Destination.Unmap).ToArray();
        return !Array.Exists(podAddresses, IsServed) && (IsServed(IPAddress.Loopback) || IsServed(IPAddress.IPv6Loopback));

        bool IsServed(IPAddress address) => bound.Contains(address) || bound.Contains(WildcardFor(address));
    }

    /// <summary>False also if nothing listens, or the table cannot be read.</summary>
    public Task<bool> IsOnLoopbackAloneAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            // The caller may be on a socket thread, which must not block.
            if (_lookUp is not { IsCompleted: false })
                _lookUp = Task.Run(LookUpAsync, CancellationToken.None);
            return _lookUp.WaitAsync(cancellationToken);
        }
    }

    private static IPAddress WildcardFor(IPAddress address) => address.AddressFamily == IPAddress.Any.AddressFamily ? IPAddress.Any : IPAddress.IPv6Any;

    private async Task<bool> LookUpAsync()
    {
        if (_readAt is { } readAt && BetweenLookUps - time.GetElapsedTime(readAt) is { Ticks: > 0 } pause)
            await Task.Delay(pause, time);
        if (!ReadTable())
            return false;
        await Task.Delay(SettleTime, time);
        return ReadTable();
    }

    private bool ReadTable()
    {
        try
        {
            var listeners = TcpTable.OfProcess.ReadListeners();
            return AreOnLoopbackAlone(listeners.Where(listener => listener.Port == port).Select(listener => listener.Address), podAddresses);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
        finally
        {
            _readAt = time.GetTimestamp();
        }
    }
}
