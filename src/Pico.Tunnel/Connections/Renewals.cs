using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Connections;

/// <summary>Sends and answers the RENEW frames of one tunnel. Only one may be unanswered at a time, so none queue up at a node. Thread-safe.</summary>
public sealed class Renewals
{
    private const string Closed = "the tunnel has closed";

    private readonly TunnelConnection _tunnel;

    // Guarded by the sender's gate.
    private TaskCompletionSource<string?>? _answer;
    private bool _owesAnswer;

    internal Renewals(TunnelConnection tunnel) => _tunnel = tunnel;

    private TunnelSender Sender => _tunnel.Sender;

    /// <summary>
    /// Offers a credential to the node. Returns null if the node accepts it, or else the reason. Never throws.
    /// The wait continues through a resume, and ends with the tunnel.
    /// </summary>
    public async Task<string?> AskAsync(Renewal renewal)
    {
        ArgumentNullException.ThrowIfNull(renewal);
        if (RenewalCodec.Write(renewal) is not { } payload)
            return $"the token is longer than {RenewalCodec.MaxToken} bytes";
        while (true)
        {
            var isSent = TrySend(payload, out var answer);
            await Task.WhenAny(answer, _tunnel.Completion);
            if (!answer.IsCompleted)
                return Closed;
            if (isSent)
                return await answer;
        }
    }

    /// <summary>Answers <see cref="ITunnelHandler.OnRenew"/>. A null <paramref name="refusal"/> accepts the credential.</summary>
    public void Answer(string? refusal)
    {
        lock (Sender.Gate)
        {
            _owesAnswer = false;
            if (refusal is null)
                Sender.AppendControl(FrameType.Renewed, 0, []);
            else
                Sender.AppendReason(FrameType.RenewRefused, 0, 0, refusal);
        }
    }

    /// <summary>Reads the peer's RENEW, which the tunnel's owner must then answer.</summary>
    internal Renewal OnRenew(ReadOnlySpan<byte> payload)
    {
        lock (Sender.Gate)
        {
            if (_owesAnswer)
                throw new ProtocolViolationException("RENEW was sent before the previous one was answered");
            _owesAnswer = true;
        }

        return RenewalCodec.Read(payload);
    }

    /// <summary>Handles the peer's answer. One that nobody has asked for is ignored.</summary>
    internal void OnAnswer(string? refusal)
    {
        lock (Sender.Gate)
        {
            _answer?.SetResult(refusal);
            _answer = null;
        }
    }

    // If an earlier RENEW is unanswered, returns false and the answer to that one.
    private bool TrySend(byte[] payload, out Task<string?> answer)
    {
        lock (Sender.Gate)
        {
            var isFree = _answer is null;
            _answer ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            answer = _answer.Task;
            if (isFree)
                Sender.AppendControl(FrameType.Renew, 0, payload);
            return isFree;
        }
    }
}
