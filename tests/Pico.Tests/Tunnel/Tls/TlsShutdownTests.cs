using System.Net.Security;
using System.Reflection;

namespace Pico.Tests.Tunnel.Tls;

public sealed class TlsShutdownTests
{
    // If a runtime renames the lock, Pico goes on without it. The race would come back, and show too rarely for a test.
    [Fact]
    public void SslStream_OfThisRuntime_HasTheLockThatAHalfCloseTakes()
    {
        var property = typeof(SslStream).GetProperty("_handshakeLock", BindingFlags.Instance | BindingFlags.NonPublic);

        Assert.Equal(typeof(object), property?.PropertyType);
    }
}
