using System.IO.Pipelines;

namespace Pico.Server.Proxy.General;

/// <summary>Limits and cancels reads of a request body. Kestrel's HTTP/1.1 reader becomes unusable if a read is cancelled through its token.</summary>
internal static class BodyReads
{
    /// <summary>Cancels the pending read of <paramref name="body"/> when the token fires.</summary>
    public static CancellationTokenRegistration StopOn(this PipeReader body, CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(static reader => Stop((PipeReader)reader!), body);

    /// <summary>
    /// Truncates a read to <paramref name="bytes"/>. Kestrel returns up to a megabyte at once, and a slow service would seem idle until it had read all.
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
            // Kestrel throws if the client has left, and ends the read itself. The exception must not reach the code that cancels the token.
        }
    }
}
