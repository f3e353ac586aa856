using Pico.Agent.Endpoints;

namespace Pico.Tests.Agent.Endpoints;

/// <summary>The settings <c>client-certificate</c> and <c>client-key</c> of an endpoint.</summary>
public sealed class ClientCertificateSettingsTests
{
    [Theory]
    [InlineData("erp/https://erp.corp:443?ca=/etc/ca.pem&client-certificate=/etc/me.pem&client-key=/etc/me.key")]
    [InlineData("rpc/h2://rpc.corp:443?client-certificate=/etc/me.pem&client-key=/etc/me.key")]
    public void Settings_AreRead_AndWrittenAsTheyWere(string text)
    {
        var spec = Assert.Single(EndpointSpecParser.Parse([text], []));

        Assert.Equal(("/etc/me.pem", "/etc/me.key", text), (spec.Tls!.CertificateFile, spec.Tls.KeyFile, spec.ToString()));
        Assert.DoesNotContain("me.", $"{spec.ToRegistration(1)}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("erp/https://erp.corp?client-certificate=me.pem", "must both be set")]
    [InlineData("erp/https://erp.corp?client-key=me.key", "must both be set")]
    [InlineData("erp/https://erp.corp?client-certificate=me.pem&client-key=", "client-key is empty")]
    [InlineData("erp/8080?client-certificate=me.pem&client-key=me.key", "applies only to https services")]
    [InlineData("erp/https://erp.corp?client-certificate=me.pem&client-key=-----BEGIN PRIVATE KEY-----s3cret", "must be a path")]
    public void Mistake_IsNamed_WithoutAKey(string text, string expected)
    {
        var errors = new List<string>();

        Assert.Empty(EndpointSpecParser.Parse([text], errors));

        Assert.Contains(expected, errors[0], StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", string.Concat(errors), StringComparison.Ordinal);
    }
}
