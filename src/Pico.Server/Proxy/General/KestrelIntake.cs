using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.General.H2c;
using Pico.Server.Proxy.General.Upgrades;
using Pico.Server.Proxy.Http1;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.General;

/// <summary>Takes a request that Kestrel has parsed through the <see cref="RequestGate"/>, and prepares the head for its service.</summary>
internal static class KestrelIntake
{
    /// <summary>Returns the request of <paramref name="context"/>, admitted or refused.</summary>
    public static async ValueTask<KestrelRequest> TakeAsync(HttpContext context, RequestGate gate, RequestWatch? watch)
    {
        var isWs = WsTargetReader.BeginRequest(context);
        var upgrade = UpgradeRequest.Of(context);
        var copy = KestrelHead.Copy(context, isUpgrade: upgrade is not null);
        var head = copy.Head;
        var request = Describe(context, head, upgrade);
        if (watch is not null)
            RequestObservation.Begin(watch, head, request);
        try
        {
            if (RequestDoubts.Has(context, head))
                request.Refuse(ProxyError.BadRequest);
            else if (gate.IsClientProxyRequest(head, request.Context))
                await ClientProxyRequest.LogInAsync(context, head, request, gate.Access);
            else if (isWs && gate.MayAskForLogin(head, request.Context)) // only the client proxy takes that scheme
                request.Refuse(ProxyError.Unauthorized, ProblemCase.AsksForLogin);
            else if (isWs)
                request.Refuse(ProxyError.BadRequest);

            while (request.Error == ProxyError.None && !gate.TryDecide(head, request, isObserved: watch is not null))
                await gate.VerifyAsync(request, context.RequestAborted);
            if (request is { Error: ProxyError.None, IsOverHere: false })
                PrepareHead(context, copy, request, watch);
        }
        catch (OperationCanceledException)
        {
            request.Refuse(ProxyError.ClientGone);
        }
        finally
        {
            copy.Return();
        }

        if (watch is not null)
            RequestObservation.Decided(watch, request);
        return request;
    }

    private static KestrelRequest Describe(HttpContext context, RequestHead head, UpgradeRequest? upgrade)
    {
        var client = ClientContext.Of(context.Features, context.Connection.RemoteIpAddress);
        var hasLongBody = head.Framing is { Kind: BodyKind.Chunked } or { Length: > SentBody.MaxSize };
        return new(client, context.Features.GetRequiredFeature<ForwardedHop>())
        {
            Upgrade = upgrade,
            Kind = head.KindOf(hasLongBody, isBodyUnread: head.Framing.Kind != BodyKind.None),
            Body = head.Framing.Kind,
            IsFromEventSource = head.IsFromEventSource,
            IsOverHere = head.IsOverHere(),
        };
    }

    private static void PrepareHead(HttpContext context, KestrelHead copy, KestrelRequest request, RequestWatch? watch)
    {
        var trail = new ForwardedTrail(request.Hop) { IsForOneRequest = true };
        if (request.Endpoint!.Protocol == EndpointProtocol.H2C)
            request.H2cHead = new H2cHead(context, copy, request, trail, watch);
        else if (RequestDoubts.FitsHttp1(copy.Head))
        {
            var output = new HeadBuffer();
            request.ParentAt = RequestHeadWriter.Write(output, copy.Head, request, trail, watch, request.Upgrade);
            request.Http1Head = output.Written.ToArray(); // a long request would keep the rented buffer
            output.Release();
        }
    }
}
