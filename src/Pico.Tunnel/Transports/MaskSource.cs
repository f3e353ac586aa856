using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Pico.Tunnel.Transports;

/// <summary>
/// The masks of one WebSocket client: unpredictable, as RFC 6455 section 5.3 asks. On Linux they come straight from the kernel, because the framework's
/// generator starts OpenSSL, which costs an idle agent megabytes.
/// </summary>
internal struct MaskSource
{
    /// <summary>The most that <c>getrandom</c> always returns whole.</summary>
    private const int Size = 256;

    private byte[]? _random;
    private int _left;

    /// <summary>A mask that was not used before.</summary>
    public uint Next()
    {
        _random ??= new byte[Size];
        if (_left == 0)
        {
            if (!OperatingSystem.IsLinux() || GetRandom(_random, Size, flags: 0) != Size)
                RandomNumberGenerator.Fill(_random);
            _left = Size;
        }

        _left -= sizeof(uint);
        return MemoryMarshal.Read<uint>(_random.AsSpan(_left));
    }

    [DllImport("libc", EntryPoint = "getrandom")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint GetRandom([Out] byte[] buffer, nuint length, uint flags);
}
