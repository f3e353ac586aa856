using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Runtime.CompilerServices;

namespace Pico.Tunnel.Tls;

/// <summary>Half-closes a TLS connection that another thread may be reading.</summary>
public static class TlsShutdown
{
    /// <summary>
    /// Sends <c>close_notify</c>. <see cref="SslStream"/> locks the connection for reads and writes, but not for this.
    /// OpenSSL would then be entered by two threads at once, and fail now and then.
    /// </summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "This is the one place that calls it.")]
    public static Task HalfCloseAsync(this SslStream tls)
    {
        ArgumentNullException.ThrowIfNull(tls);
        lock (FindLock(tls))
            return tls.ShutdownAsync();
    }

    private static object FindLock(SslStream tls)
    {
        try
        {
            return LockOf(tls);
        }
        catch (MissingMemberException)
        {
            return tls; // an application may host the agent on a newer runtime that lacks this member
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get__handshakeLock")]
    private static extern object LockOf(SslStream tls);
}
