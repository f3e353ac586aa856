using Pico.Tunnel;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>Decides whether a request that has failed tries another lane of the same upstream.</summary>
/// <param name="client">The upstream's client, which the request has entered.</param>
/// <param name="request">The request.</param>
/// <param name="call">What chooses its lanes.</param>
internal struct LaneRetries(H2cClient client, KestrelRequest request, LaneCall call)
{
    /// <summary>At a full agent, an unsent request may go to a further connection, and back to the first if that has just expired.</summary>
    private const int MaxFallbacks = 2;

    private int _fallbacks;
    private int _rejections;

    /// <summary>Returns the lane for the next try; null if there is none.</summary>
    /// <param name="lane">The lane of the last try, which got no response.</param>
    /// <param name="failure">What that try has failed with.</param>
    /// <param name="body">The request's body, if it has one.</param>
    public H2cLane? FindNext(H2cLane lane, Exception? failure, RequestBody? body)
    {
        if (StreamNotOpenedException.Find(failure)?.InnerException is StreamException refused)
            return ++_fallbacks <= MaxFallbacks ? client.FindFallback(lane, refused.Error) : null;
        if (!ServiceFaults.IsRejection(failure))
            return null;
        lane.Load?.RecordRejection();
        return ExchangeRules.MayRepeatRejected(request.Kind) && body is not { IsRepeatable: false } ? FindAfterRejection(lane) : null;
    }

    // Of many downloads that begin together, each connection may take only one. But a request that is rejected again, and alone, is itself the cause.
    private H2cLane? FindAfterRejection(H2cLane lane)
    {
        var mayBeForOthers = ++_rejections == 1 || lane.Connections.HasOpenCalls;
        if (!mayBeForOthers || _rejections >= ClogRules.MaxLanes)
            return null;
        var other = client.ChooseLane(call);
        return other != lane && other.Weigh(call) < ClogRules.Clogged ? other : null;
    }
}
