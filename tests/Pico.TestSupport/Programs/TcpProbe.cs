using System.Net.NetworkInformation;

namespace Pico.TestSupport.Programs;

/// <summary>Finds out whether somebody listens, without a connection that the listener would take for a client's.</summary>
public static class TcpProbe
{
    /// <summary>True if somebody listens on <paramref name="port"/>.</summary>
    public static bool Listens(int port) =>
        Array.Exists(IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners(), listener => listener.Port == port);
}
