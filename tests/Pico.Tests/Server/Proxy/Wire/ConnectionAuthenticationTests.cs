using System.Text;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams.Pooling;

namespace Pico.Tests.Server.Proxy.Wire;

public sealed class ConnectionAuthenticationTests
{
    [Theory]
    [InlineData("NTLM TlRMTVNTUAAB", true)]
    [InlineData("negotiate YII=", true)]
    [InlineData("Kerberos YII=", true)]
    [InlineData("CredSSP YII=", true)]
    [InlineData("Bearer ntlm", false)]
    [InlineData("Basic bnRsbTpudGxt", false)]
    [InlineData("NTLMv2 x", false)]
    [InlineData("", false)]
    public void Credentials_AuthenticateTheConnection_ByTheirScheme(string value, bool expected) =>
        Assert.Equal(expected, ConnectionAuthentication.IsIn(Encoding.ASCII.GetBytes(value)));

    [Theory]
    [InlineData(401, "WWW-Authenticate: NTLM", AuthenticationOffer.Scheme)]
    [InlineData(407, "proxy-authenticate: Negotiate", AuthenticationOffer.Scheme)]
    [InlineData(401, "WWW-Authenticate: Basic realm=\"a, b\", Negotiate", AuthenticationOffer.Scheme)]
    [InlineData(401, "WWW-Authenticate: Basic realm=\"x\"\r\nWWW-Authenticate: NTLM TlRM", AuthenticationOffer.Step)]
    [InlineData(401, "WWW-Authenticate: Negotiate, NTLM TlRM==", AuthenticationOffer.Step)]
    [InlineData(401, "WWW-Authenticate: Basic realm=\"x, NTLM TlRM\"", AuthenticationOffer.None)]
    [InlineData(401, "WWW-Authenticate: Basic realm=\"\\\", NTLM\"", AuthenticationOffer.None)]
    [InlineData(401, "WWW-Authenticate: Bearer", AuthenticationOffer.None)]
    [InlineData(200, "WWW-Authenticate: NTLM", AuthenticationOffer.None)]
    [InlineData(401, "X-Authenticate: NTLM", AuthenticationOffer.None)]
    public void Response_OffersWhatItsChallengesSay(int status, string fields, object expected)
    {
        ReadOnlySpan<byte> head = Encoding.ASCII.GetBytes($"HTTP/1.1 {status} x\r\n{fields}\r\n\r\n");
        var list = new HeaderList();
        Assert.Equal(HeadStatus.Complete, ResponseHead.Parse(ref head, list, toHead: false, out _));

        Assert.Equal(expected, ConnectionAuthentication.OfferIn(status, head, list.Fields));
    }
}
