using Pico.Server.Proxy.Connections;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>Tells an HTTP/1.1 client's <see cref="ClientFin"/> when .NET's client has a connection, and writes the request's head to it.</summary>
/// <param name="Fin">The client's FIN.</param>
/// <param name="Cancel">Cancels the request, if its head is all of it. Null if more follows.</param>
internal sealed record HeadSending(ClientFin Fin, Action? Cancel)
{
    /// <summary>Where a request finds it.</summary>
    public static readonly HttpRequestOptionsKey<HeadSending> Key = new("pico.sending");

    private bool _hasBegun;

    /// <summary>Called for each field of the head. False if the client has left, so that the head must not be sent.</summary>
    public bool TryBegin()
    {
        if (_hasBegun)
            return true;
        _hasBegun = Fin.TryBeginSending();
        if (_hasBegun && Cancel is not null)
            Fin.PassTo(Cancel);
        return _hasBegun;
    }
}
