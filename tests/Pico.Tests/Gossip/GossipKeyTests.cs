using Pico.Gossip;

namespace Pico.Tests.Gossip;

/// <summary>The text of a gossip key.</summary>
public sealed class GossipKeyTests
{
    [Fact]
    public void Key_AsOpenSslWritesIt_HasItsBytes()
    {
        var secret = new byte[GossipKey.Length];
        TestSeed.CreateRandom().NextBytes(secret);

        Assert.True(GossipKey.TryParse($"{Convert.ToBase64String(secret)}\n", out var key));

        Assert.Equal(secret, key!.Secret.ToArray());
    }

    [Fact]
    public void Key_FromAPasswordGenerator_IgnoresTheBitsBeforeItsPadding()
    {
        var start = new string('q', 42);

        Assert.True(GossipKey.TryParse($"{start}r=", out var key));

        Assert.Equal(Convert.FromBase64String($"{start}o="), key!.Secret.ToArray());
    }

    [Theory]
    [InlineData(42, "==")]
    [InlineData(43, "")]
    [InlineData(44, "")]
    [InlineData(47, "=")]
    [InlineData(0, "")]
    public void Key_OfAnotherLength_IsRefused(int digits, string padding) => Assert.False(GossipKey.TryParse(new string('A', digits) + padding, out _));
}
