using System.Security.Cryptography.X509Certificates;

namespace Pico.Tests.Fixtures;

public sealed class HiddenAuthoritiesTests
{
    [Fact]
    public void SystemsAuthorities_HoweverTheTestsAreStarted_AreNone()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux reads them from files.");
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);

        Assert.Empty(store.Certificates);
    }
}
