using Pico.Tunnel.Protocol;

namespace Pico.Tests.Tunnel.Protocol;

public sealed class RegisterMessageTests
{
    [Theory]
    [InlineData("", false, false)]
    [InlineData("session=cookie&response-timeout=10m", true, false)]
    [InlineData("access=token", false, true)]
    public void Register_ArrivesAsItWasSent(string policy, bool isPlain, bool isLeaving)
    {
        var payload = new byte[256];
        var registration = new Registration { Id = 1, EndpointId = "orders", Protocol = EndpointProtocol.Http, Policy = policy, IsPlain = isPlain, IsLeaving = isLeaving };

        var length = MessageCodec.WriteRegister(payload, registration);

        Assert.Equal(registration, MessageCodec.ReadRegister(1, payload.AsSpan(0, length)));
    }
}
