using System.IO.Pipelines;

namespace Pico.Server.Proxy.General;

/// <summary>Limits and ends reads of a request's body. Kestrel's reader of HTTP/1.1 is spoilt by a read that its own token cancels.</summary>
internal static class BodyReads
{
    /// <summary>Cancels the pending read of <paramref name="body"/> when the token fires.</summary>
    public static CancellationTokenRegistration StopOn(this PipeReader body, CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(static reader => Stop((PipeReader)reader!), body);

    /// <summary>
    /// At most so many <paramref name="bytes"/> of a read. Kestrel gives up to a megabyte at once, and a slow service would seem idle until it has taken all.
    /// </summary>
    public static ReadResult Limit(this ReadResult read, int bytes) =>
        read.Buffer.Length <= bytes ? read : new(read.Buffer.Slice(0, bytes), read.IsCanceled, isCompleted: false);

    private static void Stop(PipeReader body)
    {
        try
        {
            body.CancelPendingRead();
        }
        catch (Exception)
        {
            // Kestrel throws the reason if the client has left. It ends the read itself then. A callback that throws would fail whoever cancels.
        }
    }
}
