using Pico.Gossip;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A member that says nothing of itself.</summary>
internal sealed class NoValues : IMemberValues
{
    public int Count => 0;

    public bool TryGet(string key, out byte[] value)
    {
        value = [];
        return false;
    }
}
