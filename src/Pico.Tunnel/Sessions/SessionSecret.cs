using System.Runtime.CompilerServices;

namespace Pico.Tunnel.Sessions;

/// <summary>The random secrets that authenticate the resume of a session or a tunnel.</summary>
public static class SessionSecret
{
    /// <summary>Creates a secret from a GUID, which has 122 secure random bits. <c>RandomNumberGenerator</c> would load OpenSSL into every sidecar.</summary>
    public static UInt128 Create() => Unsafe.BitCast<Guid, UInt128>(Guid.NewGuid());

    /// <summary>Compares in constant time.</summary>
    public static bool AreEqual(UInt128 one, UInt128 other)
    {
        var difference = one ^ other;
        return ((ulong)difference | (ulong)(difference >> 64)) == 0;
    }
}
