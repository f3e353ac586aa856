using System.Runtime.CompilerServices;

namespace Pico.Tunnel.Sessions;

/// <summary>The random numbers by which the two ends of a session, or of a tunnel, know each other again.</summary>
public static class SessionSecret
{
    /// <summary>A GUID has 122 bits from the system's secure generator. The framework's other source of those would load OpenSSL into every sidecar.</summary>
    public static UInt128 Create() => Unsafe.BitCast<Guid, UInt128>(Guid.NewGuid());

    /// <summary>Compares in constant time.</summary>
    public static bool AreEqual(UInt128 one, UInt128 other)
    {
        var difference = one ^ other;
        return ((ulong)difference | (ulong)(difference >> 64)) == 0;
    }
}
