using Pico.Agent.Endpoints;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Serving;

internal sealed partial class StreamForwarder
{
    // These streams do not count in the agent's memory plan, because the host application sets its own limits.
    private async Task ServeInProcessAsync(TunnelStream stream, Endpoint endpoint, IInProcessService service)
    {
        statistics.CountAccepted();
        try
        {
            stream.Accept();
            await service.ServeAsync(stream, statistics);
            await splicer.LingerAsync(stream);
        }
        catch (Exception e)
        {
            LogFault(e, endpoint.Spec);
            stream.Abort(StreamError.Internal);
        }
        finally
        {
            await stream.DisposeAsync();
            statistics.CountEnded();
        }
    }
}
