namespace Pico.IntegrationTests.Fixtures;

/// <summary>Certificates that end when a test wants.</summary>
internal static class EndingCertificate
{
    /// <summary>A server's options for TLS on <paramref name="port"/>, with a certificate that ends in <paramref name="days"/>, or has ended.</summary>
    public static string[] Options(TempFolder folder, string port, int days)
    {
        var end = TestCertificate.InDays(days);
        var files = new TestCertificate("pico") { NotBefore = end.AddDays(-90), NotAfter = end }.Sign().WriteTo(folder.Path, port);
        return [$"--{port}.tls.certificate-file", files.Certificate, $"--{port}.tls.key-file", files.Key];
    }
}
