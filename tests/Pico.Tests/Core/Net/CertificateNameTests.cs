using System.Security.Cryptography.X509Certificates;
using Pico.Core.Net;

namespace Pico.Tests.Core.Net;

public sealed class CertificateNameTests
{
    [Theory]
    [InlineData("acme", "", "acme")]
    [InlineData("acme", "192.0.2.1", "acme")]
    [InlineData("acme", "db.acme.test", "db.acme.test")]
    [InlineData("", "192.0.2.1 db.acme.test", "db.acme.test")]
    [InlineData("", "192.0.2.1", "192.0.2.1")]
    [InlineData("", "2001:db8::1", "2001:db8::1")]
    public void Certificate_IsNamedByWhatItHas(string commonName, string hosts, string expected)
    {
        using var certificate = new TestCertificate(commonName) { Hosts = hosts.Split(' ', StringSplitOptions.RemoveEmptyEntries) }.Sign();

        Assert.Equal(expected, CertificateName.Of(certificate));
    }

    [Fact]
    public void Certificate_OfAWorkloadIdentity_IsNamedByItsUri()
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddUri(new("spiffe://acme.test/agent"));
        using var certificate = new TestCertificate("") { Extensions = [names.Build()] }.Sign();

        Assert.Equal("spiffe://acme.test/agent", CertificateName.Of(certificate));
    }

    [Fact]
    public void Certificate_WithoutAnyName_IsNamedByItsSerialNumber()
    {
        using var certificate = TestCertificate.Create("");

        Assert.Equal($"serial number {certificate.SerialNumber}", CertificateName.Of(certificate));
    }
}
